//! Reports a panic to the host, with its place in the Raft's source.

use std::backtrace::Backtrace;
use std::io::{self, Write};
use std::panic::{self, AssertUnwindSafe};
use std::path::Path;

use crate::abi::{Callbacks, Slice};

/// Replaces the message on standard error by the callback `fail`.
pub fn report_to(callbacks: &'static Callbacks) {
    panic::set_hook(Box::new(|info| {
        let fail = |text: &str| (callbacks.fail)(Slice::new(text.as_bytes()));
        let payload = info.payload();
        let message = payload.downcast_ref::<String>().map(String::as_str);
        let message = message
            .or(payload.downcast_ref::<&str>().copied())
            .unwrap_or("no message");
        let place = info
            .location()
            .map(|at| format!("{}:{}", at.file(), at.line()))
            .unwrap_or_default();
        fail(&format!("panicked at {place}: {message}"));

        let backtrace = Backtrace::force_capture().to_string();
        let callers: Vec<_> = own_frames(&backtrace)
            .filter(|at| !at.ends_with(&place))
            .take(4)
            .collect();
        if !callers.is_empty() {
            fail(&format!("    called from {}", callers.join(", ")));
        }
    }));
}

/// Returns `file:line` of the frames outside this crate, its dependencies and the standard library.
fn own_frames(backtrace: &str) -> impl Iterator<Item = &str> {
    let this_crate = Path::new(file!()).parent().and_then(Path::to_str).unwrap_or(file!());
    let foreign = [this_crate, "/rustc/", "/rustlib/", "/registry/"];
    backtrace
        .lines()
        .filter_map(|line| line.trim_start().strip_prefix("at "))
        .filter(move |at| at.contains(".rs:") && !foreign.iter().any(|part| at.contains(part)))
        .filter_map(|at| at.rsplit_once(':')) // the column
        .map(|(at, _)| at.rfind("/src/").map_or(at, |start| &at[start + 1..]))
}

/// Runs one call from the host. After a panic the host ignores the result and ends the process.
pub fn boundary<T: Default>(call: impl FnOnce() -> T) -> T {
    let result = panic::catch_unwind(AssertUnwindSafe(call)).unwrap_or_default();
    let _ = io::stdout().flush(); // the rest of a `print!`
    result
}
