//! A store's directory in memory.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use pontoon_store::{File, Folder};

#[derive(Clone, Default)]
pub(super) struct MemoryFolder(Rc<RefCell<BTreeMap<String, MemoryFile>>>);

#[derive(Clone, Default)]
pub(super) struct MemoryFile(Rc<RefCell<Vec<u8>>>);

impl MemoryFolder {
    pub(super) fn insert(&self, name: &str, bytes: Vec<u8>) -> MemoryFile {
        let file = MemoryFile(Rc::new(RefCell::new(bytes)));
        self.0.borrow_mut().insert(name.into(), file.clone());
        file
    }

    fn take(&self, name: &str) -> io::Result<MemoryFile> {
        Ok(self.0.borrow_mut().remove(name).ok_or(io::ErrorKind::NotFound)?)
    }
}

impl Folder for MemoryFolder {
    type File = MemoryFile;

    fn name(&self) -> String {
        "memory".into()
    }

    fn files(&self) -> io::Result<Vec<String>> {
        Ok(self.0.borrow().keys().cloned().collect())
    }

    fn open(&self, name: &str) -> io::Result<MemoryFile> {
        Ok(self.0.borrow().get(name).cloned().ok_or(io::ErrorKind::NotFound)?)
    }

    fn create(&self, name: &str) -> io::Result<MemoryFile> {
        Ok(self.insert(name, vec![]))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let file = self.take(from)?;
        self.0.borrow_mut().insert(to.into(), file);
        Ok(())
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.take(name).map(drop)
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }
}

impl File for MemoryFile {
    fn bytes(&self) -> io::Result<u64> {
        Ok(self.0.borrow().len() as u64)
    }

    fn set_bytes(&self, bytes: u64) -> io::Result<()> {
        self.0.borrow_mut().resize(bytes as usize, 0);
        Ok(())
    }

    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let content = self.0.borrow();
        io::Read::read_exact(&mut content.get(offset as usize..).unwrap_or_default(), buffer)
    }

    fn write_at(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let mut content = self.0.borrow_mut();
        let end = offset as usize + bytes.len();
        if content.len() < end {
            content.resize(end, 0);
        }
        content[offset as usize..end].copy_from_slice(bytes);
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        Ok(())
    }
}
