//! Builds labrun, a Go program with Pontoon's library in it, for `src/main.rs` to embed.
//!
//! `LABRUN_PROGRAM` names a file to embed instead, so that linting does not need that build.

use std::hash::{DefaultHasher, Hasher};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

fn main() {
    // The inputs are most of the repository. Naming a missing file makes cargo always rerun this.
    println!("cargo::rerun-if-changed=always");
    if let Err(message) = embed() {
        for line in message.lines() {
            println!("cargo::error={line}");
        }
    }
}

fn embed() -> Result<(), String> {
    let program = match env::var_os("LABRUN_PROGRAM") {
        Some(program) => PathBuf::from(program),
        None => build()?,
    };
    let bytes = fs::read(&program).map_err(|error| format!("cannot read {}: {error}", program.display()))?;
    let mut hash = DefaultHasher::new();
    hash.write(&bytes);
    println!("cargo::rustc-env=LABRUN_PROGRAM={}", program.display());
    println!("cargo::rustc-env=LABRUN_HASH={:016x}", hash.finish());
    Ok(())
}

fn build() -> Result<PathBuf, String> {
    if !cfg!(any(target_os = "linux", target_os = "macos")) {
        return Err("labrun runs on Linux and macOS. On Windows, use WSL.".into());
    }
    if env::var("TARGET") != env::var("HOST") {
        return Err("cargo install cannot cross-compile labrun: use make dist in a Pontoon checkout.".into());
    }
    let out = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo did not set OUT_DIR")?);
    run("rust/ffi/tools.sh", &[])?;
    announce("building the Rust library (step 1 of 2), which takes about a minute");
    run("rust/ffi/library.sh", &[&out])?;
    announce("building the Go program (step 2 of 2), which takes one or two minutes");
    run("labtests/runner/build.sh", &[&out])?;
    Ok(out.join("labrun"))
}

/// Writes a line to the terminal, if there is one. Cargo hides all other output of a build script.
fn announce(step: &str) {
    let is_dumb = env::var("TERM").is_ok_and(|term| term == "dumb");
    let erase_progress_bar = if is_dumb { "" } else { "\r\x1b[K" };
    if let Ok(mut terminal) = fs::File::options().write(true).open("/dev/tty") {
        let _ = writeln!(terminal, "{erase_progress_bar}labrun: {step}");
    }
}

/// Runs a script of the repository. A build script starts in its crate's directory.
fn run(script: &str, args: &[&Path]) -> Result<(), String> {
    let output = Command::new("bash")
        .arg(Path::new("../..").join(script))
        .args(args)
        .output()
        .map_err(|error| format!("cannot run bash: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    Err(format!("{errors}{script} failed ({})", output.status))
}
