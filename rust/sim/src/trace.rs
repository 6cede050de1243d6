//! What happened: as a hash, always, and in words, on demand.

use crate::dice::mix;

/// The record of one run.
pub(crate) struct Trace {
    hash: u64,
    lines: Option<Vec<String>>,
    now_us: u64,
    pub(crate) storage_faults: Vec<&'static str>,
}

impl Trace {
    pub(crate) fn new(in_words: bool) -> Trace {
        Trace {
            hash: 0,
            lines: in_words.then(Vec::new),
            now_us: 0,
            storage_faults: Vec::new(),
        }
    }

    /// Everything after this happens at `now_us`.
    #[inline]
    pub(crate) fn at(&mut self, now_us: u64) {
        self.now_us = now_us;
        self.hash = mix(self.hash, now_us);
    }

    #[inline]
    pub(crate) fn note(&mut self, value: u64) {
        self.hash = mix(self.hash, value);
    }

    /// Adds a line to the transcript; `words` runs only if there is one.
    #[inline]
    pub(crate) fn say(&mut self, words: impl FnOnce() -> String) {
        if let Some(lines) = &mut self.lines {
            let ms = self.now_us as f64 / 1000.0;
            lines.push(format!("{ms:>11.3} ms  {}", words()));
        }
    }

    /// Records a storage fault of a server.
    pub(crate) fn storage_fault(&mut self, at: usize, what: &'static str) {
        self.say(|| format!("{} {what}", crate::invariant::name(at)));
        self.storage_faults.push(what);
    }

    /// Records a lasting consequence of storage faults, the first time only.
    pub(crate) fn storage_effect(&mut self, at: usize, what: &'static str) {
        if !self.storage_faults.contains(&what) {
            self.storage_fault(at, what);
        }
    }

    pub(crate) fn hash(&self) -> u64 {
        self.hash
    }

    pub(crate) fn into_lines(self) -> Vec<String> {
        self.lines.unwrap_or_default()
    }
}
