//! What a leader sends while a batch is outstanding, as C sees it.

use super::PontoonMessage;

/// A leader's requests that need not wait for the outstanding batch.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonEarly {
    /// sizeof(PontoonEarly).
    pub struct_size: usize,
    /// Send them like PontoonWork.early.
    pub messages: *const PontoonMessage,
    /// Number of messages.
    pub messages_len: usize,
}
