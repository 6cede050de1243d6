//! Fuzz targets. `rust/fuzz` runs them under libFuzzer, and `cargo test` replays
//! `tests/corpus` through them. A target panics when it finds a bug in the library.
//!
//! They are compiled as the library's module `fuzzing`, because they call its private decoders.
//!
//! - [`message`], [`state`]: the decoders, on raw bytes and on corrupted valid encodings
//! - [`calls`], [`threads`]: arbitrary sequences of C API calls on handles in any state,
//!   from one thread (with the exact expected status) and from two
//! - [`cluster`]: three servers, checked for Raft's safety properties; the input
//!   controls their network, disks and crashes
//! - [`store()`]: the files of the durable log, with wrong fields behind valid checksums

mod calls;
mod cluster;
#[cfg(test)]
mod corpus_tests;
#[cfg(test)]
mod corrupt_input_tests;
mod decode;
mod drain;
mod host;
mod input;
mod lifecycle;
mod memory_folder;
mod model;
mod outputs;
mod store;

pub use calls::{calls, threads};
pub use cluster::cluster;
pub use decode::{message, state};
#[cfg(test)]
pub(crate) use input::Input;
pub use store::store;

/// A target by its name.
pub type Target = (&'static str, fn(&[u8]));

/// All of them.
pub const TARGETS: [Target; 6] = [
    ("message", message),
    ("state", state),
    ("calls", calls),
    ("threads", threads),
    ("cluster", cluster),
    ("store", store),
];

/// What a node may say when it ends over messages that no correct server sends.
/// Any other panic is a defect, whatever the input.
const VIOLATIONS: [&str; 3] = ["lacks committed entry", "would be truncated", "both lead term"];

/// Whether a panic's text tells of a violated invariant of Raft, which the
/// library turns into a status.
pub fn is_violation(text: &str) -> bool {
    VIOLATIONS.iter().any(|violation| text.contains(violation))
}
