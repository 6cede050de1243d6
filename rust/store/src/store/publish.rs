//! Replacing the manifest of an open store.

use super::Store;
use crate::error::Error;
use crate::files::Folder;
use crate::manifest::{self, Manifest};

impl<F: Folder> Store<F> {
    /// The manifest of the present log, without its first `released` segments.
    pub(super) fn manifest(&self, released: usize) -> Manifest {
        Manifest {
            format: self.format,
            id: self.id,
            durable: self.next - 1,
            segments: self.segments[released..].iter().map(|segment| segment.at).collect(),
        }
    }

    /// Durably replaces the manifest by one that leaves out the first `released` segments.
    pub(super) fn write_manifest(&mut self, released: usize) -> Result<(), Error> {
        self.sync_rename()?;
        let manifest = self.manifest(released);
        let is_drafted = self.draft.take().as_ref() == Some(&manifest) && manifest.matches_draft(&self.folder);
        if !is_drafted {
            manifest.write_draft(&self.folder)?;
        }
        self.listed.push(manifest.segments.clone());
        self.listed.dedup();
        manifest::rename_draft(&self.folder)?;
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
