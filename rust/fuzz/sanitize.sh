#!/bin/bash
# ThreadSanitizer over the C programs with threads, and AddressSanitizer over the fuzzers' corpus.
# With EXECS=n, each fuzzer goes on until it has run n inputs.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=target/tsan host=$(rustc -vV | sed -n 's/^host: //p')
# Optimizing the library would take longer than the two programs run.
CARGO_PROFILE_RELEASE_OPT_LEVEL=0 RUSTC_BOOTSTRAP=1 RUSTFLAGS="-Zsanitizer=thread -Cunsafe-allow-abi-mismatch=sanitizer" \
  "${CARGO:-cargo}" rustc --release --quiet --locked -p pontoon-ffi --lib --crate-type staticlib --target "$host" --target-dir $out
for program in threads cluster; do
  "${CC:-cc}" -std=c11 -g -O1 -fsanitize=thread -D_POSIX_C_SOURCE=200809L -Iinclude -c rust/ffi/tests/c/$program.c -o $out/$program.o
  "${CC:-cc}" $out/$program.o "$out/$host/release/libpontoon.a" -Wl,--whole-archive "$(rustc --print target-libdir)"/librustc-*_rt.tsan.a \
    -Wl,--no-whole-archive -lpthread -ldl -lm -lrt -lresolv -o $out/$program
  TSAN_OPTIONS="suppressions=$PWD/rust/ffi/tests/tsan.supp exitcode=66" $out/$program
done
ASAN=1 EXECS=${EXECS:-1} rust/fuzz/fuzz.sh
