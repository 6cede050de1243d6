//! What a host of nodes does again and again, through the C functions.

use std::ptr::null_mut;

use crate::abi::*;
use crate::api::*;
use crate::raw;

/// Events that a node keeps: few, so that some are lost.
pub(crate) const TRACE_EVENTS: usize = 8;

/// The configuration of server `id`, with the lab's defaults. `voters` outlives it.
pub(crate) fn config(id: u64, voters: &[u64]) -> PontoonConfig {
    PontoonConfig {
        read_lease: 0,
        snapshots_by_reference: 0,
        struct_size: size_of::<PontoonConfig>(),
        id,
        voters: voters.as_ptr(),
        voters_len: voters.len(),
        seed: id,
        profile: PONTOON_PROFILE_LAB,
        max_inflight: 0,
        election_timeout_ms_min: 0,
        election_timeout_ms_max: 0,
        heartbeat_interval_ms: 0,
        coalesce_ms: 0,
        max_append_bytes: 0,
        snapshot_chunk_bytes: 0,
        trace_events: TRACE_EVENTS,
        whole_state: 0,
        without_identity: 1,
        incarnation: id + 1,
    }
}

/// What a server has stored, by the rules that PontoonStored documents.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Disk {
    pub(crate) term: u64,
    vote: Option<u64>,
    snapshot: (u64, u64, Vec<u8>),
    /// Term, kind and data of each.
    entries: Vec<(u64, u32, Vec<u8>)>,
    /// Of a server with whole_state: the same again.
    pub(crate) whole: Option<(Vec<u8>, Vec<u8>)>,
}

impl Disk {
    /// # Safety
    /// The change is valid.
    pub(crate) unsafe fn save(&mut self, change: &PontoonStored) {
        assert_eq!(change.struct_size, size_of::<PontoonStored>());
        self.term = change.term;
        self.vote = (change.has_vote != 0).then_some(change.voted_for);
        let (snapshot, from) = (&change.snapshot, change.entries_from);
        // SAFETY: as promised by the caller.
        unsafe {
            if snapshot.index != 0 {
                let covered = (snapshot.index - self.snapshot.0) as usize;
                self.entries.drain(..covered.min(self.entries.len()));
                self.snapshot = (snapshot.index, snapshot.term, copy(snapshot.data));
            }
            let entries = array(change.entries, change.entries_len);
            if from != 0 {
                let keep = (from - self.snapshot.0 - 1) as usize;
                assert!(keep <= self.entries.len(), "a gap before entry {from}");
                self.entries.truncate(keep);
            }
            for (entry, index) in entries.iter().zip(from..) {
                assert_eq!(entry.index, index);
                self.entries.push((entry.term, entry.kind, copy(entry.data)));
            }
            let (state, snapshot) = (copy(change.whole_state), copy(change.whole_snapshot));
            self.whole = (!state.is_empty()).then_some((state, snapshot));
        }
    }

    /// As PontoonState has it.
    pub(crate) fn log_bytes(&self) -> u64 {
        self.entries.iter().map(|(_, _, data)| 32 + data.len() as u64).sum()
    }

    /// For pontoon_make. `entries` backs the view.
    pub(crate) fn load(&self, entries: &mut Vec<PontoonEntry>) -> PontoonStored {
        let mut stored = PontoonStored {
            is_loaded: 1,
            ..blank()
        };
        if let Some((state, snapshot)) = &self.whole {
            (stored.whole_state, stored.whole_snapshot) = (raw::view(state), raw::view(snapshot));
            return stored;
        }
        let (index, term, data) = &self.snapshot;
        entries.extend(
            (index + 1..)
                .zip(&self.entries)
                .map(|(index, (term, kind, data))| PontoonEntry {
                    index,
                    term: *term,
                    kind: *kind,
                    reserved: 0,
                    data: raw::view(data),
                }),
        );
        (stored.term, stored.voted_for) = (self.term, self.vote.unwrap_or(0));
        stored.has_vote = self.vote.is_some().into();
        (stored.snapshot.index, stored.snapshot.term, stored.snapshot.data) = (*index, *term, raw::view(data));
        (stored.entries, stored.entries_len) = (raw::start(entries), entries.len());
        stored.entries_from = index + 1;
        stored
    }
}

pub(crate) fn make(config: &PontoonConfig, disk: &Disk, now_ms: u64) -> PontoonNode {
    let (mut node, mut entries) = (0, vec![]);
    let mut text = [0_u8; 200];
    // SAFETY: all pointers lead to live memory of the stated lengths.
    let status = unsafe {
        let stored = disk.load(&mut entries);
        pontoon_make(config, &stored, now_ms, &mut node, text.as_mut_ptr().cast(), text.len())
    };
    assert_eq!(status, PontoonStatus::PontoonOk, "{}", String::from_utf8_lossy(&text));
    node
}

/// An output struct, ready to be filled in.
pub(crate) fn blank<T: raw::Sized>() -> T {
    // SAFETY: every bit pattern of these structs is valid.
    let mut blank: T = unsafe { std::mem::zeroed() };
    blank.set_struct_size(size_of::<T>());
    blank
}

/// # Safety
/// The view is valid.
pub(crate) unsafe fn copy(view: PontoonBytes) -> Vec<u8> {
    // SAFETY: as promised by the caller.
    unsafe { array(view.data, view.len) }.to_vec()
}

/// # Safety
/// `len` values at `start`, which outlive the slice.
pub(crate) unsafe fn array<'a, T>(start: *const T, len: usize) -> &'a [T] {
    assert_eq!(
        start.is_null(),
        len == 0,
        "a view is NULL if it is empty, and only then"
    );
    // SAFETY: as promised by the caller.
    unsafe { raw::slice(start, len, "the view") }.expect("checked")
}

pub(crate) fn state(node: PontoonNode) -> Result<PontoonState, PontoonStatus> {
    let mut state = blank();
    // SAFETY: the struct is live.
    match unsafe { pontoon_get_state(node, &mut state) } {
        PontoonStatus::PontoonOk => Ok(state),
        status => Err(status),
    }
}

pub(crate) fn last_error(node: PontoonNode) -> String {
    let mut text = [0_u8; 300];
    // SAFETY: the buffer is live and as long as that.
    let status = unsafe { pontoon_last_error(node, text.as_mut_ptr().cast(), text.len(), null_mut()) };
    assert_eq!(status, PontoonStatus::PontoonOk);
    let len = text.iter().position(|&byte| byte == 0).expect("ends with NUL");
    String::from_utf8(text[..len].to_vec()).expect("text, cut between characters")
}
