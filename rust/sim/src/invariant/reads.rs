//! Reads without a log entry (thesis §6.4): a read waits for everything that was committed
//! when it was asked, whoever was asked, and whoever led.

use pontoon_core::{Index, ReadState};

use super::{Checked, Property, name};

const PROPERTY: Property = Property {
    name: "reads",
    section: "thesis §6.4",
};

/// A follower's request must have a number that it has never sent, or a late reply could complete it (rule 105).
pub(crate) fn check_number(server: usize, is_new: bool) -> Checked {
    PROPERTY.require(is_new, || {
        format!("{} sends the number of an earlier read", name(server))
    })
}

/// Every read that was asked: what was committed then.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Reads {
    committed: Vec<Index>,
}

impl Reads {
    /// A read begins. Returns a new number for it.
    pub(crate) fn ask(&mut self, committed: Index) -> u64 {
        self.committed.push(committed);
        self.committed.len() as u64
    }

    /// A read begins with the number of an abandoned one, and replaces it (rule 105).
    pub(crate) fn ask_again(&mut self, read: u64, committed: Index) {
        self.committed[read as usize - 1] = committed;
    }

    /// A server's core answers.
    pub(crate) fn check(&self, server: usize, answer: ReadState) -> Checked {
        let ReadState { read, index } = answer;
        let committed = self.committed[read as usize - 1];
        PROPERTY.require(index.is_none_or(|index| index >= committed), || {
            let server = name(server);
            format!("{server} serves read {read} as of {index:?}, and {committed} was committed when it was asked")
        })
    }
}

/// A leader answered its host's read: `holds` if a majority has confirmed it.
pub(crate) fn check_confirmed(server: usize, read: u64, holds: bool) -> Checked {
    PROPERTY.require(holds, || {
        format!(
            "{} serves read {read}, and no majority has confirmed that it leads",
            name(server)
        )
    })
}

/// A read ends only if the log reaches its index, and only a committed index is sure to be reached.
pub(crate) fn check_reachable(server: usize, answer: ReadState, committed: Index) -> Checked {
    PROPERTY.require(answer.index.is_none_or(|index| index <= committed), || {
        let (server, ReadState { read, index }) = (name(server), answer);
        format!("read {read} on {server} may never end: it waits for {index:?}, and only {committed} is committed")
    })
}

/// In an idle, healthy cluster no read waits for a leader's confirmation or for an entry.
pub(crate) fn check_ended(server: usize, waiting: Option<u64>) -> Checked {
    PROPERTY.require(waiting.is_none(), || {
        format!("read {waiting:?} on {} still waits in an idle cluster", name(server))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_sees_what_was_committed_before_it() {
        let mut reads = Reads::default();
        let read = reads.ask(7);
        let answer = |index| ReadState { read, index };
        assert!(reads.check(0, answer(None)).is_ok() && reads.check(0, answer(Some(7))).is_ok());
        assert!(reads.check(0, answer(Some(6))).is_err());
    }
}
