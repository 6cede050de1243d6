//! What the store needs of an operating system, and the one that there is.

use std::borrow::Borrow;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt, PermissionsExt, fchown};
use std::panic::RefUnwindSafe;
use std::path::{Path, PathBuf};

use crate::{manifest, segment_names};

pub(crate) const LOCK_NAME: &str = "lock";
/// Only the owner has access to a store.
const FILE_MODE: u32 = 0o600;
const DIRECTORY_MODE: u32 = 0o700;

/// A directory of files: the store's interface to the file system.
pub trait Folder {
    /// An open file in the directory.
    type File: File;
    /// The directory's name, for error messages.
    fn name(&self) -> String;
    /// The names of all files.
    fn files(&self) -> io::Result<Vec<String>>;
    /// Opens an existing file.
    fn open(&self, name: &str) -> io::Result<Self::File>;
    /// Creates an empty file, replacing any file of that name.
    fn create(&self, name: &str) -> io::Result<Self::File>;
    /// Renames a file, replacing any file with the new name.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, name: &str) -> io::Result<()>;
    /// Syncs the directory, so that created, renamed and removed files are durable.
    fn sync(&self) -> io::Result<()>;
    /// Whether `name` is known to belong to another file than `file`, which was opened under that name.
    /// The default is `false`.
    fn is_replaced(&self, _name: &str, _file: &Self::File) -> bool {
        false
    }
}

pub(crate) type ConcurrentFile<F> = Box<dyn Borrow<F> + Send + Sync + RefUnwindSafe>;

/// An open file.
pub trait File {
    /// Returns the file's length in bytes.
    fn bytes(&self) -> io::Result<u64>;
    /// Sets the file's length, by truncating it or by appending zeros.
    fn set_bytes(&self, bytes: u64) -> io::Result<()>;
    /// Fills `buffer` with the bytes at `offset`.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()>;
    /// Writes all of `bytes` at `offset`.
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Makes all earlier writes durable.
    fn sync(&self) -> io::Result<()>;
    /// Syncs the file and drops its cached pages, so that later reads and writes start from the disk's
    /// content. Only a failed sync is an error: a cache that cannot be dropped stays. The default does
    /// nothing.
    fn evict(&self) -> io::Result<()> {
        Ok(())
    }
    /// Frees the blocks and the cached pages between two offsets, whose content is not needed. The file
    /// keeps its length. The default does nothing.
    fn deallocate(&self, _from: u64, _to: u64) -> io::Result<()> {
        Ok(())
    }
    /// Returns the free space of the file's volume, so that the store copies old data only where it fits. The
    /// default is `None`, which means that it is unknown.
    fn free_volume_bytes(&self) -> Option<u64> {
        None
    }
    /// Return `Ok(Box::new(self))` if the type is `Sync`. By default, the store uses each file from one thread at a
    /// time, so a read of the newest segment waits for a save.
    fn into_concurrent(self) -> Result<ConcurrentFile<Self>, Self>
    where
        Self: Sized,
    {
        Err(self)
    }
}

/// A directory of the file system, which is locked against other users of the store until this
/// value is dropped.
#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    /// `None` only for a read-only directory without a lock file.
    lock: Option<fs::File>,
    is_read_only: bool,
}

impl Drop for Directory {
    fn drop(&mut self) {
        // Closing the file is not enough: a child process shares the lock between fork and exec.
        if let Some(lock) = &self.lock {
            let _ = lock.unlock();
        }
    }
}

impl Directory {
    /// Opens the directory, creates it if it does not exist, and makes it private to its owner.
    ///
    /// # Errors
    /// [`io::ErrorKind::WouldBlock`]: this or another process already has it open.
    pub fn open(path: impl Into<PathBuf>) -> io::Result<Directory> {
        let mut directory = Directory::unlocked(path.into())?;
        create_folder(&directory.path)?;
        // A process that made it may have ended just before it was durable. Where the folder
        // above cannot be synced, nobody has made one in it.
        let _ = sync_folder(&directory.path.join(".."));
        if !directory.files()?.iter().any(|name| is_own(name)) {
            // A new store never consists of the lock alone, which therefore proves that files are missing.
            directory.open_or_create(manifest::NEW_NAME)?;
            directory.sync()?;
        }
        directory.lock(directory.open_or_create(LOCK_NAME)?)?;
        directory.make_private()?;
        Ok(directory)
    }

    /// Opens an existing directory, and creates no file in it.
    ///
    /// # Errors
    /// As for [`open`](Directory::open).
    pub fn open_existing(path: impl Into<PathBuf>) -> io::Result<Directory> {
        let mut directory = Directory::unlocked(path.into())?;
        directory.lock(Folder::open(&directory, LOCK_NAME)?)?;
        Ok(directory)
    }

    /// Opens a directory without write access. Other readers may have it open, but no writer.
    pub(crate) fn open_read_only(path: &Path) -> io::Result<Directory> {
        let mut directory = Directory::unlocked(path.into())?;
        directory.is_read_only = true;
        match Folder::open(&directory, LOCK_NAME) {
            Ok(file) => directory.lock(file)?,
            // Copies often leave the lock file out, and a writer would have created it.
            Err(error) if error.kind() == io::ErrorKind::NotFound => drop(directory.files()?),
            Err(error) => return Err(error),
        }
        Ok(directory)
    }

