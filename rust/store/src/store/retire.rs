//! Removing files that cannot be read, because opening the store reads all of them.

use super::{Segment, Store};
use crate::error::Error;
use crate::files::Folder;

impl<F: Folder> Store<F> {
    /// Removes the files in which a read has failed, because the store could not be opened with them. It first
    /// copies what the groups need from these files and all older ones, about one segment in each call, if that
    /// fits on the volume. It does no I/O unless a read has failed.
    ///
    /// Call it every few seconds. Until the first call, a save ends the store if unreadable data keeps much of
    /// the log in use, because nothing else would report that.
    ///
    /// # Errors
    /// The error of that read, as long as the store needs such a file. Call the method again after a pause. If
    /// the unreadable data itself is needed, its group must first take a snapshot that replaces it. A failed
    /// write ends the store, as in [`save`](Store::save).
    pub fn retire_corrupt_files(&mut self) -> Result<(), Error> {
        self.locator.owner.check()?;
        self.is_corruption_watched = true;
        let corrupt = self.segments.iter().rfind(|segment| segment.is_corrupt());
        if let Some(segment) = corrupt.filter(|_| !self.is_read_only) {
            let _ = self.retire(segment.at.first); // the next call tries again
        }
        // The durable manifest may still list a free file.
        let free = self.free.iter().filter(|_| self.is_manifest_stale);
        let remaining = self.segments.iter().chain(free).find_map(Segment::failed_read);
        remaining.map_or(Ok(()), Err)
    }

    fn retire(&mut self, segment: u64) -> Result<(), Error> {
        self.check_alive()?;
        self.check_files()?;
        self.release_segments(self.segments.len())?;
        let copy = self.read_copy(segment)?;
        if !self.free_bytes().is_none_or(|free| copy.fits_in(free)) {
            return Ok(());
        }
        if self.segments.last().is_some_and(Segment::is_corrupt) {
            let begun = self.begin_segment(0).and_then(|()| self.publish_segments());
            self.note_write(begun)?;
        }
        self.write_copy(copy)?;
        self.release_segments(self.segments.len())
    }
}
