//! Finds out which server replies at an address, before the address is used.

use super::labels::Verdict;
use super::{Conflict, Label};
use crate::NodeId;
use crate::message::{Ballot, Envelope, Message, RequestVote};
use crate::raft::state::Raft;

/// Which server replied to a [`probe`](Raft::probe).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Probed {
    /// The expected server, and it would count in a quorum.
    Known,
    /// The expected ID on a storage that counts only after a leader has admitted it.
    NewStorage,
    /// A server that this cluster cannot use. The text says why.
    Rejected(String),
}

impl Raft {
    /// A request for server `to` that changes nothing there, and that every version of the service
    /// profile replies to. `to` may be this server. Pass the reply to
    /// [`check_probe`](Raft::check_probe), not to `receive`.
    pub fn probe(&self, to: NodeId) -> (Envelope, Label) {
        let message = Message::RequestVote(RequestVote {
            term: 1,
            last_log_index: 0,
            last_log_term: 0,
            ballot: Ballot::PreVote,
            known_index: 0,
            known_term: 0,
        });
        let from = self.config.id ^ NodeId::from(to == self.config.id); // a server rejects its own requests
        (Envelope { from, to, message }, Label::Withheld)
    }

    /// Checks the reply to a [`probe`](Raft::probe) of server `to`.
    pub fn check_probe(&self, to: NodeId, Envelope { from, message, .. }: &Envelope, label: &Label) -> Probed {
        if message.is_request() {
            return Probed::Rejected(format!("server {from} returned a request instead of a reply"));
        }
        if *from != to {
            return Probed::Rejected(format!("server {from} replied instead of server {to}"));
        }
        let (own_term, term) = (self.hard_state.term, message.term());
        match (self.screen(to, message, label), label, &self.identity) {
            (Verdict::Foreign(other), _, Some(state)) => {
                let (own, other, is_reply) = ((self.config.id, state.own), (to, other), true);
                Probed::Rejected(Conflict { own, other, is_reply }.to_string())
            }
            (_, Label::Present(sender), Some(state)) if state.is_trusted(to, Some(sender.identity)) => Probed::Known,
            (_, Label::Present(_), Some(_)) => Probed::NewStorage,
            (Verdict::Accept, ..) if term <= own_term => Probed::Known,
            (Verdict::Accept, ..) => Probed::Rejected(format!(
                "server {to} has no identity and is in term {term}, after this server's term {own_term}"
            )),
            _ => Probed::Rejected(format!(
                "server {to} runs a version without identities, and this cluster has an ID: upgrade it"
            )),
        }
    }
}
