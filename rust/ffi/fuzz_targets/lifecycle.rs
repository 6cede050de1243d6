//! Making and freeing nodes, with configurations and states of all kinds.

use std::sync::atomic::Ordering::SeqCst;

use super::calls::{Caller, SLOTS, VOTERS};
use super::host::{self, Disk};
use super::model::{Life, documented};
use crate::abi::*;
use crate::api::*;
use crate::raw;
use PontoonStatus::*;

impl Caller<'_> {
    pub(super) fn make(&self) {
        let slot = &self.slots[self.below(SLOTS)];
        if slot.load(SeqCst) != 0 {
            return;
        }
        let count = 1 + self.below(3);
        let mut config = host::config(VOTERS[self.below(count)], &VOTERS[..count]);
        self.spoil(&mut config);
        let stored = self.stored.borrow().clone().filter(|_| self.below(3) > 0);
        let known = stored.is_some();
        let (id, voters, before) = stored.unwrap_or_default();
        if known {
            config.id = id;
        }
        let intact = self.below(4) > 0;
        let (mut disk, mut entries) = (before.clone(), vec![]);
        if let (false, Some((state, snapshot))) = (intact, &mut disk.whole) {
            self.input.borrow_mut().tamper(state);
            self.input.borrow_mut().tamper(snapshot);
        }
        let mut stored = disk.load(&mut entries);
        if known && !intact && disk.whole.is_none() {
            self.spoil_stored(&mut stored, &mut entries);
        }
        let now_ms = self.now();
        let (mut node, mut text) = (77, [1_u8; 48]);
        let text_len = self.below(41);
        // SAFETY: all pointers lead to live memory of the stated lengths.
        let status = unsafe {
            let stored = if known { &stored } else { std::ptr::null() };
            pontoon_make(&config, stored, now_ms, &mut node, text.as_mut_ptr().cast(), text_len)
        };
        assert!(
            status == PontoonOk || documented("make").contains(&status),
            "{status:?}"
        );
        assert!(
            text[text_len..].iter().all(|&byte| byte == 1),
            "a text beyond its buffer"
        );
        if status != PontoonOk {
            assert_eq!(node, 77);
            let text = text[..text_len].split(|&byte| byte == 0).next().unwrap_or(&[]);
            assert!(text_len == 0 || text.len() < text_len, "no NUL");
            let config = [PontoonErrConfig, PontoonErrStructSize, PontoonErrNull].contains(&status);
            let own = known && intact && voters == count;
            assert!(
                config || !own,
                "its own state is rejected: {}",
                String::from_utf8_lossy(text)
            );
            return;
        }
        if slot.compare_exchange(0, node, SeqCst, SeqCst).is_err() {
            let status = pontoon_free(node); // another thread was faster
            assert!(status == PontoonOk || status == PontoonErrReentry);
        }
        if disk.whole.is_none() {
            let mut accepted = Disk::default();
            if stored.entries_len == 0 {
                stored.entries = std::ptr::null(); // as in the library's views; a caller may pass any pointer
            }
            // SAFETY: the view leads into the old one.
            unsafe { accepted.save(&stored) };
            disk = accepted;
        } else if disk != before {
            disk = Disk::default(); // both strings were cut to nothing
        }
        let life = Life {
            disk,
            id: config.id,
            voters: count,
            ..Life::default()
        };
        let former = self.lives.borrow_mut().insert(node, life);
        assert!(former.is_none(), "a handle was given out twice");
    }

    /// Sometimes spoils a field.
    fn spoil(&self, config: &mut PontoonConfig) {
        match self.below(24) {
            1 => config.voters = std::ptr::null(),
            2 => config.voters_len = 0,
            3 => config.voters_len = self.number().max(1025) as usize,
            4 => config.id = self.number(),
            5 => config.profile = self.below(4) as u32,
            6 => config.struct_size = self.number().min(size_of::<PontoonConfig>() as u64) as usize,
            7 => config.election_timeout_ms_min = self.number(),
            8 => config.election_timeout_ms_max = self.number(),
            9 => config.heartbeat_interval_ms = self.number(),
            10 => config.coalesce_ms = self.number(),
            11 => config.max_append_bytes = self.number() as usize,
            12 => config.snapshot_chunk_bytes = self.number() as usize,
            13 => config.max_inflight = self.number() as u32,
            14 => config.trace_events = 0,
            15 | 16 => config.whole_state = 1,
            17 => config.whole_state = self.number() as u32,
            _ => {}
        }
    }

    /// Changes a field of what was stored, or of an entry.
    fn spoil_stored(&self, stored: &mut PontoonStored, entries: &mut [PontoonEntry]) {
        let (at, number) = (self.below(8), self.number());
        match self.below(12) {
            1 => stored.term = number,
            2 => stored.voted_for = number,
            3 => stored.has_vote = number as u32,
            4 => stored.snapshot.index = number,
            5 => stored.snapshot.term = number,
            6 => stored.entries_from = number,
            7 => stored.entries_len = stored.entries_len.min(at),
            8 => stored.entries = std::ptr::null(),
            9 => stored.whole_state = raw::view(b"PNTN"),
            10 => stored.struct_size -= 1,
            field => {
                if let Some(entry) = entries.get_mut(at) {
                    match field {
                        0 => entry.index = number,
                        _ => (entry.term, entry.kind) = (number, at as u32),
                    }
                }
                stored.entries = raw::start(entries);
            }
        }
    }

    pub(super) fn free(&self) {
        let slot = &self.slots[self.below(SLOTS)];
        let node = match self.below(4) {
            1 => self.node(),
            _ => slot.load(SeqCst),
        };
        let status = self.checked("free", node, true, || pontoon_free(node));
        if status == PontoonOk {
            self.lives.borrow_mut().remove(&node);
            for slot in self.slots {
                let _ = slot.compare_exchange(node, 0, SeqCst, SeqCst);
            }
            assert_eq!(pontoon_free(node), PontoonErrBadHandle);
        }
    }
}
