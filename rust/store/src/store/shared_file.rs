//! A segment's file, which the store shares with the reads in progress.

use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::error::Error;
use crate::files::{ConcurrentFile, File};
use crate::owner::Listing;

/// It is `Sync` even if the file is only `Send`.
pub(super) struct SharedFile<F> {
    _listing: Option<Listing>,
    access: Access<F>,
    /// The newest segment in this file that could not be read, and why.
    failed_read: Mutex<Option<(u64, Error)>>,
}

enum Access<F> {
    Concurrent(ConcurrentFile<F>),
    Exclusive(Mutex<F>),
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<F: File> SharedFile<F> {
    pub(super) fn new(listing: Option<Listing>, file: F) -> SharedFile<F> {
        let exclusive = |file| Access::Exclusive(Mutex::new(file));
        SharedFile {
            _listing: listing,
            access: file.into_concurrent().map_or_else(exclusive, Access::Concurrent),
            failed_read: Mutex::default(),
        }
    }

    pub(super) fn with<T>(&self, operation: impl FnOnce(&F) -> T) -> T {
        match &self.access {
            Access::Concurrent(file) => operation((**file).borrow()),
            Access::Exclusive(file) => operation(&lock(file)),
        }
    }

    /// A read also fails if the file was reused meanwhile. That says nothing about its new segment.
    pub(super) fn note_failed_read(&self, segment: u64, error: &Error) {
        let mut failed = lock(&self.failed_read);
        if failed.as_ref().is_none_or(|(noted, _)| *noted < segment) {
            *failed = Some((segment, error.clone()));
        }
    }

    /// Why a read of `segment` has failed, if one has.
    pub(super) fn failed_read(&self, segment: u64) -> Option<Error> {
        let (noted, error) = lock(&self.failed_read).clone()?;
        (noted == segment).then_some(error)
    }
}
