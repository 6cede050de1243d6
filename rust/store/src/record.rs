//! The encoding of records. The crate documentation describes the format.

use pontoon_core::{HardState, Index, Term};

use crate::batch::Kind;
use crate::format::Format;
use crate::rules;

pub(crate) const HEAD_BYTES: usize = 40;
pub(crate) const PART_BYTES: usize = 88;
/// Before the bytes of an entry.
pub(crate) const ENTRY_BYTES: usize = 16;
/// Where records and parts begin.
pub(crate) const ALIGNMENT: usize = 8;
/// How a record of any format begins.
pub(crate) const MAGIC_PREFIX: &[u8] = b"PNTNREC";
/// Longest record.
pub(crate) const RECORD_BYTES_MAX: usize = (1 << 31) - 8;

/// Far above any index, far enough below the largest number.
pub(crate) const INDEX_MAX: Index = 1 << 62;

const HAS_VOTE: u32 = 1;
const RESTATED: u32 = 2;
const DROPPED: u32 = 4;

/// What bytes are written into: a file that is used again is another segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Home {
    /// The store's id.
    pub(crate) store: u64,
    /// The number of the segment's first record.
    pub(crate) segment: u64,
    /// The format of its records.
    pub(crate) format: Format,
}

impl Home {
    /// The first word of a record.
    fn magic(self) -> u64 {
        u64::from_le_bytes(match self.format {
            Format::V1 => *b"PNTNREC1",
            Format::V2 => *b"PNTNREC2",
        })
    }

    /// The checksum of `bytes` at `offset`. It is valid only at that position of this segment.
    fn checksum(self, offset: usize, bytes: &[u8]) -> u64 {
        let seed = self.chain(self.chain(self.store, self.segment), offset as u64);
        self.format.checksum(seed, bytes)
    }

    /// Adds a word to a running checksum.
    fn chain(self, sum: u64, word: u64) -> u64 {
        self.format.checksum(sum, &word.to_le_bytes())
    }
}

/// The beginning of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Head {
    pub(crate) number: u64,
    /// Length of the record.
    pub(crate) bytes: usize,
    parts: u32,
    sum: u64,
}

impl Head {
    /// The head at `offset`, if there is one.
    pub(crate) fn read(log: &[u8], offset: usize, home: Home) -> Option<Head> {
        Head::parse(log.get(offset..)?, offset, home)
    }

    /// The head at the beginning of `bytes`, which are at `offset`, if there is one.
    pub(crate) fn parse(bytes: &[u8], offset: usize, home: Home) -> Option<Head> {
        let bytes = bytes.first_chunk::<HEAD_BYTES>()?;
        let [magic, number, lengths, sum, check] = words(bytes);
        let is_head = magic == home.magic() && rules::is_intact(home.checksum(offset, &bytes[..HEAD_BYTES - 8]), check);
        is_head.then_some(Head {
            number,
            bytes: lengths as u32 as usize,
            parts: (lengths >> 32) as u32,
            sum,
        })
    }

    /// The parts of the record and where they stand, if all of it is whole.
    pub(crate) fn parts(&self, log: &[u8], offset: usize, home: Home) -> Option<Vec<(Part, usize)>> {
        let record = log.get(..offset.checked_add(self.bytes)?)?;
        let (mut parts, mut at, mut sum) = (Vec::new(), offset + HEAD_BYTES, 0);
        while at < record.len() {
            let (part, check) = Part::read(&record[at..], at, home)?;
            parts.push((part, at));
            at += part.bytes as usize;
            sum = home.chain(sum, check);
        }
        (parts.len() == self.parts as usize && rules::is_intact(sum, self.sum)).then_some(parts)
    }
}

/// What a record says of one group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Part {
    /// Its length.
    pub(crate) bytes: u32,
    pub(crate) group: u64,
    pub(crate) hard_state: HardState,
    pub(crate) commit_index: Index,
    /// Index and term of a snapshot.
    pub(crate) snapshot: Option<(Index, Term)>,
    /// 0: the log stays as it is.
    pub(crate) entries_from: Index,
    /// The index of the first entry, in a copy of entries that the snapshot replaces; otherwise 0. It is not
    /// stored, and `entries_from` is 0, so opening the store ignores those entries.
    pub(crate) kept_from: Index,
    pub(crate) entries: u32,
    pub(crate) members_bytes: u32,
    pub(crate) data_bytes: u64,
    /// Nothing has changed: older records say the same.
    pub(crate) is_restated: bool,
    /// The group is no more.
    pub(crate) is_dropped: bool,
}

