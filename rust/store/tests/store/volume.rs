//! A simulated disk that reports its free space.

use std::cell::Cell;
use std::io;
use std::rc::Rc;

use pontoon_store::{File, Folder};

/// A directory or a file, and the free bytes that it reports.
#[derive(Clone)]
pub struct Metered<T>(pub T, pub Rc<Cell<u64>>);

impl<T: Folder> Folder for Metered<T> {
    type File = Metered<T::File>;

    fn name(&self) -> String {
        self.0.name()
    }
    fn files(&self) -> io::Result<Vec<String>> {
        self.0.files()
    }
    fn open(&self, name: &str) -> io::Result<Self::File> {
        Ok(Metered(self.0.open(name)?, self.1.clone()))
    }
    fn create(&self, name: &str) -> io::Result<Self::File> {
        Ok(Metered(self.0.create(name)?, self.1.clone()))
    }
    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn remove(&self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }
    fn sync(&self) -> io::Result<()> {
        self.0.sync()
    }
}

impl<T: File> File for Metered<T> {
    fn bytes(&self) -> io::Result<u64> {
        self.0.bytes()
    }
    fn set_bytes(&self, bytes: u64) -> io::Result<()> {
        self.0.set_bytes(bytes)
    }
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.0.read_at(offset, buffer)
    }
    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.0.write_at(offset, bytes)
    }
    fn sync(&self) -> io::Result<()> {
        self.0.sync()
    }
    fn free_volume_bytes(&self) -> Option<u64> {
        Some(self.1.get())
    }
}
