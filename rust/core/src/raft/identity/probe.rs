//! Finds out which server replies at an address, before the address is used.

use super::labels::Verdict;
use super::{Conflict, Label};
use crate::NodeId;
use crate::message::{Ballot, Envelope, Message, RequestVote};
use crate::raft::state::Raft;

/// The result of [`Raft::check_probe`]: whether the server that replied at an address is the
/// expected one.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Probed {
    /// The expected server replied, and it would count toward a majority.
    Known,
    /// The expected server replied, but its storage is new. It does not count toward a majority
    /// until a leader has brought it up to date.
    NewStorage,
    /// The reply came from a server that this cluster cannot use, such as one with another ID or of
    /// another cluster. The string says why.
    Rejected(String),
}

impl Raft {
    /// Returns a request for finding out whether a network address belongs to server `to`, which may be
    /// this server itself. Send the request to the address, and pass the reply to
    /// [`check_probe`](Raft::check_probe), not to [`receive`](Raft::receive).
    ///
    /// The request changes nothing on its receiver. Any server that is configured with
    /// [`Profile::Service`](crate::Profile::Service) replies to it.
    pub fn probe(&self, to: NodeId) -> Envelope {
        let message = Message::RequestVote(RequestVote {
            term: 1,
            last_log_index: 0,
            last_log_term: 0,
            ballot: Ballot::PreVote,
            known_index: 0,
            known_term: 0,
        });
        let from = self.config.id ^ NodeId::from(to == self.config.id); // a server rejects its own requests
        let label = Label::Withheld;
        Envelope {
            from,
            to,
            message,
            label,
        }
    }

    /// Checks the reply to a [`probe`](Raft::probe) request. The reply must come from server `to`, and
    /// that server must either belong to this cluster or be able to join it.
    pub fn check_probe(
        &self,
        to: NodeId,
        Envelope {
            from, message, label, ..
        }: &Envelope,
    ) -> Probed {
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
                "server {to} runs without an identity, and this cluster has an ID: upgrade it"
            )),
        }
    }
}
