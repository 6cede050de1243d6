//! Why a call failed, with what a sentence about it needs. Formatted only when
//! somebody asks: refusing a command is part of ordinary operation.

use std::fmt;
use std::sync::Arc;

use pontoon_store::Error;

use crate::abi::PontoonStatus;

/// A failed call.
#[derive(Clone, Debug)]
pub(crate) enum Failure {
    /// The named argument is NULL.
    Null(&'static str),
    BadHandle,
    Killed,
    Reentry,
    /// The panic's message.
    Panic(Arc<str>),
    Config(String),
    Decode(String),
    Version {
        what: &'static str,
        found: u8,
        known: u8,
    },
    TooLarge {
        what: &'static str,
        len: usize,
        max: usize,
    },
    NotLeader {
        leader: Option<u64>,
    },
    UnknownPeer(String),
    OutOfRange(String),
    NoWork,
    WorkOutstanding(&'static str),
    /// The error of a store that has a truncated file.
    Truncated(Error),
    /// A callback of pontoon_drain did not return PONTOON_DONE.
    Callback {
        name: &'static str,
        result: i32,
    },
    StructSize {
        what: &'static str,
        size: usize,
        known: usize,
    },
    Busy(String),
    Members(&'static str),
    Snapshot,
    NoStore,
    /// The panic's message.
    StorePanic(Arc<str>),
    Store(Error),
}

/// Rejects an input that is too long. Call it before the input is copied.
pub(crate) fn check_size(what: &'static str, len: usize, max: usize) -> Result<(), Failure> {
    if len > max {
        return Err(Failure::TooLarge { what, len, max });
    }
    Ok(())
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Store(error)
    }
}

impl Failure {
    pub(crate) fn status(&self) -> PontoonStatus {
        use PontoonStatus::*;
        match self {
            Failure::Null(_) => PontoonErrNull,
            Failure::BadHandle | Failure::NoStore => PontoonErrBadHandle,
            Failure::Killed => PontoonErrKilled,
            Failure::Reentry => PontoonErrReentry,
            Failure::Panic(_) | Failure::StorePanic(_) => PontoonErrPanic,
            Failure::Config(_) => PontoonErrConfig,
            Failure::Decode(_) => PontoonErrDecode,
            Failure::Version { .. } => PontoonErrVersion,
            Failure::TooLarge { .. } => PontoonErrTooLarge,
            Failure::NotLeader { .. } => PontoonErrNotLeader,
            Failure::UnknownPeer(_) => PontoonErrUnknownPeer,
            Failure::OutOfRange(_) => PontoonErrOutOfRange,
            Failure::NoWork => PontoonErrNoWork,
            Failure::WorkOutstanding(_) => PontoonErrWorkOutstanding,
            Failure::Truncated(_) => PontoonErrTruncated,
            Failure::Callback { .. } => PontoonErrStorage,
            Failure::StructSize { .. } => PontoonErrStructSize,
            Failure::Busy(_) => PontoonErrBusy,
            Failure::Members(_) => PontoonErrMembers,
            Failure::Snapshot => PontoonErrSnapshot,
            Failure::Store(error) => match error {
                Error::Locked { .. } => PontoonErrBusy,
                Error::Damaged { .. } => PontoonErrDecode,
                Error::Version { .. } => PontoonErrVersion,
                Error::Io { .. } => PontoonErrStorage,
                Error::Refused(_) => PontoonErrOutOfRange,
                Error::TooLarge { .. } => PontoonErrTooLarge,
            },
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Null(what) => write!(f, "{what} is NULL"),
            Failure::BadHandle => f.write_str("no such node: it was never created, or it was freed"),
            Failure::Killed => f.write_str("the node was killed"),
            Failure::Reentry => f.write_str(
                "called from a callback of this node, or pontoon_free from any callback: \
                 defer the call until pontoon_drain has returned",
            ),
            Failure::Panic(text) => write!(f, "the node is unusable: {text}"),
            Failure::Config(text)
            | Failure::Decode(text)
            | Failure::UnknownPeer(text)
            | Failure::OutOfRange(text)
            | Failure::Busy(text) => f.write_str(text),
            Failure::Members(text) => f.write_str(text),
            Failure::Snapshot => {
                f.write_str("the message refers to a snapshot: fetch its state, then call pontoon_receive_snapshot")
            }
            Failure::NoStore => f.write_str("no such store: it was never opened, or it was closed"),
            Failure::StorePanic(text) => write!(
                f,
                "the store is unusable after a panic, close it and open it again: {text}"
            ),
            Failure::Store(error) => error.fmt(f),
            Failure::Version { what, found, known } => write!(
                f,
                "{what} has version {found}, this library knows version {known}: \
                 unless it is corrupt or not Pontoon's, use the library that wrote it"
            ),
            Failure::TooLarge { what, len, max } => {
                write!(f, "{what} is {len} bytes long, the limit is {max}")
            }
            Failure::NotLeader { leader: Some(leader) } => write!(f, "not the leader: ask server {leader}"),
            Failure::NotLeader { leader: None } => f.write_str("not the leader, and none is known"),
            Failure::NoWork => f.write_str("there is nothing to do"),
            Failure::WorkOutstanding(text) => f.write_str(text),
            Failure::Truncated(error) => error.fmt(f),
            Failure::Callback { name, result } => write!(
                f,
                "the callback {name} returned {result} instead of PONTOON_DONE, and the node has stopped"
            ),
            Failure::StructSize { what, size, known } => write!(
                f,
                "struct_size of {what} is {size}, this library expects {known}: set it to sizeof, \
                 clear the struct, and compile against the header of this library"
            ),
        }
    }
}
