//! What a leader sends while a batch is outstanding, as C sees it.

use super::PontoonMessage;

/// The result of pontoon_early: requests that a leader may send while its own disk write is still
/// in progress.
#[repr(C)]
#[derive(Clone, Copy, Debug)]
pub struct PontoonEarly {
    /// The caller must set this to sizeof(PontoonEarly).
    pub struct_size: usize,
    /// The requests. They may be sent immediately.
    pub messages: *const PontoonMessage,
    /// Number of messages.
    pub messages_len: usize,
}
