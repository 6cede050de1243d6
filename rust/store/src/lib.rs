//! The durable log of Pontoon's servers. [`Store::save`] makes changes of any number of Raft groups
//! durable with one write and one sync, and [`Store::load`] returns a group's persistent state. The
//! crate starts no thread and has no Raft logic.
//!
//! A server that keeps its log out of memory starts from [`Store::load_outline`], and reads entries with
//! [`Store::locate`], or in another thread with a [`Locator`].
//!
//! # Example
//!
//! A server saves each change that Raft asks for. After a restart, Raft returns the stored snapshot, from
//! which the state machine continues. The example `kv` is a complete service over TCP.
//!
//! ```
//! use pontoon_core::{Apply, Config, Raft};
//! use pontoon_store::{Batch, Error, Options, Store};
//!
//! const GROUP: u64 = 1;
//!
//! fn save_all(raft: &mut Raft, store: &mut Store, now_ms: u64) -> Result<(), Error> {
//!     while let Some(work) = raft.take_work(now_ms) {
//!         if let Some(change) = work.persist {
//!             let mut batch = Batch::default();
//!             batch.persist(GROUP, &change);
//!             store.save(&mut batch)?;
//!         }
//!         raft.work_done(now_ms); // a cluster of one server has no messages to send
//!     }
//!     Ok(())
//! }
//!
//! # let temporary = tempfile::tempdir()?;
//! # let directory = temporary.path();
//! let config = Config::service(1, vec![1], 42);
//! let mut store = Store::open(directory, Options::default())?;
//! let mut raft = Raft::restore(config.clone(), store.load(GROUP)?, 0)?;
//! let now_ms = raft.deadline_ms();
//! raft.tick(now_ms);
//! save_all(&mut raft, &mut store, now_ms)?;
//! let write = raft.propose(now_ms, "add 5".into())?;
//! save_all(&mut raft, &mut store, now_ms)?;
//! assert!(matches!(raft.next_apply(usize::MAX), Some(Apply::Entries { .. })));
//! raft.snapshot(now_ms, write.index, "sum 5".into())?;
//! save_all(&mut raft, &mut store, now_ms)?;
//! drop((raft, store)); // a crash
//!
//! let store = Store::open(directory, Options::default())?;
//! let mut raft = Raft::restore(config, store.load(GROUP)?, 0)?;
//! let Some(Apply::Snapshot(snapshot)) = raft.next_apply(usize::MAX) else { panic!() };
//! assert_eq!(&*snapshot.data, b"sum 5");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Files
//!
//! Each save appends one *record* to the log. A record has one *part* for each Raft group that changed.
//! The log is split into files called *segments*. A store is a directory with these files:
//!
//! | file | purpose |
//! |---|---|
//! | `log-N` | a segment: records, one after the other |
//! | `manifest` | lists the segments in order. It is replaced atomically, by renaming `manifest.new` |
//! | `lock` | excludes other processes. A new store creates it after `manifest.new`, so it is never the only file |
//!
//! Other files stay as they are. That includes a file named `log-N` whose content shows that it is not a segment.
//!
//! The store holds its [`Directory`] open. It changes no other directory, even if one is mounted or moved to its path.
//!
//! # Format, version 2
//!
//! Integers are little-endian. The manifest consists of these fields, of 8 bytes each:
//! - the text `PNTNSTOR`, the format version, and the store's random ID;
//! - the number of the last record that was durable when the manifest was written;
//! - the number of segments;
//! - for each segment: the number of its first record, the N of its file name, and its length;
//! - a checksum of the fields above;
//! - a second checksum of everything before it, computed as in version 1, so that an older Pontoon
//!   reports a newer format instead of corruption.
//!
//! A record has a header of 40 bytes, followed by its parts:
//!
//! | bytes | field |
//! |---|---|
//! | 8 | the text `PNTNREC2` |
//! | 8 | the record's number, which is the previous record's number plus one |
//! | 4, 4 | the record's length, and the number of its parts |
//! | 8 | checksum of the parts' checksums |
//! | 8 | checksum of the fields above |
//!
//! A part has a header of 88 bytes:
//!
//! | bytes | field |
//! |---|---|
//! | 8 | checksum of the rest of the part |
//! | 4 | length, a multiple of 8 |
//! | 4 | flags: 1 = the server has voted, 2 = a copy of older data (see Space), 4 = the group is deleted |
//! | 8, 8, 8, 8 | group, term, voted for, commit index |
//! | 8, 8 | snapshot: last index and its term; 0 if the snapshot is unchanged |
//! | 8 | first index at which the log changes; 0 if the log is unchanged |
//! | 4, 4 | number of entries, length of the snapshot's membership |
//! | 8 | length of the snapshot's data |
//!
//! After this header come the snapshot's membership, the snapshot's data, and the entries. Each entry
//! consists of its term (8 bytes), its length (4), its kind (4) and its data. Every version ignores the
//! entries of a part that leaves the log unchanged. They are a copy of [kept](Store::keep_from) entries.
//!
//! Checksums are XXH3-64. In a record they are seeded with the store's ID, the segment and the offset,
//! so that the record is valid only where it was written. Bytes after the last record are ignored,
//! because segment files are reused without being erased.
//!
//! Version 1 has the same layout, but its records begin with `PNTNREC1`, it uses the weaker
//! [`Format::V1`] checksum, and its manifest has only one checksum. [`Store::open`] migrates it to
//! version 2.
//!
//! # After a crash
//!
//! Every record is synced before the next one is written. So only the last one can be incomplete, and
//! [`Store::open`] discards it. Any other fault is corruption, and the store is rejected: a bad record
//! that is followed by another one, a segment that is missing or short, or fewer records than the
//! manifest lists.
//!
//! Corruption that reaches the header of the last record looks like an incomplete write too, however many
//! synced records it covers, unless the store was closed, [marked](Store::mark_if_idle) or began a segment
//! after them. They are discarded.
//! [`Store::discarded_end`] reports that, unless the rest of the file looks unused: it has only zeros, or,
//! once files are being reused, it has no valid header and only zeros up to the next multiple of 4096 bytes.
//!
//! This assumes that a power cut leaves each sector that was being written either old or new, and
//! changes no other sector.
//!
//! # After a failed write
//!
//! A failed write ends the store, but the page cache outlives the process. Linux marks the pages as clean,
//! so it shows bytes that the disk lacks. On ext4 it can also lose later writes to the same pages:
//!
//! 1. New blocks are allocated as an *unwritten* extent, which reads as zeros. `mpage_process_folio` in
//!    `fs/ext4/inode.c` clears that flag in the cached buffers before it writes them.
//! 2. If the write fails, `ext4_end_io_end` in `fs/ext4/page-io.c` leaves the extent unwritten.
//! 3. `mpage_add_bh_to_extent` takes later writes to those buffers for overwrites, which need no change of
//!    the extent. Their syncs succeed, and the blocks still read as zeros once the cache is gone.
//!
//! Only the cached buffers are wrong, so it is enough to drop them. The store does that in two ways:
//!
//! - [`Store::open`] syncs and [evicts](File::evict) every segment before it reads it, and removes the
//!   free ones. But `mapping_evict_folio` in `mm/truncate.c` skips pages that another process has mapped.
//! - A failed save [deallocates](File::deallocate) its new blocks, which drops mapped pages too. But the
//!   process may be killed before that.
//!
//! For systems that cannot evict, `open` also writes and syncs the last record again. A manifest needs none
//! of this, because it gets its name only after a successful sync.
//!
//! Eviction calls `fadvise64`, so a seccomp filter must allow that call or make it fail, and not kill the process.
//! The call can succeed without effect: below a FUSE file system, the backing files stay cached, and
//! gVisor and older versions of OpenZFS ignore it.
//!
//! # Space
//!
//! The last saves in a segment prepare the next one, with one further sync each. So a segment ends when less than a
//! fourteenth of it is left, or less than the length of its last record.
//!
//! A segment is released when no group needs it or any earlier segment. Its file is reused, so that the
//! file system need not allocate new blocks. A group that rarely changes could keep old segments in use
//! forever. To prevent that, the store copies the live data of the oldest segments to the end of the log, if
//! that frees eight times its size plus a segment. Twice its size is enough in [`Store::shrink`], and once the log
//! is larger than twice its live data plus four segments. Each new segment prompts at most one copy, which is one
//! record, and is left out if the volume has no room for it.
//!
//! A file in which a read has failed is never reused. [`Store::retire_corrupt_files`] reports and removes it. While a
//! group needs unreadable data, no later segment is released, so the log grows. Saves continue if the host calls
//! that method.
#![forbid(unsafe_code)]

mod batch;
mod buffer;
mod directory;
mod discarded;
mod error;
mod files;
mod format;
mod group;
mod manifest;
mod migration;
mod owner;
mod record;
mod recovery;
mod report;
#[cfg_attr(feature = "mutants", path = "../mutants/rules.rs")]
mod rules;
mod segment_names;
#[cfg(feature = "simulated")]
pub mod simulated;
mod store;

#[cfg(feature = "mutants")]
#[path = "../mutants/mutant.rs"]
pub mod mutant;

pub use batch::{Batch, Kind};
pub use directory::Directory;
pub use discarded::DiscardedEnd;
pub use error::Error;
pub use files::{File, Folder};
pub use format::Format;
#[doc(hidden)] // for the C library
pub use owner::{Listing, Owner};
pub use report::{GroupReport, Report, check};
pub use store::{Location, Locator, Options, Store, StoredEntries};