impl Part {
    /// The part at the beginning of `bytes`, which stand at `offset`, and its checksum.
    pub(crate) fn read(bytes: &[u8], offset: usize, home: Home) -> Option<(Part, u64)> {
        let head = bytes.first_chunk::<PART_BYTES>()?;
        let [
            check,
            lengths,
            group,
            term,
            vote,
            commit_index,
            index,
            snapshot_term,
            from,
            counts,
            data_bytes,
        ] = words(head);
        let (len, flags) = (lengths as u32, (lengths >> 32) as u32);
        let rest = bytes.get(8..len as usize)?;
        let part = Part {
            bytes: len,
            group,
            hard_state: HardState {
                term,
                voted_for: (flags & HAS_VOTE != 0).then_some(vote),
            },
            commit_index,
            snapshot: (index > 0).then_some((index, snapshot_term)),
            entries_from: from,
            kept_from: 0,
            entries: counts as u32,
            members_bytes: (counts >> 32) as u32,
            data_bytes,
            is_restated: flags & RESTATED != 0,
            is_dropped: flags & DROPPED != 0,
        };
        let is_aligned = (len as usize).is_multiple_of(ALIGNMENT);
        let is_part = len as usize >= PART_BYTES && is_aligned && index.max(from) <= 2 * INDEX_MAX;
        (is_part && rules::is_intact(home.checksum(offset, rest), check)).then_some((part, check))
    }

    /// The index of the first entry, or 0 if the part has none that count.
    pub(crate) fn first_index(&self) -> Index {
        self.entries_from.max(self.kept_from)
    }

    /// Writes all fields but the checksum.
    pub(crate) fn write(&self, to: &mut [u8]) {
        let flag = |is_set: bool, flag: u32| if is_set { flag } else { 0 };
        let flags = flag(self.hard_state.voted_for.is_some(), HAS_VOTE)
            | flag(self.is_restated, RESTATED)
            | flag(self.is_dropped, DROPPED);
        let (index, term) = self.snapshot.unwrap_or_default();
        let fields = [
            0,
            u64::from(self.bytes) | u64::from(flags) << 32,
            self.group,
            self.hard_state.term,
            self.hard_state.voted_for.unwrap_or(0),
            self.commit_index,
            index,
            term,
            self.entries_from,
            u64::from(self.entries) | u64::from(self.members_bytes) << 32,
            self.data_bytes,
        ];
        put(to, &fields);
    }

    /// What follows the part's head in `bytes`: the snapshot's membership and data, and the
    /// entries. `None`: the lengths contradict each other.
    pub(crate) fn body<'a>(&self, bytes: &'a [u8]) -> Option<(&'a [u8], &'a [u8], Entries<'a>)> {
        let (members, rest) = bytes.get(PART_BYTES..)?.split_at_checked(self.members_bytes as usize)?;
        let (data, rest) = rest.split_at_checked(usize::try_from(self.data_bytes).ok()?)?;
        Some((
            members,
            data,
            Entries {
                rest,
                left: self.entries,
            },
        ))
    }
}

/// The entries of a part, as they are stored.
pub(crate) struct Entries<'a> {
    rest: &'a [u8],
    left: u32,
}

impl<'a> Iterator for Entries<'a> {
    /// `None`: this is no entry, and there are no more.
    type Item = Option<(Term, Kind, &'a [u8])>;

    fn next(&mut self) -> Option<Self::Item> {
        self.left = self.left.checked_sub(1)?;
        let entry = entry(&mut self.rest);
        if entry.is_none() {
            self.left = 0;
        }
        Some(entry)
    }
}

fn entry<'a>(rest: &mut &'a [u8]) -> Option<(Term, Kind, &'a [u8])> {
    let (head, after) = rest.split_first_chunk::<ENTRY_BYTES>()?;
    let [term, lengths] = words(head);
    let (data, after) = after.split_at_checked(lengths as u32 as usize)?;
    *rest = after;
    Some((term, Kind::from_number((lengths >> 32) as u32)?, data))
}

/// Completes a record that begins with [`HEAD_BYTES`] to be filled, and is to be written at
/// `offset`.
pub(crate) fn seal(record: &mut [u8], number: u64, offset: usize, home: Home) {
    let (mut parts, mut sum, mut at) = (0_u64, 0, HEAD_BYTES);
    while at < record.len() {
        let [_, lengths] = words(record[at..].first_chunk::<16>().expect("parts have a head"));
        let part = &mut record[at..][..lengths as u32 as usize];
        let check = home.checksum(offset + at, &part[8..]);
        put(part, &[check]);
        sum = home.chain(sum, check);
        (parts, at) = (parts + 1, at + part.len());
    }
    let lengths = record.len() as u64 | parts << 32;
    put(record, &[home.magic(), number, lengths, sum]);
    let check = home.checksum(offset, &record[..HEAD_BYTES - 8]);
    put(&mut record[HEAD_BYTES - 8..], &[check]);
}

/// Whether a record with this number, or a later one, begins at or behind `offset`.
pub(crate) fn follows(log: &[u8], offset: usize, number: u64, home: Home) -> bool {
    let magic = home.magic().to_le_bytes();
    let mut offsets = (offset..log.len()).step_by(ALIGNMENT);
    offsets.any(|at| {
        log[at..].starts_with(&magic) && {
            let head = Head::read(log, at, home);
            head.is_some_and(|head| head.number >= number)
        }
    })
}

fn words<const N: usize, const BYTES: usize>(bytes: &[u8; BYTES]) -> [u64; N] {
    const { assert!(BYTES == 8 * N) };
    let (words, _) = bytes.as_chunks::<8>();
    std::array::from_fn(|at| u64::from_le_bytes(words[at]))
}

fn put(to: &mut [u8], fields: &[u64]) {
    for (place, field) in to.as_chunks_mut::<8>().0.iter_mut().zip(fields) {
        *place = field.to_le_bytes();
    }
}
