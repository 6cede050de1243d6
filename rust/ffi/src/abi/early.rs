//! The messages that need not wait for a batch, as C sees them.

use super::PontoonMessage;

/// The result of pontoon_early: messages that need not wait for a disk write.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonEarly {
    /// The caller must set this to sizeof(PontoonEarly).
    pub struct_size: usize,
    /// The requests and replies. They may be sent immediately.
    pub messages: *const PontoonMessage,
    /// Number of messages.
    pub messages_len: usize,
}
