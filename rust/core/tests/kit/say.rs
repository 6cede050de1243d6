//! Messages, written as one would say them: `append(2).prev(3, 1).entries("2:x 2:y")`.

use pontoon_core::*;

/// A message and who says it.
#[derive(Clone, Debug)]
pub struct Said<M> {
    pub from: NodeId,
    pub message: M,
}

impl<M> Said<M> {
    pub fn by(mut self, from: NodeId) -> Self {
        self.from = from;
        self
    }
}

/// Server 2 says it, unless told otherwise.
fn said<M>(message: M) -> Said<M> {
    Said { from: 2, message }
}

/// Whatever can be wrapped into a [`Message`].
pub trait IntoMessage {
    fn into_message(self) -> Message;
}

macro_rules! into_message {
    ($($name:ident)*) => {
        $(impl IntoMessage for $name {
            fn into_message(self) -> Message {
                Message::$name(self)
            }
        })*
    };
}

into_message!(RequestVote RequestVoteReply AppendEntries AppendEntriesReply InstallSnapshot InstallSnapshotReply);
into_message!(TimeoutNow TimeoutNowReply ReadIndex ReadIndexReply);

/// Reads a membership change: `+4` makes server 4 a voter, `~4` a learner, and `!4` removes
/// it, several of them in one step as `+4!1`; `!` alone ends a joint configuration.
pub fn read_change(text: &str) -> Change {
    let starts: Vec<usize> = text.match_indices(['+', '~', '!']).map(|(at, _)| at).collect();
    let ends = starts.iter().skip(1).copied().chain([text.len()]);
    let step = |(from, to): (&usize, usize)| {
        let standing = match &text[*from..=*from] {
            "+" => Standing::Voter,
            "~" => Standing::Learner,
            _ => Standing::Removed,
        };
        Some((text[from + 1..to].parse().ok()?, standing))
    };
    Change::new(starts.iter().zip(ends).filter_map(step).collect())
}

/// Writes a membership change the way [`read_change`] reads it.
pub fn change(change: &Change) -> String {
    let step = |(id, standing): &(NodeId, Standing)| match standing {
        Standing::Voter => format!("+{id}"),
        Standing::Learner => format!("~{id}"),
        Standing::Removed => format!("!{id}"),
    };
    match change.is_end() {
        true => "!".to_string(),
        false => change.steps.iter().map(step).collect(),
    }
}

/// Reads entries written `term:command`, with `-` for a no-op: `"1:a 2:-"`.
pub fn entries(text: &str) -> Vec<Entry> {
    let entry = |word: &str| {
        let (term, command) = word.split_once(':').expect("an entry is written term:command");
        let term = term.parse().expect("a term is a number");
        let payload = match command {
            "-" => Payload::Noop,
            _ if command.starts_with(['+', '~', '!']) => Payload::Change(read_change(command).into()),
            _ => Payload::Command(command.into()),
        };
        Entry { term, payload }
    };
    text.split_whitespace().map(entry).collect()
}

/// Writes entries the way [`entries`] reads them.
pub fn text(entries: &[Entry]) -> String {
    let word = |entry: &Entry| match &entry.payload {
        Payload::Noop => format!("{}:-", entry.term),
        Payload::Change(with) => format!("{}:{}", entry.term, change(with)),
        Payload::Command(bytes) => format!("{}:{}", entry.term, bytes.escape_ascii()),
    };
    entries.iter().map(word).collect::<Vec<_>>().join(" ")
}

/// An AppendEntries of `term`: a heartbeat at the start of the log.
pub fn append(term: Term) -> Said<AppendEntries> {
    said(AppendEntries {
        term,
        seq: 100,
        prev_log_index: 0,
        prev_log_term: 0,
        entries: Vec::new(),
        leader_commit: 0,
    })
}

impl Said<AppendEntries> {
    pub fn seq(mut self, seq: u64) -> Self {
        self.message.seq = seq;
        self
    }

    pub fn prev(mut self, index: Index, term: Term) -> Self {
        (self.message.prev_log_index, self.message.prev_log_term) = (index, term);
        self
    }

    pub fn entries(mut self, text: &str) -> Self {
        self.message.entries = entries(text);
        self
    }

    pub fn commit(mut self, leader_commit: Index) -> Self {
        self.message.leader_commit = leader_commit;
        self
    }
}

/// A RequestVote of `term` with an empty log.
pub fn ask(term: Term) -> Said<RequestVote> {
    said(RequestVote {
        term,
        last_log_index: 0,
        last_log_term: 0,
        ballot: Ballot::Vote,
        known_index: 0,
        known_term: 0,
    })
}

impl Said<RequestVote> {
    /// The candidate's log ends here.
    pub fn log(mut self, last_index: Index, last_term: Term) -> Self {
        (self.message.last_log_index, self.message.last_log_term) = (last_index, last_term);
        self
    }

