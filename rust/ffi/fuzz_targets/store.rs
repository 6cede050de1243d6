//! The store's manifest and segments. The files are written here as `pontoon_store` documents them, so that
//! wrong fields have valid checksums and reach the code behind those.

use pontoon_core::Restored;
use pontoon_store::{Format, Options, Store};

use super::input::Input;
use super::memory_folder::MemoryFolder;

const STORE_ID: u64 = 7;
const GROUPS: usize = 2;
const RECORD_HEADER_BYTES: usize = 40;
const PART_HEADER_BYTES: usize = 88;

/// Opens arbitrary files. A store without a wrong field must open, and have the same content the next time.
pub fn store(data: &[u8]) {
    let mut input = Input::new(data);
    let format = if input.one_in(4) { Format::V1 } else { Format::V2 };
    let mut writer = Writer {
        input,
        format,
        segment: 0,
        record: 1,
        next_index: [1; GROUPS],
        is_intact: true,
    };
    let folder = writer.folder();
    let (first, second) = (load(&folder), load(&folder));
    if writer.is_intact {
        assert!(first.is_some());
        assert_eq!(first, second);
    }
}

fn load(folder: &MemoryFolder) -> Option<Vec<Option<Restored>>> {
    let store = Store::open_in(folder.clone(), Options { segment_bytes: 4096 }).ok()?;
    let load = |group| store.load_outline(group).and_then(|_| store.load(group)).ok();
    Some((0..GROUPS as u64).map(load).collect())
}

fn encode(words: &[u64]) -> Vec<u8> {
    words.iter().flat_map(|word| word.to_le_bytes()).collect()
}

struct Writer<'a> {
    input: Input<'a>,
    format: Format,
    /// The number of the current segment's first record.
    segment: u64,
    record: u64,
    next_index: [u64; GROUPS],
    is_intact: bool,
}

impl Writer<'_> {
    /// Usually returns the right value of a field.
    fn field(&mut self, right: u64) -> u64 {
        if self.input.byte() < 240 {
            return right;
        }
        self.is_intact = false;
        self.input.number()
    }

    fn two_fields(&mut self, low: usize, high: usize) -> u64 {
        self.field(low as u64) & u64::from(u32::MAX) | self.field(high as u64) << 32
    }

    fn corrupt(&mut self, mut bytes: Vec<u8>) -> Vec<u8> {
        if self.input.byte() >= 224 {
            self.is_intact = false;
            self.input.tamper(&mut bytes);
        }
        bytes
    }

    fn chain(&self, sum: u64, word: u64) -> u64 {
        self.format.checksum(sum, &word.to_le_bytes())
    }

    fn checksum(&self, offset: usize, bytes: &[u8]) -> u64 {
        let seed = self.chain(self.chain(STORE_ID, self.segment), offset as u64);
        self.format.checksum(seed, bytes)
    }

    fn folder(&mut self) -> MemoryFolder {
        let (folder, mut segments) = (MemoryFolder::default(), vec![]);
        for file in 0..1 + self.input.below(3) as u64 {
            self.segment = self.field(self.record);
            self.record = self.segment;
            let mut log = vec![];
            for _ in 0..1 + self.input.below(3) {
                self.append_record(&mut log);
            }
            log.resize(4096, 0);
            segments.extend([self.segment, self.field(file), self.field(4096)]);
            folder.insert(&format!("log-{file}"), self.corrupt(log));
        }
        let magic = u64::from_le_bytes(*b"PNTNSTOR");
        let (version, durable) = (self.field(self.format as u64), self.field(self.record.wrapping_sub(1)));
        let mut manifest = encode(&[magic, version, STORE_ID, durable, self.field(segments.len() as u64 / 3)]);
        manifest.extend(encode(&segments));
        if self.format != Format::V1 {
            manifest.extend(self.format.checksum(0, &manifest).to_le_bytes());
        }
        manifest.extend(Format::V1.checksum(0, &manifest).to_le_bytes());
        folder.insert("manifest", self.corrupt(manifest));
        folder
    }

    fn append_record(&mut self, log: &mut Vec<u8>) {
        let (start, parts, mut sum) = (log.len(), 1 + self.input.below(2), 0);
        log.resize(start + RECORD_HEADER_BYTES, 0);
        for _ in 0..parts {
            let part = self.part();
            let checksum = self.checksum(log.len(), &part);
            sum = self.chain(sum, checksum);
            log.extend(checksum.to_le_bytes());
            log.extend(part);
        }
        let magic = u64::from_le_bytes(*b"PNTNREC0") + ((self.format as u64) << 56);
        let lengths = self.two_fields(log.len() - start, parts);
        let mut header = encode(&[magic, self.field(self.record), lengths, sum]);
        header.extend(self.checksum(start, &header).to_le_bytes());
        log[start..][..RECORD_HEADER_BYTES].copy_from_slice(&header);
        self.record = self.record.wrapping_add(1);
    }

    /// Returns a part without its checksum.
    fn part(&mut self) -> Vec<u8> {
        let group = self.input.below(GROUPS);
        let from = self.field(self.next_index[group]);
        let has_snapshot = self.input.below(4) == 3;
        let snapshot = if has_snapshot { from.wrapping_sub(1) } else { 0 };
        let (members, data) = (self.input.bytes(8), self.input.bytes(8));
        let (mut body, entries) = ([members, data].concat(), self.input.below(4));
        for _ in 0..entries {
            let command = self.input.bytes(8);
            body.extend(encode(&[self.field(1), self.two_fields(command.len(), 0)]));
            body.extend(command);
        }
        body.resize(body.len().next_multiple_of(8), 0);
        self.next_index[group] = from.wrapping_add(entries as u64);
        let header = [
            self.two_fields(PART_HEADER_BYTES + body.len(), 0),
            group as u64,
            self.field(1), // the term
            self.field(0), // the vote
            self.field(0), // the commit index
            self.field(snapshot),
            self.field(1), // its term
            from,
            self.two_fields(entries, members.len()),
            self.field(data.len() as u64),
        ];
        [encode(&header), body].concat()
    }
}