    /// Takes access away from other users, whom an older version or a copy may have given it.
    /// A directory that also holds other files keeps its mode.
    fn make_private(&self) -> io::Result<()> {
        let (own, others): (Vec<_>, Vec<_>) = self.files()?.into_iter().partition(|name| is_own(name));
        let files = own.iter().map(|name| (self.path.join(name), FILE_MODE));
        for (path, mode) in files.chain(others.is_empty().then(|| (self.path.clone(), DIRECTORY_MODE))) {
            if fs::metadata(&path).is_ok_and(|found| found.permissions().mode() & 0o077 != 0) {
                // This fails for another user's files and on file systems without modes.
                let _ = fs::set_permissions(path, fs::Permissions::from_mode(mode));
            }
        }
        Ok(())
    }

    fn unlocked(path: PathBuf) -> io::Result<Directory> {
        Ok(Directory {
            // The process may change its working directory later.
            path: std::path::absolute(path)?,
            lock: None,
            is_read_only: false,
        })
    }

    fn lock(&mut self, file: fs::File) -> io::Result<()> {
        match self.is_read_only {
            true => file.try_lock_shared()?,
            false => file.try_lock()?,
        }
        self.lock = Some(file);
        Ok(())
    }

    fn open_or_create(&self, name: &str) -> io::Result<fs::File> {
        match self.create_new(name) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Folder::open(self, name),
            result => result,
        }
    }

    /// Creates a file with the manifest's owner, so that a tool that runs as root does not lock the
    /// server out. It never follows a link, whose target would get that owner.
    fn create_new(&self, name: &str) -> io::Result<fs::File> {
        let mut options = fs::OpenOptions::new();
        options.read(true).write(true).create_new(true).mode(FILE_MODE);
        let file = options.open(self.path.join(name))?;
        if let Ok(manifest) = fs::symlink_metadata(self.path.join(manifest::NAME))
            && manifest.uid() != file.metadata()?.uid()
        {
            // Only root may do this. Other users share a store through its group.
            let _ = fchown(&file, Some(manifest.uid()), Some(manifest.gid()));
        }
        Ok(file)
    }
}

/// Whether a store has files of this name.
fn is_own(name: &str) -> bool {
    [LOCK_NAME, manifest::NAME, manifest::NEW_NAME].contains(&name) || segment_names::is_segment(name)
}

/// Makes a folder and those above it, each durable in the one above.
fn create_folder(path: &Path) -> io::Result<()> {
    if path.is_dir() || path.as_os_str().is_empty() {
        return Ok(());
    }
    let above = path.parent().unwrap_or(Path::new(""));
    create_folder(above)?;
    fs::DirBuilder::new().mode(DIRECTORY_MODE).create(path)?;
    sync_folder(if above.as_os_str().is_empty() {
        Path::new(".")
    } else {
        above
    })
}

fn sync_folder(path: &Path) -> io::Result<()> {
    fs::File::open(path)?.sync_all()
}

impl Folder for Directory {
    type File = fs::File;

    fn name(&self) -> String {
        self.path.display().to_string()
    }

    fn files(&self) -> io::Result<Vec<String>> {
        let name = |entry: io::Result<fs::DirEntry>| Ok(entry?.file_name().to_string_lossy().into_owned());
        fs::read_dir(&self.path)?.map(name).collect()
    }

    fn open(&self, name: &str) -> io::Result<fs::File> {
        fs::OpenOptions::new()
            .read(true)
            .write(!self.is_read_only)
            .open(self.path.join(name))
    }

    fn create(&self, name: &str) -> io::Result<fs::File> {
        match self.create_new(name) {
            // A file that another user left is replaced, and so is a link, whose target is not the store's.
            // The first manifest stays: see `Directory::open`.
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                if self.path.join(manifest::NAME).exists() || self.path.join(name).is_symlink() {
                    self.remove(name)?;
                    return self.create_new(name);
                }
                let file = Folder::open(self, name)?;
                file.set_len(0)?;
                Ok(file)
            }
            result => result,
        }
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path.join(from), self.path.join(to))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.path.join(name))
    }

    fn sync(&self) -> io::Result<()> {
        sync_folder(&self.path)
    }

    fn is_replaced(&self, name: &str, file: &fs::File) -> bool {
        match (fs::metadata(self.path.join(name)), file.metadata()) {
            (Ok(named), Ok(open)) => (named.dev(), named.ino()) != (open.dev(), open.ino()),
            _ => false,
        }
    }
}

impl File for fs::File {
    fn bytes(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn set_bytes(&self, bytes: u64) -> io::Result<()> {
        self.set_len(bytes)
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.read_exact_at(buffer, offset)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.write_all_at(bytes, offset)
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_data()
    }

    fn free_volume_bytes(&self) -> Option<u64> {
        let volume = rustix::fs::fstatvfs(self).ok()?;
        (volume.f_blocks > 0).then(|| volume.f_bavail.saturating_mul(volume.f_frsize))
    }

    fn into_concurrent(self) -> Result<ConcurrentFile<Self>, Self> {
        Ok(Box::new(self))
    }

    #[cfg(target_os = "linux")]
    fn evict(&self) -> io::Result<()> {
        // Linux drops only clean pages. A failed sync leaves them clean too.
        let synced = self.sync_data();
        let _ = rustix::fs::fadvise(self, 0, None, rustix::fs::Advice::DontNeed);
        synced
    }

    #[cfg(target_os = "linux")]
    fn deallocate(&self, from: u64, to: u64) -> io::Result<()> {
        use rustix::fs::{FallocateFlags, fallocate};
        let mode = FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE;
        Ok(fallocate(self, mode, from, to.saturating_sub(from))?)
    }
}
