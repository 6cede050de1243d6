//! An in-memory disk that guarantees only what a real one does: a power cut can lose or corrupt any
//! data that was not synced. It is for tests and the simulator.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::rc::Rc;

use crate::files::{File, Folder};

/// Bytes that reach the disk on their own, in any order. Smaller than a real disk's, so that
/// short records are torn, too.
const SECTOR_BYTES: usize = 64;

/// What a power cut does to a sector, or to the name of a file, that was not synced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The write is lost: the sector or name is as it was at the last sync.
    Lost,
    /// The write survives, although it was not synced.
    Kept,
    /// The sector is corrupt. For a file name this is the same as `Lost`.
    Garbage,
}

/// A directory on a simulated disk. Clones share the same directory.
#[derive(Clone, Debug, Default)]
pub struct Disk(Rc<RefCell<Medium>>);

/// An open file of a [`Disk`].
#[derive(Debug)]
pub struct OpenFile {
    disk: Disk,
    file: usize,
}

#[derive(Debug, Default)]
struct Medium {
    files: Vec<Content>,
    /// What programs see, and what is durable.
    names: BTreeMap<String, usize>,
    durable_names: BTreeMap<String, usize>,
    fault: Option<Fault>,
    /// Whether the last sync stays under way until somebody ends it.
    delays_syncs: bool,
    syncing: Option<Syncing>,
    /// The files whose deletion has reached the disk before the directory did.
    freed: BTreeSet<usize>,
    written_bytes: usize,
    syncs: usize,
    lookups: usize,
    is_cache_pinned: bool,
}

/// A sync that is under way.
#[derive(Debug)]
enum Syncing {
    File(usize),
    Names,
}

#[derive(Clone, Debug, Default)]
struct Content {
    seen: Vec<u8>,
    durable: Vec<u8>,
    unsynced: Vec<Change>,
    /// The file has blocks up to this offset.
    allocated: usize,
    /// The blocks of a failed allocation. The disk has zeros there, whatever is written and synced.
    unwritten: Range<usize>,
}

#[derive(Clone, Debug)]
enum Change {
    Write { offset: usize, bytes: Vec<u8> },
    Length(usize),
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// After so many operations the computer stops: the one under way may still take effect.
    Stop { operations: u64 },
    /// The next sync fails. Programs go on to see what did not reach the disk.
    Sync,
    /// Like `Sync`, and the new blocks stay unwritten.
    Allocation,
    /// No write succeeds.
    Full,
}

impl Disk {
    /// Creates a simulated disk that holds these files, all already durable.
    pub fn with(files: &BTreeMap<String, Vec<u8>>) -> Disk {
        let disk = Disk::default();
        let mut medium = disk.0.borrow_mut();
        for (name, bytes) in files {
            let file = medium.files.len();
            medium.names.insert(name.clone(), file);
            medium.files.push(Content {
                seen: bytes.clone(),
                durable: bytes.clone(),
                allocated: bytes.len(),
                ..Content::default()
            });
        }
        medium.durable_names = medium.names.clone();
        drop(medium);
        disk
    }

    /// Returns the name and content of every file, including writes that are not synced yet.
    pub fn content(&self) -> BTreeMap<String, Vec<u8>> {
        let medium = self.0.borrow();
        let names = medium.names.iter();
        names
            .map(|(name, &file)| (name.clone(), medium.files[file].seen.clone()))
            .collect()
    }

    /// Schedules a simulated crash. The argument counts the operations that modify the disk from now
    /// on, such as writes, syncs and renames. With a count of 3, the first two succeed and the crash
    /// interrupts the third. That operation and all later ones return an error, until
    /// [`cut_power`](Disk::cut_power) restarts the disk.
    pub fn stop_after(&self, operations: u64) {
        self.0.borrow_mut().fault = Some(Fault::Stop { operations });
    }

    /// Makes the next sync of a file fail.
    pub fn fail_sync(&self) {
        self.0.borrow_mut().fault = Some(Fault::Sync);
    }

