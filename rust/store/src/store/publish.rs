//! Replacing the manifest of an open store.

use super::Store;
use crate::error::Error;
use crate::files::Folder;
use crate::manifest::{self, Manifest};

impl<F: Folder> Store<F> {
    /// Durably replaces the manifest by one that leaves out the first `released` segments.
    pub(super) fn write_manifest(&mut self, released: usize) -> Result<(), Error> {
        self.sync_rename()?;
        let manifest = Manifest {
            format: self.format,
            id: self.id,
            durable: self.next - 1,
            segments: self.segments[released..].iter().map(|segment| segment.at).collect(),
        };
        self.listed.push(manifest.segments.clone());
        self.listed.dedup();
        manifest.replace(&self.folder)?;
        self.listed = vec![manifest.segments];
        self.has_unsynced_rename = true;
        self.sync_rename()
    }

    /// Makes the manifest's rename durable, or ends the store if that sync fails. No file may be synced before
    /// it. Without a journal, that could write the old manifest's freed inode while the disk still names it.
    pub(super) fn sync_rename(&mut self) -> Result<(), Error> {
        if self.has_unsynced_rename {
            let synced = manifest::sync_names(&self.folder);
            self.note_write(synced)?;
            self.has_unsynced_rename = false;
        }
        Ok(())
    }
}
