//! What the store needs of an operating system, and the one that there is.

use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use crate::manifest;

const LOCK_NAME: &str = "lock";
/// Only the owner has access to a store.
const FILE_MODE: u32 = 0o600;
const DIRECTORY_MODE: u32 = 0o700;

/// A folder of files.
pub trait Folder {
    /// One of them.
    type File: File;
    /// The folder's own name, for error messages.
    fn name(&self) -> String;
    /// The names of all files.
    fn files(&self) -> io::Result<Vec<String>>;
    /// Opens a file that is there.
    fn open(&self, name: &str) -> io::Result<Self::File>;
    /// Makes an empty file, in place of one that is there.
    fn create(&self, name: &str) -> io::Result<Self::File>;
    /// Gives a file another name, in place of the file that had it.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    /// Removes a file.
    fn remove(&self, name: &str) -> io::Result<()>;
    /// Makes durable which files there are, and their names.
    fn sync(&self) -> io::Result<()>;
}

/// An open file.
pub trait File {
    /// Its length in bytes.
    fn bytes(&self) -> io::Result<u64>;
    /// Cuts it or adds zeros.
    fn set_bytes(&self, bytes: u64) -> io::Result<()>;
    /// Fills `buffer` with what stands at `offset`.
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()>;
    /// Writes all of `bytes` at `offset`.
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Makes durable what was written.
    fn sync(&self) -> io::Result<()>;
}

/// A folder of the file system, which belongs to this process until it is dropped.
#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    /// Open for its lock, which the system takes back when the process ends.
    _lock: fs::File,
}

impl Directory {
    /// Opens the directory, creates it if it does not exist, and makes it private to its owner.
    ///
    /// # Errors
    /// [`io::ErrorKind::WouldBlock`]: another process has it open, or this one.
    pub fn open(path: impl Into<PathBuf>) -> io::Result<Directory> {
        let path = path.into();
        create_folder(&path)?;
        // A process that made it may have ended just before it was durable. Where the folder
        // above cannot be synced, nobody has made one in it.
        let _ = sync_folder(&path.join(".."));
        let directory = Directory::lock(path, true)?;
        directory.make_private()?;
        Ok(directory)
    }

    /// Opens a folder that is there, and adds no file to it.
    ///
    /// # Errors
    /// As for [`open`](Directory::open).
    pub fn open_existing(path: impl Into<PathBuf>) -> io::Result<Directory> {
        Directory::lock(path.into(), false)
    }

    /// Takes access away from other users, whom an older version or a copy may have given it.
    /// A directory that also holds other files keeps its mode.
    fn make_private(&self) -> io::Result<()> {
        let is_own = |name: &String| {
            [LOCK_NAME, manifest::NAME, manifest::NEW_NAME].contains(&name.as_str()) || manifest::is_segment(name)
        };
        let (own, others): (Vec<_>, Vec<_>) = self.files()?.into_iter().partition(is_own);
        let files = own.iter().map(|name| (self.path.join(name), FILE_MODE));
        for (path, mode) in files.chain(others.is_empty().then(|| (self.path.clone(), DIRECTORY_MODE))) {
            if fs::metadata(&path).is_ok_and(|found| found.permissions().mode() & 0o077 != 0) {
                // This fails for another user's files and on file systems without modes.
                let _ = fs::set_permissions(path, fs::Permissions::from_mode(mode));
            }
        }
        Ok(())
    }

    fn lock(path: PathBuf, create: bool) -> io::Result<Directory> {
        // The process may go to another folder later.
        let path = std::path::absolute(path)?;
        let mut options = fs::OpenOptions::new();
        let lock = options
            .write(true)
            .create(create)
            .truncate(false)
            .mode(FILE_MODE)
            .open(path.join(LOCK_NAME))?;
        match lock.try_lock() {
            Ok(()) => Ok(Directory { path, _lock: lock }),
            Err(fs::TryLockError::WouldBlock) => Err(io::ErrorKind::WouldBlock.into()),
            Err(fs::TryLockError::Error(error)) => Err(error),
        }
    }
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
        fs::OpenOptions::new().read(true).write(true).open(self.path.join(name))
    }

    fn create(&self, name: &str) -> io::Result<fs::File> {
        let mut options = fs::OpenOptions::new();
        options
            .read(true)
            .write(true)
            .create(true)
            .truncate(true)
            .mode(FILE_MODE);
        options.open(self.path.join(name))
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
}
