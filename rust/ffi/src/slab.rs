//! Generation handles: a number that is never valid again once its node is
//! freed, whatever took the node's place, and never valid as another kind of handle.

use std::sync::Arc;

/// A kind of handle, and its first generation. Generations advance by `KINDS`, so no two kinds share one.
#[derive(Clone, Copy)]
pub(crate) enum Kind {
    Node = 1,
    Store,
}

const KINDS: u32 = Kind::Store as u32;

struct Slot<T> {
    /// At least 1, so that no handle is 0. Raised when the value is removed.
    generation: u32,
    value: Option<Arc<T>>,
}

/// Values by handle. A handle is the slot's generation above its position.
pub(crate) struct Slab<T> {
    kind: Kind,
    slots: Vec<Slot<T>>,
    free: Vec<u32>,
}

impl<T> Slab<T> {
    pub(crate) const fn new(kind: Kind) -> Slab<T> {
        Slab {
            kind,
            slots: Vec::new(),
            free: Vec::new(),
        }
    }

    pub(crate) fn insert(&mut self, value: T) -> u64 {
        let position = match self.free.pop() {
            Some(position) => position,
            None => {
                let position = u32::try_from(self.slots.len()).expect("memory for 2^32 nodes");
                self.slots.push(Slot {
                    generation: self.kind as u32,
                    value: None,
                });
                position
            }
        };
        let slot = &mut self.slots[position as usize];
        slot.value = Some(Arc::new(value));
        u64::from(slot.generation) << 32 | u64::from(position)
    }

    pub(crate) fn get(&self, handle: u64) -> Option<&Arc<T>> {
        let slot = self.slots.get(handle as u32 as usize)?;
        if u64::from(slot.generation) != handle >> 32 {
            return None;
        }
        slot.value.as_ref()
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &Arc<T>> {
        self.slots.iter().filter_map(|slot| slot.value.as_ref())
    }

    pub(crate) fn remove(&mut self, handle: u64) -> Option<Arc<T>> {
        self.get(handle)?;
        let position = handle as u32;
        let slot = &mut self.slots[position as usize];
        let value = slot.value.take();
        // A slot whose generations are used up stays empty for ever.
        if let Some(next) = slot.generation.checked_add(KINDS) {
            slot.generation = next;
            self.free.push(position);
        }
        value
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handle_dies_with_its_value() {
        let mut slab = Slab::new(Kind::Node);
        let first = slab.insert("first");
        assert_ne!(first, 0);
        assert_eq!(slab.get(first).map(|v| **v), Some("first"));
        assert_eq!(slab.remove(first).map(|v| *v), Some("first"));
        assert!(slab.remove(first).is_none(), "freed twice");
        let second = slab.insert("second");
        assert_eq!(second as u32, first as u32, "the slot is used again");
        assert!(slab.get(first).is_none(), "a stale handle finds the new value");
        assert_eq!(slab.get(second).map(|v| **v), Some("second"));
    }

    #[test]
    fn kinds_never_share_a_handle() {
        let mut seen = std::collections::BTreeSet::new();
        for kind in [Kind::Node, Kind::Store] {
            let mut slab = Slab::new(kind);
            for _ in 0..10 {
                for handle in [slab.insert(()), slab.insert(())] {
                    assert!(seen.insert(handle), "{handle:#x}");
                    slab.remove(handle);
                }
            }
        }
    }

    #[test]
    fn handles_that_were_never_given_out() {
        let mut slab = Slab::new(Kind::Node);
        let handle = slab.insert(());
        for wrong in [0, 1, u64::MAX, handle + 1, handle + (1 << 32), handle as u32 as u64] {
            assert!(slab.get(wrong).is_none(), "{wrong:#x}");
        }
    }

    #[test]
    fn a_slot_is_retired_before_its_generation_repeats() {
        let mut slab = Slab::new(Kind::Node);
        slab.insert(0);
        slab.slots[0].generation = u32::MAX;
        let last = u64::from(u32::MAX) << 32;
        assert!(slab.remove(last).is_some());
        let next = slab.insert(1);
        assert_eq!(next as u32, 1, "the used-up slot was taken again");
        assert!(slab.get(last).is_none());
    }
}
