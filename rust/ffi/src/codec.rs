//! Bytes of messages and entries. The only module that names bincode.
//!
//! bincode is no longer maintained: 2.0.1 is its last usable release (RUSTSEC-2025-0141). A hand-written codec of
//! the same bytes would replace it here, because other serde formats encode integers differently.
//! The fixtures of messages and of the whole state would check that replacement, and so would `make test-upgrade`.
//!
//! A message is one version byte, then the envelope without its label. Decoding is limited, uses
//! up its input exactly, and borrows from it, so that a hostile length costs
//! nothing; encoding obeys the same limit, so that nothing is sent that cannot
//! be read.
//!
//! | label | encoding |
//! |---|---|
//! | absent | version 2, the envelope |
//! | withheld | the same, with the message's variant as a three-byte integer |
//! | present | version 2 plus 16, the credentials, the envelope |
//!
//! bincode reads the long form of an integer like the short one, so a server without
//! an identity takes a withheld label for an absent one.

use bincode::config::{Configuration, Limit, LittleEndian, Varint};
use bincode::serde::{borrow_decode_from_slice, encode_into_std_write};
use pontoon_core::{Credentials, Entry, Envelope, Label, Message, Payload};
use serde::{Deserialize, Serialize};

use crate::abi::{PONTOON_COMMAND_BYTES_MAX, PONTOON_MESSAGE_BYTES_MAX};
use crate::failure::{Failure, check_size};

/// Version of the message encoding. A later version must still read this one.
pub(crate) const MESSAGE_VERSION: u8 = 2;

/// The version byte of a message with credentials.
pub(crate) const LABELLED_VERSION: u8 = MESSAGE_VERSION + 16;

/// bincode's prefix of an integer in two bytes.
const TWO_BYTES: u8 = 251;

const LIMIT: usize = PONTOON_MESSAGE_BYTES_MAX;
const CONFIG: Configuration<LittleEndian, Varint, Limit<LIMIT>> = bincode::config::standard().with_limit::<LIMIT>();

/// Appends the message; returns its length.
pub(crate) fn encode_message(envelope: &Envelope, to: &mut Vec<u8>) -> Result<usize, Failure> {
    let (start, label) = (to.len(), &envelope.label);
    if let Label::Present(credentials) = label {
        to.push(LABELLED_VERSION);
        credentials.encode(to);
    } else {
        to.push(MESSAGE_VERSION);
    }
    append(&(envelope.from, envelope.to, &envelope.message), to);
    if matches!(label, Label::Withheld) {
        widen_variant(to, start + 1 + variant_offset(envelope));
    }
    limited("the message", start, to)
}

/// Rewrites the one-byte variant at `at` as a three-byte integer.
fn widen_variant(bytes: &mut Vec<u8>, at: usize) {
    let variant = bytes[at];
    bytes.splice(at..=at, [TWO_BYTES, variant, 0]);
}

/// Where the message's variant is in an encoded envelope: after the two server IDs.
fn variant_offset(envelope: &Envelope) -> usize {
    integer_len(envelope.from) + integer_len(envelope.to)
}

fn integer_len(integer: u64) -> usize {
    match integer {
        0..=250 => 1,
        251..=0xffff => 3,
        0x1_0000..=0xffff_ffff => 5,
        _ => 9,
    }
}

/// Marks the encoded membership change of `term` at `start` as committed. It gets longer.
pub(crate) fn mark_committed(bytes: &mut Vec<u8>, start: usize, term: u64) {
    widen_variant(bytes, start + integer_len(term));
}

/// Whether `record`, which encodes `entry`, has the mark of [`mark_committed`].
pub(crate) fn is_marked_committed(entry: &Entry, record: &[u8]) -> bool {
    matches!(entry.payload, Payload::Change(_)) && record[integer_len(entry.term)] == TWO_BYTES
}

/// Appends the entry; returns its length.
pub(crate) fn encode_entry(entry: &Entry, to: &mut Vec<u8>) -> Result<usize, Failure> {
    let start = to.len();
    append(entry, to);
    limited("the entry", start, to)
}

/// Reads one whole message for a node. A node without identity cannot read a label.
pub(crate) fn decode_for(has_identity: bool, bytes: &[u8]) -> Result<Envelope, Failure> {
    if !has_identity && bytes.first() == Some(&LABELLED_VERSION) {
        return Err(unknown_version(LABELLED_VERSION));
    }
    decode_message(bytes)
}

fn unknown_version(found: u8) -> Failure {
    let (what, known) = ("the message", MESSAGE_VERSION);
    Failure::Version { what, found, known }
}

/// Reads one whole message.
pub(crate) fn decode_message(bytes: &[u8]) -> Result<Envelope, Failure> {
    check_size("the message", bytes.len(), LIMIT)?;
    let (&version, body) = bytes
        .split_first()
        .ok_or_else(|| Failure::Decode("the message is empty".into()))?;
    let (credentials, body) = match version {
        MESSAGE_VERSION => (None, body),
        LABELLED_VERSION => {
            let corrupt = || Failure::Decode("the message's label is corrupt".into());
            let (credentials, rest) = Credentials::decode(body).ok_or_else(corrupt)?;
            (Some(credentials), rest)
        }
        found => {
            return Err(unknown_version(found));
        }
    };
    let ((from, to, message), used) = read(body, "the message")?;
    let label = Label::Absent;
    let mut envelope = Envelope {
        from,
        to,
        message,
        label,
    };
    if used != body.len() {
        let extra = body.len() - used;
        return Err(Failure::Decode(format!("{extra} bytes follow the end of the message")));
    }
    if let Message::AppendEntries(append) = &envelope.message {
        append.entries.iter().try_for_each(limit_command)?;
    }
    envelope.label = match credentials {
        Some(credentials) => Label::Present(credentials),
        None if envelope.message.is_request() && body[variant_offset(&envelope)] == TWO_BYTES => Label::Withheld,
        None => Label::Absent,
    };
    Ok(envelope)
}

/// Reads one entry from the front; returns its length.
pub(crate) fn decode_entry(bytes: &[u8]) -> Result<(Entry, usize), Failure> {
    let (entry, used) = read::<Entry>(bytes, "an entry")?;
    limit_command(&entry)?;
    Ok((entry, used))
}

/// A command that exceeds the limit could not be sent on.
fn limit_command(entry: &Entry) -> Result<(), Failure> {
    match &entry.payload {
        Payload::Command(bytes) => check_command(bytes),
        Payload::Noop => Ok(()),
        Payload::Change(change) => check_command(&change.context),
    }
}

/// Whether a command can be sent in a message.
pub(crate) fn check_command(bytes: &[u8]) -> Result<(), Failure> {
    check_size("the command", bytes.len(), PONTOON_COMMAND_BYTES_MAX)
}

fn read<'a, T: Deserialize<'a>>(bytes: &'a [u8], what: &str) -> Result<(T, usize), Failure> {
    borrow_decode_from_slice(bytes, CONFIG).map_err(|error| Failure::Decode(format!("{what} is corrupt: {error}")))
}

fn append<T: Serialize>(value: &T, to: &mut Vec<u8>) {
    // Fails only where the writer does, and a Vec does not.
    encode_into_std_write(value, to, CONFIG).expect("plain data is encodable");
}

/// bincode applies no limit when it encodes.
fn limited(what: &'static str, start: usize, to: &mut Vec<u8>) -> Result<usize, Failure> {
    let len = to.len() - start;
    if len > LIMIT {
        to.truncate(start);
        return Err(Failure::TooLarge { what, len, max: LIMIT });
    }
    Ok(len)
}

#[cfg(test)]
mod tests;