    /// What the vote is for.
    /// The candidate knows that this entry is committed.
    pub fn knows(mut self, index: Index, term: Term) -> Self {
        (self.message.known_index, self.message.known_term) = (index, term);
        self
    }

    pub fn ballot(mut self, ballot: Ballot) -> Self {
        self.message.ballot = ballot;
        self
    }
}

/// A vote given in `term`.
pub fn granted(term: Term) -> Said<RequestVoteReply> {
    said(RequestVoteReply {
        term,
        request_term: term,
        granted: true,
        ballot: Ballot::Vote,
        known_index: 0,
        known_term: 0,
    })
}

/// A vote refused in `term`.
pub fn refused(term: Term) -> Said<RequestVoteReply> {
    let mut said = granted(term);
    said.message.granted = false;
    said
}

impl Said<RequestVoteReply> {
    /// The voter knows that this entry, after a membership change, is committed.
    pub fn knows(mut self, index: Index, term: Term) -> Self {
        (self.message.known_index, self.message.known_term) = (index, term);
        self
    }

    /// The answer to a PreVote: the voter is in the term before.
    pub fn before(mut self) -> Self {
        self.message.term -= 1;
        self.message.ballot = Ballot::PreVote;
        self
    }

    /// The term of the request, where it is not the voter's.
    pub fn answering(mut self, term: Term) -> Self {
        self.message.request_term = term;
        self
    }
}

/// The follower's log matches up to `match_index`.
pub fn matched(term: Term, seq: u64, match_index: Index) -> Said<AppendEntriesReply> {
    answered(term, seq, Appended::Success { match_index })
}

/// The follower has nothing that agrees above `hint_index`.
pub fn conflict(term: Term, seq: u64, hint_index: Index, hint_term: Term) -> Said<AppendEntriesReply> {
    answered(term, seq, Appended::Conflict { hint_index, hint_term })
}

/// The follower is in `term` already.
pub fn stale(term: Term, seq: u64) -> Said<AppendEntriesReply> {
    answered(term, seq, Appended::StaleTerm)
}

fn answered(term: Term, seq: u64, outcome: Appended) -> Said<AppendEntriesReply> {
    said(AppendEntriesReply {
        term,
        request_term: term,
        seq,
        outcome,
    })
}

impl Said<AppendEntriesReply> {
    /// The term of the request, where it is not the follower's.
    pub fn answering(mut self, term: Term) -> Self {
        self.message.request_term = term;
        self
    }
}

/// The leader of `term` asks this server to take over.
pub fn take_over(term: Term) -> Said<TimeoutNow> {
    said(TimeoutNow { term })
}

/// A follower asks for a read.
pub fn ask_read(term: Term, read: u64) -> Said<ReadIndex> {
    said(ReadIndex { term, read })
}

/// The leader answers a read.
pub fn answer_read(term: Term, read: u64, index: Option<Index>) -> Said<ReadIndexReply> {
    said(ReadIndexReply { term, read, index })
}

/// The only piece of a snapshot up to `index`, whose entry is of term `at`.
pub fn install(term: Term, index: Index, at: Term, data: &str) -> Said<InstallSnapshot> {
    said(InstallSnapshot {
        term,
        seq: 200,
        last_included_index: index,
        last_included_term: at,
        members: None,
        offset: 0,
        data: data.into(),
        done: true,
    })
}

impl Said<InstallSnapshot> {
    pub fn members(mut self, members: Membership) -> Self {
        self.message.members = Some(members.into());
        self
    }

    /// This piece begins here and is not the last.
    pub fn piece(mut self, offset: u64) -> Self {
        (self.message.offset, self.message.done) = (offset, false);
        self
    }

    /// This piece begins here and is the last.
    pub fn last_piece(mut self, offset: u64) -> Self {
        (self.message.offset, self.message.done) = (offset, true);
        self
    }
}

/// The follower holds `next_offset` bytes of the snapshot up to `index`.
pub fn holds(term: Term, seq: u64, index: Index, next_offset: u64) -> Said<InstallSnapshotReply> {
    said(InstallSnapshotReply {
        term,
        request_term: term,
        seq,
        last_included_index: index,
        next_offset,
        installed: None,
    })
}

impl Said<InstallSnapshotReply> {
    /// The term of the request, where it is not the follower's.
    pub fn answering(mut self, term: Term) -> Self {
        self.message.request_term = term;
        self
    }
}

/// The follower agrees with the leader up to `index`.
pub fn installed(term: Term, seq: u64, index: Index) -> Said<InstallSnapshotReply> {
    let mut said = holds(term, seq, index, 0);
    said.message.installed = Some(index);
    said
}
