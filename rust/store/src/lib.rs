//! The durable log of Pontoon's servers. [`Store::save`] makes changes of any number of Raft groups
//! durable with one write and one sync, and [`Store::load`] returns a group's persistent state. The
//! crate starts no thread and has no Raft logic.
//!
//! # Files
//!
//! A store is a directory:
//!
//! | file | what |
//! |---|---|
//! | `lock` | excludes other processes. It is created after the first `manifest.new`, so it is never the only file |
//! | `manifest` | the segments of the log, in order. It is replaced as a whole |
//! | `log-N` | a segment: records, one after the other |
//!
//! # Format, version 2
//!
//! Integers are little-endian. The manifest is 8 bytes `PNTNSTOR`; the version; the
//! store's random id; the last record that was durable when the manifest was written; the
//! number of segments; for each segment the number of its first record, the N of its file
//! name, and its length; the checksum of all that; and the format 1 checksum of everything
//! before it, so that older versions recognize a newer store. Each is 8 bytes long.
//!
//! A record begins with 40 bytes: `PNTNREC2`; the record's number, which is the previous record's
//! number plus one; its length and the number of its parts, 4 bytes each; a checksum of its parts'
//! checksums; and a checksum of these fields. Then come the parts, one for each group that has
//! changed. A part begins with 88 bytes:
//!
//! | bytes | field |
//! |---|---|
//! | 8 | checksum of the rest of the part |
//! | 4 | length, a multiple of 8 |
//! | 4 | flags: 1 a vote is held, 2 restated (see Space), 4 the group is dropped |
//! | 8, 8, 8, 8 | group, term, voted for, commit index |
//! | 8, 8 | snapshot: last index and its term; 0 if the snapshot is unchanged |
//! | 8 | first index at which the log changes; 0 if the log is unchanged |
//! | 4, 4 | number of entries, length of the snapshot's membership |
//! | 8 | length of the snapshot's data |
//!
//! The membership, the data and the entries follow: term (8 bytes), length (4), kind (4) and bytes
//! of each. Checksums are XXH3-64, seeded with the store's id, the segment and the position, so
//! that a record is valid only where it was written. Bytes after the last record are ignored,
//! because segments are reused without being erased.
//!
//! Version 1 has the same layout with `PNTNREC1` and the weaker [`Format::V1`] checksum, which is
//! also the only checksum of its manifest. [`Store::open`] migrates it.
//!
//! # After a crash
//!
//! Every record is synced before the next one is written. So only the last one can be incomplete,
//! and [`Store::open`] discards it. Any other difference is corruption, and the store is rejected:
//! a bad record that is followed by another one, a segment that is missing or short, or fewer
//! records than the manifest lists. Corruption of the very last record looks like an incomplete
//! write, unless the store was closed after it.
//!
//! This holds on disks that change nothing outside of the sectors being written, and for
//! which a sector is either old or new after a power cut.
//!
//! # Space
//!
//! A segment is released when no group needs it or any earlier segment. Its file is reused, so that
//! the file system need not allocate new blocks. Groups that rarely change do not pin old segments:
//! once less than half of the log is in use, the live data of the oldest segment is copied to the
//! end of the log, in parts with the flag "restated".
#![forbid(unsafe_code)]

mod batch;
mod error;
mod files;
mod format;
mod group;
mod manifest;
mod migration;
mod record;
mod recovery;
mod report;
#[cfg_attr(feature = "mutants", path = "../mutants/rules.rs")]
mod rules;
#[cfg(feature = "simulated")]
pub mod simulated;
mod store;

#[cfg(feature = "mutants")]
#[path = "../mutants/mutant.rs"]
pub mod mutant;

pub use batch::{Batch, Kind};
pub use error::Error;
pub use files::{Directory, File, Folder};
pub use format::Format;
pub use report::{GroupReport, Report, check};
pub use store::{Options, Store};
