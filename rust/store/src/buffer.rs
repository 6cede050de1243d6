//! Buffers for reading the log.

/// A buffer up to this length is allocated as usual.
const ORDINARY_BYTES_MAX: usize = 2 << 20;

/// glibc returns a block above 32 MiB to the system. Once it has freed a smaller one, it keeps twice that much
/// free memory for each thread, and a Go program calls from many threads.
const RETURNED_BYTES_MIN: usize = 33 << 20;

/// An empty buffer with room for `bytes`, which leaves no memory behind. Its unused pages take none.
pub(crate) fn with_room(bytes: usize) -> Vec<u8> {
    match bytes <= ORDINARY_BYTES_MAX {
        true => Vec::with_capacity(bytes),
        false => Vec::with_capacity(bytes.max(RETURNED_BYTES_MIN)),
    }
}
