#!/bin/bash
# library.sh TARGET_DIR [OS-ARCH [release]]: builds libpontoon for a platform, by default the host, and
# puts both forms without debug information into TARGET_DIR/lib/OS-ARCH.
#
# With "release", they go into TARGET_DIR/dist-lib/OS-ARCH, and contain no path of this machine.
set -euo pipefail
cd "$(dirname "$0")/../.."
. rust/ffi/platform.sh
. rust/ffi/progress.sh
target=${1:?usage: library.sh TARGET_DIR [OS-ARCH [release]]} platform=${2:-$host} purpose=${3:-}
use_platform "$platform"

# remap_paths prints a setting for cargo. Panic messages name their source files, and those of the
# dependencies are in the user's home directory. So are the standard library's, if rust-src is installed.
remap_paths() {
  local commit
  commit=$(rustc -vV | sed -n 's/^commit-hash: //p')
  printf "target.'cfg(all())'.rustflags=['''%s''', '''%s''']" \
    "--remap-path-prefix=${CARGO_HOME:-$HOME/.cargo}=/cargo" \
    "--remap-path-prefix=$(rustc --print sysroot)/lib/rustlib/src/rust=/rustc/$commit"
}

cargo=("${CARGO:-cargo}" build --release --color never --target-dir "$target" -p pontoon-ffi)
built=$target/release
# --target selects another directory, so the added flags do not invalidate a plain cargo build.
if [ "$platform" != "$host" ] || [ "$purpose" = release ]; then
  cargo+=(--target "$triple" --config "$(remap_paths)")
  built=$target/$triple/release
fi
if [ "$platform" != "$host" ]; then
  export "CARGO_TARGET_$(echo "$triple" | tr a-z- A-Z_)_LINKER=$cc"
fi

out=$target/lib/$platform
if [ "$purpose" = release ]; then
  out=$target/dist-lib/$platform
  rm -rf "$out" # a release does not rely on modification times
fi

build() {
  "${cargo[@]}"
  mkdir -p "$out"
  for name in libpontoon.a "$shared"; do
    [[ $out/$name -nt $built/$name && $out/$name -nt rust/ffi/pack.sh ]] ||
      BINUTILS=$binutils rust/ffi/pack.sh "$built/$name" "$out/$name"
  done
}
with_progress "Building the Rust library, which takes about a minute the first time." build
