use pontoon_core::{AppendEntries, Bytes};
use rand::SeedableRng;
use rand::rngs::SmallRng;

use super::*;
use crate::testing::{allocated, entry, envelope};

/// What a decoder may allocate for an input that lies: serde sets at most a
/// megabyte aside for a sequence on the word of its length.
fn bound(len: usize) -> usize {
    (1 << 20) + 4096 + 64 * len
}

fn encoded(envelope: &Envelope) -> Vec<u8> {
    let mut bytes = Vec::new();
    let len = encode_message(envelope, &mut bytes).unwrap();
    assert_eq!(len, bytes.len());
    bytes
}

fn append(entries: Vec<Entry>) -> Envelope {
    Envelope {
        from: 1,
        to: 2,
        message: Message::AppendEntries(AppendEntries {
            term: 3,
            seq: 4,
            prev_log_index: 5,
            prev_log_term: 2,
            entries,
            leader_commit: 5,
        }),
        label: Label::Absent,
    }
}

fn command(len: usize) -> Entry {
    Entry {
        term: 3,
        payload: Payload::Command(Bytes::from(vec![7; len])),
    }
}

/// Random messages, each with its seed's position for the failure message.
fn samples(count: usize) -> impl Iterator<Item = (usize, Envelope)> {
    let mut rng = SmallRng::seed_from_u64(0xc0dec);
    (0..count).map(move |at| (at, envelope(&mut rng)))
}

#[test]
fn messages_survive() {
    for (at, envelope) in samples(3000) {
        assert_eq!(decode_message(&encoded(&envelope)).unwrap(), envelope, "sample {at}");
    }
}

/// A labelled heartbeat, from a cluster with a final ID and a roster of one server.
const LABELLED: &[u8] = include_bytes!("labelled.message");

#[test]
fn the_labelled_format_stays_readable() {
    let envelope = decode_message(LABELLED).unwrap();
    assert_eq!(
        (envelope.from, envelope.to, &envelope.message),
        (1, 2, &append(Vec::new()).message)
    );
    assert!(matches!(envelope.label, Label::Present(_)));
    // Today's encoding adds the commit index, as one record.
    assert_eq!(encoded(&envelope).len(), LABELLED.len() + 25);
    assert_eq!(decode_message(&encoded(&envelope)).unwrap(), envelope);
    for len in 0..LABELLED.len() {
        assert!(
            matches!(decode_message(&LABELLED[..len]), Err(Failure::Decode(_))),
            "{len} bytes"
        );
    }
}

/// A server without an identity checks the version byte and gives the rest to bincode.
#[test]
fn a_withheld_label_is_invisible_to_version_2() {
    let ids = [0, 250, 251, 0xffff, 0x1_0000, 0xffff_ffff, 1 << 32, u64::MAX];
    for (at, mut envelope) in samples(1000).filter(|(_, envelope)| envelope.message.is_request()) {
        (envelope.from, envelope.to) = (ids[at % 8], ids[at / 8 % 8]);
        for label in [Label::Absent, Label::Withheld] {
            envelope.label = label;
            let (bytes, plain) = (
                encoded(&envelope),
                (envelope.from, envelope.to, envelope.message.clone()),
            );
            assert_eq!(bytes[0], MESSAGE_VERSION);
            assert_eq!(read(&bytes[1..], "it").unwrap(), (plain, bytes.len() - 1));
            assert_eq!(decode_message(&bytes).unwrap(), envelope);
        }
    }
}

#[test]
fn entries_survive_and_say_how_long_they_are() {
    let mut rng = SmallRng::seed_from_u64(1);
    for at in 0..3000 {
        let entry = entry(&mut rng);
        let mut bytes = Vec::new();
        let len = encode_entry(&entry, &mut bytes).unwrap();
        bytes.extend_from_slice(b"the next");
        assert_eq!(decode_entry(&bytes).unwrap(), (entry, len), "sample {at}");
    }
}

#[test]
fn a_small_entry_costs_three_bytes() {
    for len in [0, 1, 30, 250] {
        let mut bytes = Vec::new();
        assert_eq!(encode_entry(&command(len), &mut bytes).unwrap(), len + 3);
    }
}

#[test]
fn damaged_messages_are_refused() {
    let refused = |bytes: &[u8]| assert!(matches!(decode_message(bytes), Err(Failure::Decode(_))), "{bytes:?}");
    for (at, envelope) in samples(300) {
        let mut bytes = encoded(&envelope);
        (0..bytes.len()).for_each(|len| refused(&bytes[..len]));
        refused(&[&bytes[..], &[0]].concat());
        // A flipped bit may make another message, but costs no memory.
        for bit in 0..8 * bytes.len() {
            bytes[bit / 8] ^= 1 << (bit % 8);
            let (cost, _) = allocated(|| decode_message(&bytes).is_ok());
            assert!(
                cost <= bound(bytes.len()),
                "sample {at}, bit {bit}: {cost} bytes allocated"
            );
            bytes[bit / 8] ^= 1 << (bit % 8);
        }
        for version in (0..=u8::MAX).filter(|&version| version != MESSAGE_VERSION && version != LABELLED_VERSION) {
            bytes[0] = version;
            let result = decode_message(&bytes);
            assert!(
                matches!(result, Err(Failure::Version { found, .. }) if found == version),
                "{result:?}"
            );
        }
    }
}