    /// Makes the next sync of a file fail as on ext4. Later writes to the blocks that it should have
    /// allocated are readable and their syncs succeed, but they never become durable. That lasts until
    /// the file is evicted, the blocks are deallocated, or the power is cut.
    pub fn fail_allocation(&self) {
        self.0.borrow_mut().fault = Some(Fault::Allocation);
    }

    /// From now on, [`File::evict`] drops no page, as if another process had mapped every file.
    pub fn pin_cache(&self) {
        self.0.borrow_mut().is_cache_pinned = true;
    }

    /// Makes every write fail for lack of space, or ends that fault.
    pub fn set_full(&self, is_full: bool) {
        self.0.borrow_mut().fault = is_full.then_some(Fault::Full);
    }

    /// Simulates slow syncs, so that a test can cut the power during one. From now on a sync returns
    /// before its data is durable. The data becomes durable at the next operation that modifies the
    /// disk, or when [`end_sync`](Disk::end_sync) is called.
    pub fn delay_syncs(&self) {
        self.0.borrow_mut().delays_syncs = true;
    }

    /// Completes a sync that [`delay_syncs`](Disk::delay_syncs) left in progress.
    pub fn end_sync(&self) {
        self.0.borrow_mut().end_sync();
    }

    /// The total length of all writes so far.
    pub fn written_bytes(&self) -> usize {
        self.0.borrow().written_bytes
    }

    /// The number of completed syncs, of files and of the directory.
    pub fn syncs(&self) -> usize {
        self.0.borrow().syncs
    }

    /// How often a file's fingerprint was requested.
    pub fn lookups(&self) -> usize {
        self.0.borrow().lookups
    }

    /// How many sectors have changed since they were synced.
    pub fn unsynced_sectors(&self) -> usize {
        let medium = self.0.borrow();
        let changed = |file: &Content| {
            file.unsynced
                .iter()
                .map(|change| change.sectors(&file.durable).count())
                .sum::<usize>()
        };
        medium.files.iter().map(changed).sum()
    }

    /// Simulates a power cut and a restart. The callback decides what happens to each change that was
    /// not synced. It is first called once for each unsynced sector, file by file and in the order of
    /// the writes. It is then called for each file name whose creation, renaming or removal was not
    /// synced.
    ///
    /// A file that was replaced or removed does not return once any file has been synced since. Without a
    /// journal, that sync can write the freed inode, and the check of the file system then clears its name.
    pub fn cut_power(&self, mut fate: impl FnMut() -> Fate) {
        let mut medium = self.0.borrow_mut();
        let medium = &mut *medium;
        (medium.fault, medium.syncing) = (None, None);
        for file in &mut medium.files {
            file.allocated = file.written_end();
            for change in std::mem::take(&mut file.unsynced) {
                if let Change::Length(bytes) = change {
                    file.durable.resize(bytes, 0);
                }
                let sectors: Vec<(usize, &[u8])> = change.sectors(&file.durable).collect();
                for (offset, sector) in sectors {
                    match fate() {
                        Fate::Lost => {}
                        Fate::Kept => put(&mut file.durable, offset, sector),
                        Fate::Garbage => {
                            let garbage: Vec<u8> = sector.iter().map(|byte| !byte.rotate_left(3)).collect();
                            put(&mut file.durable, offset, &garbage);
                        }
                    }
                }
            }
            file.drop_cache();
        }
        let all: Vec<String> = medium
            .names
            .keys()
            .chain(medium.durable_names.keys())
            .cloned()
            .collect();
        for name in all {
            let (new, old) = (
                medium.names.get(&name).copied(),
                medium.durable_names.get(&name).copied(),
            );
            if new != old && fate() == Fate::Kept {
                match new {
                    Some(file) => medium.durable_names.insert(name, file),
                    None => medium.durable_names.remove(&name),
                };
            }
        }
        let freed = std::mem::take(&mut medium.freed);
        medium.durable_names.retain(|_, file| !freed.contains(file));
        medium.names.clone_from(&medium.durable_names);
    }

