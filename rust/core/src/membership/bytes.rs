//! Memberships and their changes as byte strings, which hosts store like commands. The C
//! header says what stands in them, so that a host can also read and write them.

use super::{Change, Membership, SERVERS_MAX, Standing, Transition};
use crate::NodeId;
use crate::bytes::Bytes;

/// Of a server in either string: its id, and what it is.
const SERVER_BYTES: usize = 9;

const STANDINGS: [Standing; 3] = [Standing::Removed, Standing::Voter, Standing::Learner];
const TRANSITIONS: [Transition; 3] = [Transition::Auto, Transition::Implicit, Transition::Explicit];

/// The transition byte of an entry that stores a server's identity (`raft/identity/stored.rs`).
/// Versions without identities reject it, and so never mistake that entry for a membership change.
const CARRIER: u8 = 3;

impl Membership {
    /// Encodes the membership as bytes. The first byte is the field
    /// [`auto_leave`](Membership::auto_leave), as 0 or 1. Each server then takes 9 bytes: 8 for its ID
    /// (little-endian), and 1 for its roles as [`seat`](super::seat) flags.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = vec![self.auto_leave.into()];
        for (id, seats) in self.seats() {
            put(&mut bytes, id, seats);
        }
        bytes
    }

    /// Decodes the result of [`to_bytes`](Membership::to_bytes). Returns `None` for invalid bytes.
    pub fn from_bytes(bytes: &[u8]) -> Option<Membership> {
        let (auto_leave, servers) = bytes.split_first()?;
        let (servers, rest) = servers.as_chunks::<SERVER_BYTES>();
        let is_sound = *auto_leave <= 1 && rest.is_empty() && servers.iter().all(|server| server[8] < 32);
        let seats = servers.iter().map(|server| (id(server), server[8]));
        is_sound.then(|| Membership::from_seats(seats, *auto_leave == 1))
    }
}

impl Change {
    /// Encodes the change as bytes, with little-endian integers, in this order:
    /// - [`transition`](Change::transition): 1 byte;
    /// - the number of [`steps`](Change::steps): 4 bytes;
    /// - each step: 8 bytes for the server's ID, and 1 for its new role;
    /// - [`context`](Change::context): all remaining bytes.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = vec![if self.is_carrier() {
            CARRIER
        } else {
            self.transition as u8
        }];
        bytes.extend_from_slice(&(self.steps.len() as u32).to_le_bytes());
        for (id, standing) in &self.steps {
            put(&mut bytes, *id, *standing as u8);
        }
        bytes.extend_from_slice(&self.context);
        bytes
    }

    /// Decodes the result of [`to_bytes`](Change::to_bytes). Returns `None` for invalid bytes.
    pub fn from_bytes(bytes: &[u8]) -> Option<Change> {
        let (transition, steps, context) = split_change(bytes)?;
        let step = |step: &[u8; SERVER_BYTES]| Some((id(step), *STANDINGS.get(usize::from(step[8]))?));
        let steps = steps.as_chunks().0.iter().map(step).collect::<Option<Vec<_>>>()?;
        let change = Change {
            steps,
            transition: match transition {
                CARRIER => Transition::Explicit,
                known => *TRANSITIONS.get(usize::from(known))?,
            },
            context: Bytes::from(context),
        };
        (change.is_carrier() == (transition == CARRIER)).then_some(change)
    }

    /// Borrows the [`context`](Change::context) in the result of [`to_bytes`](Change::to_bytes), so that its
    /// size can be checked before it is copied. Returns `None` if the bytes have no valid list of steps.
    pub fn context_in(bytes: &[u8]) -> Option<&[u8]> {
        split_change(bytes).map(|(_, _, context)| context)
    }
}

/// The transition, the steps and the context of an encoded change.
fn split_change(bytes: &[u8]) -> Option<(u8, &[u8], &[u8])> {
    let (transition, rest) = bytes.split_first()?;
    let (count, rest) = rest.split_first_chunk()?;
    let count = Some(u32::from_le_bytes(*count) as usize).filter(|count| *count <= SERVERS_MAX)?;
    let (steps, context) = rest.split_at_checked(count * SERVER_BYTES)?;
    Some((*transition, steps, context))
}

fn put(bytes: &mut Vec<u8>, id: NodeId, what: u8) {
    bytes.extend_from_slice(&id.to_le_bytes());
    bytes.push(what);
}

fn id(server: &[u8; SERVER_BYTES]) -> NodeId {
    u64::from_le_bytes(*server.first_chunk().expect("eight bytes of nine"))
}
