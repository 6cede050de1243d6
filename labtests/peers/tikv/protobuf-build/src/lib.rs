//! The calls that raft-proto's build script makes, on a parser in Rust instead of protoc.

use std::path::{Path, PathBuf};
use std::{env, fs};

#[derive(Default)]
pub struct Builder {
    dir: PathBuf,
}

impl Builder {
    pub fn new() -> Self {
        Self::default()
    }

    pub fn search_dir_for_protos(&mut self, dir: &str) -> &mut Self {
        self.dir = dir.into();
        self
    }

    /// The parser has the imported files built in.
    pub fn includes(&mut self, _: &[String]) -> &mut Self {
        self
    }

    pub fn include_google_protos(&mut self) -> &mut Self {
        self
    }

    pub fn generate(&self) {
        let out = Path::new(&env::var_os("OUT_DIR").expect("cargo sets OUT_DIR")).join("protos");
        fs::create_dir_all(&out).expect("OUT_DIR is writable");
        protobuf_codegen_pure::Codegen::new()
            .out_dir(&out)
            .include(&self.dir)
            .input(self.dir.join("eraftpb.proto"))
            .run()
            .expect("eraftpb.proto is valid");
        fs::write(out.join("mod.rs"), "pub mod eraftpb;\n").expect("OUT_DIR is writable");
    }
}
