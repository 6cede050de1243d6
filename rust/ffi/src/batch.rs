//! The outstanding batch of work and the memory behind its view.

use pontoon_core::{Outgoing, Work};

use crate::abi::{PontoonBytes, PontoonMessage, PontoonWork};
use crate::blob::Blob;
use crate::codec;
use crate::describe;
use crate::failure::Failure;
use crate::raw;
use crate::stored::Change;

/// Encoded messages and the views of them.
#[derive(Default)]
pub(crate) struct Messages {
    encoded: Vec<u8>,
    views: Vec<PontoonMessage>,
}

// SAFETY: the pointers in `views` lead into `encoded`, and both move between threads together.
unsafe impl Send for Messages {}

impl Messages {
    /// Encodes messages into the released buffer. The views are valid until [`Messages::release`].
    ///
    /// # Panics
    /// A message is longer than the limit, which the limits on commands,
    /// entries and chunks rule out.
    pub(crate) fn encode<'a>(&mut self, messages: impl Iterator<Item = &'a Outgoing>) -> &[PontoonMessage] {
        self.views.clear();
        for outgoing in messages {
            self.push(outgoing);
        }
        // The buffer no longer moves, and holds the messages one after another.
        let mut rest = self.encoded.as_slice();
        for message in &mut self.views {
            let (bytes, after) = rest.split_at(message.data.len);
            message.data = raw::view(bytes);
            rest = after;
        }
        &self.views
    }

    fn push(&mut self, outgoing: &Outgoing) {
        let len =
            codec::encode_message(&outgoing.envelope, &mut self.encoded).unwrap_or_else(|failure| panic!("{failure}"));
        self.views.push(PontoonMessage {
            to: outgoing.envelope.to,
            ticket: outgoing.ticket,
            is_reply: (!outgoing.envelope.message.is_request()).into(),
            kind: describe::kind(&outgoing.envelope.message),
            data: PontoonBytes {
                data: std::ptr::null(),
                len,
            },
        });
    }

    /// Ends the views.
    pub(crate) fn release(&mut self) {
        raw::reuse(&mut self.encoded);
    }
}

/// Buffers that every batch uses again. They change in [`Batch::fill`] and
/// [`Batch::finish`] only, between which views are valid.
#[derive(Default)]
pub(crate) struct Batch {
    sequence: u64,
    outstanding: bool,
    messages: Messages,
    change: Change,
}

// SAFETY: the pointers in `change` lead into itself and into the node's state, which all move
// between threads together.
unsafe impl Send for Batch {}

impl Batch {
    pub(crate) fn is_outstanding(&self) -> bool {
        self.outstanding
    }

    pub(crate) fn fill(&mut self, work: Work, whole: Option<&Blob>) -> PontoonWork {
        let all = self.messages.encode(work.send_early.iter().chain(&work.send));
        self.sequence += 1;
        self.outstanding = true;

        let (early, messages) = all.split_at(work.send_early.len());
        PontoonWork {
            struct_size: 0,
            sequence: self.sequence,
            early: raw::start(early),
            early_len: early.len(),
            persist: self.change.hold(work.persist, whole),
            messages: raw::start(messages),
            messages_len: messages.len(),
        }
    }

    /// Ends the batch `sequence`, if that is the outstanding one.
    pub(crate) fn finish(&mut self, sequence: u64) -> Result<(), Failure> {
        if !self.outstanding || self.sequence != sequence {
            return Err(Failure::OutOfRange(match self.outstanding {
                true => format!("batch {sequence} is not outstanding, batch {} is", self.sequence),
                false => format!("batch {sequence} is not outstanding, none is"),
            }));
        }
        self.outstanding = false;
        self.messages.release();
        self.change.release();
        Ok(())
    }
}
