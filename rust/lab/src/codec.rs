//! The encodings of messages and state.

use std::any::type_name;
use std::io;

use bincode::config::{Config, standard};
use serde::Serialize;
use serde::de::DeserializeOwned;

const UNSUPPORTED: &str = "bincode does not support serde's flatten, tag, untagged and skip_serializing_if";

fn config() -> impl Config {
    standard().with_limit::<{ 1 << 30 }>()
}

#[track_caller]
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    match bincode::serde::encode_to_vec(value, config()) {
        Ok(bytes) => bytes,
        Err(error) => panic!("cannot encode {}: {error}; {UNSUPPORTED}", type_name::<T>()),
    }
}

pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    match bincode::serde::decode_from_slice(bytes, config()) {
        Ok((value, _)) => value,
        Err(error) => panic!("cannot decode {}: {error}; {UNSUPPORTED}", type_name::<T>()),
    }
}

/// Converts an encoded message to JSON, if JSON can represent it.
pub fn describe<T: Serialize + DeserializeOwned>(bytes: &[u8]) -> Option<Vec<u8>> {
    let mut json = serde_json::Serializer::with_formatter(Vec::new(), LengthsOnly);
    decode::<T>(bytes).serialize(&mut json).ok()?;
    Some(json.into_inner())
}

/// Writes the length of a command or a snapshot instead of its bytes.
struct LengthsOnly;

impl serde_json::ser::Formatter for LengthsOnly {
    fn write_byte_array<W: ?Sized + io::Write>(&mut self, writer: &mut W, value: &[u8]) -> io::Result<()> {
        write!(writer, "\"({})\"", value.len())
    }
}
