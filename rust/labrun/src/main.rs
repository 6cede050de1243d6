//! Starts labrun. Cargo installs only Rust programs, so this one contains the Go program, writes
//! it to the user's cache directory on first use, and replaces itself with it.

use std::convert::Infallible;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, Command, ExitCode};
use std::{env, time};

const PROGRAM: &[u8] = include_bytes!(env!("LABRUN_PROGRAM"));

fn main() -> ExitCode {
    let Err(problem) = start();
    eprintln!("labrun: {problem}; set XDG_CACHE_HOME to a directory where labrun can write and run programs");
    ExitCode::from(2) // labrun's code for "nothing ran"
}

fn start() -> Result<Infallible, String> {
    let dir = cache_dir().ok_or("there is no home directory")?;
    let dir = dir.join(concat!("labrun/bin-", env!("LABRUN_HASH")));
    let program = dir.join("labrun");
    if !fs::metadata(&program).is_ok_and(|file| file.len() == PROGRAM.len() as u64) {
        unpack(&dir, &program).map_err(|error| format!("cannot write {}: {error}", program.display()))?;
    }
    // labrun starts the commands that it suggests with the name by which it was called.
    let mut args = env::args_os();
    let name = args.next().unwrap_or_else(|| "labrun".into());
    let error = Command::new(&program).arg0(name).args(args).exec();
    Err(format!("cannot run {}: {error}", program.display()))
}

/// The directory in which the Go program also keeps its files.
fn cache_dir() -> Option<PathBuf> {
    let default = if cfg!(target_os = "macos") {
        "Library/Caches"
    } else {
        ".cache"
    };
    env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .filter(|dir| dir.is_absolute())
        .or_else(|| Some(env::home_dir()?.join(default)))
}

/// Writes the program atomically, because several labruns may start at the same time.
fn unpack(dir: &Path, program: &Path) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    // Containers that share a cache can have equal process IDs.
    let now = time::UNIX_EPOCH.elapsed().unwrap_or_default();
    let partial = dir.join(format!("new-{}-{}", process::id(), now.as_nanos()));
    let result = write_program(&partial).and_then(|()| fs::rename(&partial, program));
    if result.is_err() {
        let _ = fs::remove_file(&partial);
    }
    result
}

fn write_program(path: &Path) -> io::Result<()> {
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o755).open(path)?;
    file.write_all(PROGRAM)?;
    file.sync_all()
}