#[test]
fn random_bytes_cost_an_error_at_most() {
    let mut rng = SmallRng::seed_from_u64(2);
    for at in 0..20_000 {
        let mut bytes = crate::testing::bytes(&mut rng, 60).to_vec();
        if let Some(version) = bytes.first_mut() {
            *version = MESSAGE_VERSION;
        }
        let (cost, _) = allocated(|| decode_message(&bytes).is_ok());
        assert!(cost <= bound(bytes.len()), "sample {at}: {cost} bytes allocated");
    }
}

/// A length as bincode writes it.
fn varint(number: u64) -> Vec<u8> {
    [&[253], &number.to_le_bytes()[..]].concat()
}

#[test]
fn hostile_lengths_allocate_next_to_nothing() {
    let empty = encoded(&append(vec![]));
    // The frame of an AppendEntries up to the number of entries: a byte each.
    let frame = &empty[..empty.len() - 2];
    for claimed in [1 << 16, 1 << 24, 1 << 33, 1 << 63, u64::MAX] {
        let entries = [frame, &varint(claimed), &[3, 1, 3, 1]].concat();
        // One command that claims to be that long.
        let bytes = [frame, &[1, 3, 0], &varint(claimed), b"short"].concat();
        for message in [entries, bytes] {
            let (cost, result) = allocated(|| decode_message(&message));
            assert!(matches!(result, Err(Failure::Decode(_))), "{claimed}: {result:?}");
            assert!(cost <= bound(message.len()), "{claimed}: {cost} bytes allocated");
        }
        let record = [&[3, 0][..], &varint(claimed), b"short"].concat();
        let (cost, result) = allocated(|| decode_entry(&record));
        assert!(matches!(result, Err(Failure::Decode(_))), "{claimed}: {result:?}");
        assert!(cost <= 4096, "{claimed}: {cost} bytes allocated");
    }
}

#[test]
fn what_is_within_the_limits_of_a_configuration_arrives() {
    // One entry of the greatest length, and as many of the smallest as the
    // greatest max_append_bytes lets through.
    let noop = Entry {
        term: u64::MAX,
        payload: Payload::Noop,
    };
    let most = PONTOON_COMMAND_BYTES_MAX / noop.payload.cost();
    for entries in [vec![command(PONTOON_COMMAND_BYTES_MAX)], vec![noop; most]] {
        let envelope = append(entries);
        assert!(decode_message(&encoded(&envelope)).unwrap() == envelope);
    }
}

#[test]
fn what_exceeds_the_limits_is_refused_on_either_side() {
    let too_large =
        |result: Result<(), Failure>| assert!(matches!(result, Err(Failure::TooLarge { .. })), "{result:?}");

    let long = command(PONTOON_COMMAND_BYTES_MAX + 1);
    too_large(decode_message(&encoded(&append(vec![long.clone()]))).map(drop));
    let mut record = Vec::new();
    encode_entry(&long, &mut record).unwrap();
    too_large(decode_entry(&record).map(drop));

    let mut bytes = b"kept".to_vec();
    too_large(encode_message(&append(vec![command(LIMIT)]), &mut bytes).map(drop));
    assert_eq!(bytes, b"kept", "the refused message was taken out again");
    too_large(decode_message(&vec![MESSAGE_VERSION; LIMIT + 1]).map(drop));
}

/// A program that serializes the envelope itself may have a peer that sends it without the label. Each side must
/// fail inside the envelope: on a stream, it would otherwise read the rest as the next request.
#[test]
fn an_envelope_with_a_label_and_one_without_do_not_decode_as_each_other() {
    use bincode::serde::{decode_from_slice, encode_to_vec};
    let format = bincode::config::standard();
    for (_, envelope) in samples(200) {
        let labelled = encode_to_vec(&envelope, format).unwrap();
        let mut unlabelled = encode_to_vec((envelope.from, envelope.to, &envelope.message), format).unwrap();
        unlabelled.extend([0; 8]);
        assert!(decode_from_slice::<(u64, u64, Message), _>(&labelled, format).is_err());
        assert!(decode_from_slice::<Envelope, _>(&unlabelled, format).is_err());
        assert_eq!(
            decode_from_slice(&labelled, format).unwrap(),
            (envelope, labelled.len())
        );
    }
}