    /// Does something to the files, unless a fault is in the way.
    fn change<T>(&self, change: impl FnOnce(&mut Medium) -> T) -> io::Result<T> {
        let mut medium = self.0.borrow_mut();
        medium.end_sync();
        match &mut medium.fault {
            Some(Fault::Stop { operations: 0 }) => return Err(io::Error::other("the simulated machine has crashed")),
            Some(Fault::Full) => return Err(io::ErrorKind::StorageFull.into()),
            Some(Fault::Stop { operations }) => *operations -= 1,
            Some(Fault::Sync | Fault::Allocation) | None => {}
        }
        let result = change(&mut medium);
        match medium.fault {
            Some(Fault::Stop { operations: 0 }) => {
                medium.syncing = None;
                Err(io::Error::other("the simulated machine crashes"))
            }
            _ => Ok(result),
        }
    }
}

impl Medium {
    fn end_sync(&mut self) {
        self.syncs += usize::from(self.syncing.is_some());
        match self.syncing.take() {
            Some(Syncing::File(file)) => {
                self.files[file].sync();
                let is_unlinked = |file: &&usize| !self.names.values().any(|named| named == *file);
                self.freed.extend(self.durable_names.values().filter(is_unlinked));
            }
            Some(Syncing::Names) => self.sync_names(),
            None => {}
        }
    }

    fn sync_names(&mut self) {
        self.durable_names.clone_from(&self.names);
        self.freed.clear();
        for (file, content) in self.files.iter_mut().enumerate() {
            if !self.names.values().any(|named| *named == file) {
                *content = Content::default();
            }
        }
    }
}

impl Content {
    /// The offset up to which the file has blocks after its next sync.
    fn written_end(&self) -> usize {
        self.unsynced.iter().fold(self.allocated, |end, change| match change {
            Change::Write { offset, bytes } => end.max(offset + bytes.len()),
            Change::Length(bytes) => end.min(*bytes),
        })
    }

    fn drop_cache(&mut self) {
        clear(&mut self.durable, std::mem::take(&mut self.unwritten));
        self.seen.clone_from(&self.durable);
    }

    fn sync(&mut self) {
        self.allocated = self.written_end();
        for change in std::mem::take(&mut self.unsynced) {
            match change {
                Change::Length(bytes) => self.durable.resize(bytes, 0),
                Change::Write { offset, bytes } => put(&mut self.durable, offset, &bytes),
            }
        }
    }
}

impl Change {
    /// The sectors that are written, and were something else.
    fn sectors(&self, before: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
        let (offset, bytes) = match self {
            Change::Write { offset, bytes } => (*offset, &bytes[..]),
            Change::Length(_) => (0, &[][..]),
        };
        let sectors = bytes.chunks(SECTOR_BYTES).enumerate();
        let sectors = sectors.map(move |(nth, sector)| (offset + nth * SECTOR_BYTES, sector));
        sectors.filter(|(at, sector)| before.get(*at..at + sector.len()) != Some(sector))
    }
}

fn clear(bytes: &mut [u8], range: Range<usize>) {
    bytes
        .iter_mut()
        .take(range.end)
        .skip(range.start)
        .for_each(|byte| *byte = 0);
}

fn put(to: &mut Vec<u8>, offset: usize, bytes: &[u8]) {
    let end = offset + bytes.len();
    if to.len() < end {
        to.resize(end, 0);
    }
    to[offset..end].copy_from_slice(bytes);
}

impl Folder for Disk {
    type File = OpenFile;

    fn name(&self) -> String {
        "disk".into()
    }

    fn fingerprint(&self, _name: &str) -> io::Result<[u64; 3]> {
        self.0.borrow_mut().lookups += 1;
        Ok([0; 3])
    }

