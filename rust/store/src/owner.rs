//! The process to which a store belongs.

use std::{io, process};

use crate::Error;

/// The process that has opened a store. A `fork` copies the store's memory and shares its lock. If both processes
/// could write, each would overwrite the other's records, so the child may not use its copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owner(u32);

impl Owner {
    /// The calling process.
    #[must_use]
    pub fn current() -> Owner {
        Owner(process::id())
    }

    /// Checks that the calling process is the owner.
    ///
    /// # Errors
    /// [`Error::Io`], in a forked child.
    pub fn check(self) -> Result<(), Error> {
        self.check_io()
            .map_err(|error| Error::io("access", "the store".into())(error))
    }

    pub(crate) fn check_io(self) -> io::Result<()> {
        if self == Owner::current() {
            return Ok(());
        }
        Err(io::Error::other(
            "it belongs to the process that has opened it: open it after the fork",
        ))
    }
}
