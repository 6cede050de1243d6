//! Why the store refuses something.

use std::{fmt, io};

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// This or another process already has the store open.
    Locked {
        /// The store's directory.
        folder: String,
    },
    /// The store is corrupt. Nothing was changed.
    Damaged {
        /// The corrupt file.
        file: String,
        /// The byte offset of the corruption.
        offset: u64,
        /// A description of the corruption.
        what: String,
    },
    /// A later version of Pontoon wrote the store. Nothing was changed.
    Version {
        /// The format version of the store.
        found: u64,
        /// The latest format that this version reads.
        known: u64,
    },
    /// The operating system failed to read or write. After a failed write it is unknown what is
    /// durable, so every later call fails too, and all Raft servers that use this store must stop.
    /// A lack of file descriptors is not a failed write: see [`Store::save`](crate::Store::save).
    Io {
        /// The operation that failed.
        doing: &'static str,
        /// The file that it failed on.
        file: String,
        /// The operating system's error message.
        error: String,
    },
    /// The write was rejected, for example because it would lower the stored term, leave a gap in the
    /// log, or replace a committed entry. Nothing was changed.
    Refused(String),
    /// The batch is too large to be written as one record. Nothing was changed.
    TooLarge {
        /// The size of the batch in bytes.
        bytes: usize,
        /// The largest size of a record in bytes.
        max_bytes: usize,
    },
}

/// What [`Error::Io`] was doing if, and only if, it reports a lack of file descriptors.
const GETTING_DESCRIPTOR: &str = "get a file descriptor for";
/// What [`Error::Io`] was doing if, and only if, it reports that the store's files are displaced or truncated.
const USING: &str = "use";
/// `ENFILE` and `EMFILE`, which have these numbers on every Unix.
const DESCRIPTOR_ERRORS: [i32; 2] = [23, 24];

impl Error {
    /// Like [`io`](Error::io), for an operation that begins by opening a file or a directory.
    pub(crate) fn opening(doing: &'static str, file: String) -> impl FnOnce(io::Error) -> Error {
        move |error| match error.raw_os_error() {
            Some(code) if DESCRIPTOR_ERRORS.contains(&code) => Error::io(GETTING_DESCRIPTOR, file)(error),
            _ => Error::io(doing, file)(error),
        }
    }

    /// The error for a file or a directory that is missing, or was replaced or truncated.
    pub(crate) fn displaced(file: String, cause: impl fmt::Display) -> Error {
        Error::Io {
            doing: USING,
            file,
            error: cause.to_string(),
        }
    }

    pub(crate) fn is_displacement(&self) -> bool {
        matches!(self, Error::Io { doing, .. } if *doing == USING)
    }

    /// Whether an operation has not begun, for lack of file descriptors or of the store's own files.
    pub(crate) fn can_be_repeated(&self) -> bool {
        self.is_displacement() || matches!(self, Error::Io { doing, .. } if *doing == GETTING_DESCRIPTOR)
    }

    pub(crate) fn io(doing: &'static str, file: String) -> impl FnOnce(io::Error) -> Error {
        move |error| Error::Io {
            doing,
            file,
            error: error.to_string(),
        }
    }

    /// What ends an open store is not called damage: whoever is told of that takes the last
    /// change for a refused one.
    pub(crate) fn of_a_store_that_ends(self) -> Error {
        match self {
            Error::Damaged { file, offset, what } => Error::Io {
                doing: "read",
                file,
                error: format!("it is corrupt at byte {offset}: {what}"),
            },
            other => other,
        }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Locked { folder } => write!(
                f,
                "{folder} is in use by this or another process, so its server may be running and healthy: check the \
                 path, and which process has it open. Do not remove its lock file, and do not start the same server \
                 from a copy or an empty directory"
            ),
            Error::Damaged { file, offset, what } => write!(
                f,
                "{file} is corrupt at byte {offset}: {what}. Keep this directory as it is: it may hold the last \
                 copy of some data. See docs/reference/disk-faults.md#corrupt-or-missing-files"
            ),
            Error::Version { found, known } => write!(
                f,
                "the store has format {found}, this version of Pontoon reads up to {known}: use the version that wrote it"
            ),
            Error::Io { doing, file, error } => write!(f, "cannot {doing} {file}: {error}"),
            Error::Refused(text) => f.write_str(text),
            Error::TooLarge { bytes, max_bytes } => {
                write!(
                    f,
                    "the changes are {bytes} bytes long, the limit is {max_bytes}: save fewer groups in one batch, but \
                     do not split the change of one group"
                )
            }
        }
    }
}

impl std::error::Error for Error {}
