//! The names of segment files, and how to tell a segment from another program's file of such a name.

use std::io::{self, ErrorKind};

use crate::error::Error;
use crate::files::{File, Folder};
use crate::manifest::{SegmentAt, path};
use crate::record::{HEAD_BYTES, MAGIC_PREFIX};

pub(crate) fn file_name(number: u64) -> String {
    format!("log-{number}")
}

/// Whether the store can give a segment this name. It never writes a sign or a leading zero.
pub(crate) fn is_segment(name: &str) -> bool {
    let number = name.strip_prefix("log-").and_then(|number| number.parse().ok());
    number.is_some_and(|number| file_name(number) == name)
}

/// Whether a name that no manifest lists belongs to a file that the store did not write. A segment is empty, or begins
/// with zeros or with a record. A corrupt one is recognized by its length, if one of `known` has the same.
fn is_foreign(folder: &impl Folder, name: &str, known: &[SegmentAt]) -> io::Result<bool> {
    let file = match folder.open(name) {
        Ok(file) => file,
        Err(error) => {
            return match error.kind() {
                ErrorKind::NotFound => Ok(false),
                ErrorKind::PermissionDenied | ErrorKind::IsADirectory => Ok(true),
                _ => Err(error),
            };
        }
    };
    let bytes = file.bytes()?;
    if bytes == 0 || known.iter().any(|segment| segment.bytes == bytes) {
        return Ok(false);
    }
    if bytes < HEAD_BYTES as u64 {
        return Ok(true);
    }
    let mut head = [0; HEAD_BYTES];
    if file.read_at(0, &mut head).is_err() {
        return Ok(true); // nothing shows that it is a segment, and its name is not needed
    }
    Ok(head != [0; HEAD_BYTES] && !head.starts_with(MAGIC_PREFIX))
}

/// Returns the first number above `last` that a new segment can take without replacing a foreign file.
pub(crate) fn next_number(folder: &impl Folder, last: u64, known: &[SegmentAt]) -> Result<u64, Error> {
    let mut number = last + 1;
    loop {
        let name = file_name(number);
        if !is_foreign(folder, &name, known).map_err(Error::opening("create", path(folder, &name)))? {
            return Ok(number);
        }
        number += 1;
    }
}

/// Removes the segment files that are not in `used`. A file that cannot be examined stays.
pub(crate) fn remove_unused(folder: &impl Folder, used: &[SegmentAt]) -> Result<(), Error> {
    let files = folder.files().map_err(Error::io("list", folder.name()))?;
    let is_used = |name: &str| used.iter().any(|segment| segment.file_name() == name);
    for name in files.iter().filter(|name| is_segment(name) && !is_used(name)) {
        if !is_foreign(folder, name, used).unwrap_or(true) {
            folder.remove(name).map_err(Error::io("remove", path(folder, name)))?;
        }
    }
    Ok(())
}
