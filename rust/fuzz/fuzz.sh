#!/bin/bash
# Fuzzes the C ABI and every decoder, by coverage. EXECS=n: executions per target. ASAN=1: with AddressSanitizer.
#
# rust/ffi/tests/corpus has one file per target and in it one input a line, in hex. `cargo test` replays them. To add one:
#   od -An -v -tx1 -w512 INPUT | tr -d ' ' >>rust/ffi/tests/corpus/TARGET
set -euo pipefail
cd "$(dirname "$0")/../.."
command -v c++ >/dev/null || { echo "A C++ compiler is missing: install g++ or clang++ (libFuzzer is built from source)."; exit 2; }
kept=rust/ffi/tests/corpus out=target/fuzz flags=
[ -z "${ASAN:-}" ] || { out=target/fuzz-asan flags=-Zsanitizer=address; export RUSTC_BOOTSTRAP=1; } # not stable in rustc
host=$(rustc -vV | sed -n 's/^host: //p')

# Coverage counters for libFuzzer, by flags that a stable compiler takes.
RUSTFLAGS="$flags --cfg fuzzing -Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
  -Cllvm-args=-sanitizer-coverage-inline-8bit-counters -Cllvm-args=-sanitizer-coverage-pc-table \
  -Cllvm-args=-sanitizer-coverage-trace-compares" \
  "${CARGO:-cargo}" build --release --quiet --locked --manifest-path rust/fuzz/Cargo.toml --target "$host" --target-dir $out

for run in message=500000 state=50000 calls=50000 threads=20000 cluster=10000 store=20000; do
  target=${run%=*} execs=${EXECS:-${run#*=}}
  log=$out/$target.log failed=$out/failed found=$out/corpus/$target seeds=$out/kept/$target
  rm -rf "$seeds" && mkdir -p "$failed" "$found" "$seeds"
  n=0
  while read -r bytes; do
    n=$((n + 1))
    printf "$bytes" >"$seeds/$n"
  done < <(sed 's/../\\x&/g' "$kept/$target")
  FUZZ_TARGET=$target "$out/$host/release/pontoon-fuzz" -runs="$execs" -max_len=512 -timeout=60 \
    -artifact_prefix="$failed/$target-" "$found" "$seeds" >"$log" 2>&1 || {
    grep -aE 'panicked|ERROR' -A 2 "$log" | head -20 || true
    echo "fuzz: $target failed. The input is in $failed; after you fix the bug, add it to $kept/$target (see the top of $0)."
    exit 1
  }
  awk -v target="$target" '$2 == "DONE" {done = $0} END {
    split(done, a, " "); printf "fuzz: %-8s %9d executions, coverage %d edges, %d features\n", target, substr(a[1], 2), a[4], a[6]}' "$log"
done
