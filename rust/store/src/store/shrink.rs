//! Returning space to a volume that is nearly full.

use super::Store;
use crate::error::Error;
use crate::files::Folder;

impl<F: Folder> Store<F> {
    /// Frees disk space now. Each group gives up its [kept](Store::keep_from) entries in the files that its
    /// state no longer needs, and the store removes those files. It may leave one for its next segment. Call
    /// it when the volume is nearly full, so that entries for a follower do not crowd out the log or a snapshot.
    /// It scans the index of every group, so pause between calls.
    ///
    /// Files are removed oldest first, so an idle group protects all later ones until a save has moved its state.
    ///
    /// # Errors
    /// [`Error::Io`]. No saved state is lost, and the store stays usable unless an earlier write has failed.
    pub fn shrink(&mut self) -> Result<(), Error> {
        self.check_alive()?;
        for group in self.locator.edit_catalog().groups.values_mut() {
            group.drop_kept_in_old_segments();
        }
        let unneeded = self.unneeded_segments().min(self.segments.len().saturating_sub(1));
        let spare = self.spare_files_on_a_full_volume();
        if self.is_read_only || unneeded + self.free.len() <= spare {
            return Ok(());
        }
        self.check_files()?; // a manifest that was moved away must still be valid when it returns
        // After a failure either manifest may be durable. Both are valid, because every file is still there.
        self.write_manifest(&self.segments[unneeded..])?;
        self.free.extend(self.segments.drain(..unneeded));
        self.share_segments();
        self.remove_spare_files(spare);
        Ok(())
    }

    /// A spare file protects the next segment's space from other programs. The last segment's own blocks come first.
    fn spare_files_on_a_full_volume(&self) -> usize {
        let has_all_blocks = self.segments.last().is_some_and(|last| self.prepared >= last.at.bytes);
        usize::from(has_all_blocks)
    }
}
