//! Credentials as bytes, for messages and for storage. Integers are little-endian.
//!
//! | bytes | field |
//! |---|---|
//! | 1 | flags |
//! | 8 each | storage ID, origin, cluster ID, digest of the roster |
//! | 4 | number of records, only if there is a roster |
//! | 25 each | server ID, generation, storage ID, kind of record |

use super::{Cluster, Credentials, Identity, Record, Roster};
use crate::digest;

const BLANK: u8 = 1;
const HAS_CLUSTER: u8 = 2;
const FINAL: u8 = 4;
const UPGRADED: u8 = 8;
const HAS_ROSTER: u8 = 16;

impl Credentials {
    /// Appends the encoded credentials.
    pub fn encode(&self, to: &mut Vec<u8>) {
        let Identity {
            storage,
            origin,
            cluster,
            is_blank,
        } = self.identity;
        let flags = [
            (BLANK, is_blank),
            (HAS_CLUSTER, cluster.is_some()),
            (FINAL, self.identity.is_final()),
            (UPGRADED, cluster.is_some_and(|cluster| cluster.is_upgraded)),
            (HAS_ROSTER, self.roster.is_some()),
        ];
        to.push(flags.iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag).sum());
        for number in [storage, origin, self.identity.cluster_id().unwrap_or(0), self.digest] {
            to.extend_from_slice(&number.to_le_bytes());
        }
        if let Some(roster) = &self.roster {
            roster.encode(to);
        }
    }

    /// Reads credentials from the front of `bytes` and returns them with the rest; `None` if
    /// the bytes are invalid.
    pub fn decode(mut bytes: &[u8]) -> Option<(Credentials, &[u8])> {
        let from = &mut bytes;
        let [flags] = take(from).filter(|[flags]| *flags < 2 * HAS_ROSTER)?;
        let (storage, origin, id, digest) = (number(from)?, number(from)?, number(from)?, number(from)?);
        let cluster = Cluster {
            id,
            is_final: flags & FINAL != 0,
            is_upgraded: flags & UPGRADED != 0,
        };
        let identity = Identity {
            storage,
            origin,
            cluster: (flags & HAS_CLUSTER != 0).then_some(cluster),
            is_blank: flags & BLANK != 0,
        };
        let roster = match flags & HAS_ROSTER {
            0 => None,
            _ => Some(Roster::decode(from)?),
        };
        let credentials = Credentials {
            identity,
            digest,
            roster,
        };
        Some((credentials, bytes))
    }
}

impl Roster {
    pub(crate) fn digest(&self) -> u64 {
        let mut bytes = Vec::new();
        self.encode(&mut bytes);
        digest(0, &bytes)
    }

    fn encode(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(&(self.0.len() as u32).to_le_bytes());
        for (server, (generation, record)) in &self.0 {
            let (storage, kind) = match record {
                Record::Unlabelled => (0, 0),
                Record::Storage(storage) => (*storage, 1),
                Record::Revoked => (0, 2),
            };
            for number in [*server, *generation, storage] {
                to.extend_from_slice(&number.to_le_bytes());
            }
            to.push(kind);
        }
    }

    fn decode(from: &mut &[u8]) -> Option<Roster> {
        let mut roster = Roster::default();
        for _ in 0..u32::from_le_bytes(take(from)?) {
            let (server, generation, storage) = (number(from)?, number(from)?, number(from)?);
            let record = match take(from)? {
                [0] => Record::Unlabelled,
                [1] => Record::Storage(storage),
                [2] => Record::Revoked,
                _ => return None,
            };
            roster.add(server, generation, record);
        }
        Some(roster)
    }
}

pub(super) fn take<const N: usize>(from: &mut &[u8]) -> Option<[u8; N]> {
    let (taken, rest) = from.split_first_chunk()?;
    *from = rest;
    Some(*taken)
}

pub(super) fn number(from: &mut &[u8]) -> Option<u64> {
    take(from).map(u64::from_le_bytes)
}
