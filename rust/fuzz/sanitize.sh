#!/bin/bash
# ThreadSanitizer over the C programs with threads, and AddressSanitizer over all C programs and the fuzzers' corpus.
# With EXECS=n, each fuzzer goes on until it has run n inputs.
set -euo pipefail
cd "$(dirname "$0")/../.."
host=$(rustc -vV | sed -n 's/^host: //p')

# run SANITIZER RUNTIME SOURCE...: instruments the library too, which cargo test's runs of these programs do not.
run() {
  local sanitizer=$1 runtime=$2 out=target/$2 source
  shift 2
  # Optimizing the library would take longer than the programs run.
  CARGO_PROFILE_RELEASE_OPT_LEVEL=0 RUSTC_BOOTSTRAP=1 RUSTFLAGS="-Zsanitizer=$sanitizer -Cunsafe-allow-abi-mismatch=sanitizer" \
    "${CARGO:-cargo}" rustc --release --quiet --locked -p pontoon-ffi --lib --crate-type staticlib --target "$host" --target-dir "$out"
  for source; do
    "${CC:-cc}" -std=c23 -g -O1 -fsanitize="$sanitizer" -D_POSIX_C_SOURCE=200809L -Iinclude -c "$source" -o "$out/program.o"
    "${CC:-cc}" "$out/program.o" "$out/$host/release/libpontoon.a" -Wl,--whole-archive "$(rustc --print target-libdir)"/librustc-*_rt."$runtime".a \
      -Wl,--no-whole-archive -lpthread -ldl -lm -lrt -lresolv -o "$out/program"
    TSAN_OPTIONS="suppressions=$PWD/rust/ffi/tests/tsan.supp exitcode=66" "$out/program"
  done
}

run thread tsan rust/ffi/tests/c/{threads,cluster}.c
run address asan rust/ffi/tests/c/*.c
ASAN=1 EXECS=${EXECS:-1} rust/fuzz/fuzz.sh