    fn files(&self) -> io::Result<Vec<String>> {
        Ok(self.0.borrow().names.keys().cloned().collect())
    }

    fn open(&self, name: &str) -> io::Result<OpenFile> {
        let file = self.0.borrow().names.get(name).copied();
        let disk = self.clone();
        file.map_or(Err(io::ErrorKind::NotFound.into()), |file| Ok(OpenFile { disk, file }))
    }

    fn create(&self, name: &str) -> io::Result<OpenFile> {
        let file = self.change(|medium| {
            medium.files.push(Content::default());
            medium.names.insert(name.into(), medium.files.len() - 1);
            medium.files.len() - 1
        })?;
        let disk = self.clone();
        Ok(OpenFile { disk, file })
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.change(|medium| {
            let file = medium.names.remove(from).expect("the file is there");
            medium.names.insert(to.into(), file);
        })
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.change(|medium| {
            medium.names.remove(name);
        })
    }

    fn sync(&self) -> io::Result<()> {
        self.change(|medium| medium.syncing = Some(Syncing::Names))?;
        let mut medium = self.0.borrow_mut();
        if !medium.delays_syncs {
            medium.end_sync();
        }
        Ok(())
    }
}

impl File for OpenFile {
    fn bytes(&self) -> io::Result<u64> {
        Ok(self.disk.0.borrow().files[self.file].seen.len() as u64)
    }

    fn set_bytes(&self, bytes: u64) -> io::Result<()> {
        self.disk.change(|medium| {
            let file = &mut medium.files[self.file];
            file.seen.resize(bytes as usize, 0);
            file.unsynced.push(Change::Length(bytes as usize));
        })
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let medium = self.disk.0.borrow();
        let bytes = medium.files[self.file].seen.get(offset as usize..);
        let bytes = bytes.and_then(|bytes| bytes.get(..buffer.len()));
        let bytes = bytes.ok_or(io::Error::from(io::ErrorKind::UnexpectedEof))?;
        buffer.copy_from_slice(bytes);
        Ok(())
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.disk.change(|medium| {
            let (offset, bytes) = (offset as usize, bytes.to_vec());
            medium.written_bytes += bytes.len();
            let file = &mut medium.files[self.file];
            put(&mut file.seen, offset, &bytes);
            file.unsynced.push(Change::Write { offset, bytes });
        })
    }

    fn sync(&self) -> io::Result<()> {
        self.disk
            .change(|medium| medium.syncing = Some(Syncing::File(self.file)))?;
        let mut medium = self.disk.0.borrow_mut();
        if let Some(fault @ (Fault::Sync | Fault::Allocation)) = medium.fault {
            (medium.fault, medium.syncing) = (None, None);
            let file = &mut medium.files[self.file];
            if matches!(fault, Fault::Allocation) && file.unwritten.is_empty() {
                file.unwritten = file.allocated..file.written_end();
            }
            file.unsynced.clear();
            return Err(io::Error::other("simulated disk failure"));
        }
        if !medium.delays_syncs {
            medium.end_sync();
        }
        Ok(())
    }

    fn evict(&self) -> io::Result<()> {
        let is_clean = || self.disk.0.borrow().files[self.file].unsynced.is_empty();
        let synced = if is_clean() { Ok(()) } else { self.sync() };
        self.disk.end_sync();
        if is_clean() && !self.disk.0.borrow().is_cache_pinned {
            self.disk.0.borrow_mut().files[self.file].drop_cache();
        }
        synced
    }

    fn deallocate(&self, from: u64, to: u64) -> io::Result<()> {
        let to = to.min(self.bytes()?);
        self.write_at(from.min(to), &vec![0; to.saturating_sub(from) as usize])?;
        let file = &mut self.disk.0.borrow_mut().files[self.file];
        if from as usize <= file.unwritten.start && file.unwritten.end <= to as usize {
            file.unwritten = 0..0;
        }
        Ok(())
    }
}
