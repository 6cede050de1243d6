//! The safety rules. The numbers are those of `rust/core/RULES.md`.

/// A rule that a check can switch off. An *even step* is a change that adds or removes one voter
/// without a joint configuration, and leaves an even number of voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// Rule 11: a server votes only for a candidate whose log is at least as up to date as its own.
    UpToDateLog,
    /// Rules 20 and 40: a candidate has applied every change in its log, except possibly the last.
    OneChangeAtATime,
    /// Rule 22: a leader counts only the copies of entries of its own term.
    OwnTermCommit,
    /// Rule 41: a joint configuration needs a majority of the old voters and one of the new voters.
    BothMajorities,
    /// Rule 66: a new disk does not count toward a majority until a leader admits it.
    NewDiskIsUntrusted,
    /// Rule 66: all voters together are a quorum only if at least half of them are trusted.
    HalfIsTrusted,
    /// Rule 66: that unanimous quorum includes the voters after a change that is still unapplied.
    UnanimityIncludesNextVoters,
    /// Rule 67: a leader admits a disk only when an entry from after the wipe, the barrier, is committed.
    BarrierIsCommitted,
    /// Rule 95: an entry that follows a change needs a quorum of the new voters too, unless they are joint.
    NewVotersCommit,
    /// Rule 96: there is no unanimous quorum if half of the voters lost their disks before they had
    /// confirmed the last even step.
    LostHalfHasConfirmed,
    /// Rule 96: a vote does not count for a candidate that has not applied a change whose commit the
    /// voter has stored.
    VoteReportsCommit,
    /// Rule 96: after an even step, a disk is admitted only by a barrier from after the step was applied.
    BarrierFollowsStep,
    /// Rule 97: a reply from an untrusted disk does not start to count when another leader admits it.
    OwnAdmissionOnly,
    /// Rule 98: the unanimous quorum commits nothing past a change that takes the leader's vote away.
    UnanimityNeedsVotingLeader,
    /// Rule 99: a candidate ignores an untrusted disk that appeared after its election began.
    NewDiskPrecedesElection,
    /// Rule 99: a server does not repeat its vote for a candidate whose disk is untrusted.
    NoSecondVoteForNewDisk,
}

impl Rule {
    /// Every rule.
    pub const ALL: [Rule; 16] = [
        Rule::UpToDateLog,
        Rule::OneChangeAtATime,
        Rule::OwnTermCommit,
        Rule::BothMajorities,
        Rule::NewDiskIsUntrusted,
        Rule::HalfIsTrusted,
        Rule::UnanimityIncludesNextVoters,
        Rule::BarrierIsCommitted,
        Rule::NewVotersCommit,
        Rule::LostHalfHasConfirmed,
        Rule::VoteReportsCommit,
        Rule::BarrierFollowsStep,
        Rule::OwnAdmissionOnly,
        Rule::UnanimityNeedsVotingLeader,
        Rule::NewDiskPrecedesElection,
        Rule::NoSecondVoteForNewDisk,
    ];
}
