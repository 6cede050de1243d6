#!/bin/bash
# library.sh TARGET_DIR [OS-ARCH]: builds libpontoon for a platform, by default the host, and
# puts both forms without debug information into TARGET_DIR/lib/OS-ARCH.
set -euo pipefail
cd "$(dirname "$0")/../.."
. rust/ffi/platform.sh
target=${1:?usage: library.sh TARGET_DIR [OS-ARCH]} platform=${2:-$host}
use_platform "$platform"

cargo=("${CARGO:-cargo}" build --release --quiet --target-dir "$target" -p pontoon-ffi)
built=$target/release
if [ "$platform" != "$host" ]; then
  cargo+=(--target "$triple")
  built=$target/$triple/release
  export "CARGO_TARGET_$(echo "$triple" | tr a-z- A-Z_)_LINKER=$cc"
fi
"${cargo[@]}"

out=$target/lib/$platform
mkdir -p "$out"
for name in libpontoon.a "$shared"; do
  [ "$out/$name" -nt "$built/$name" ] || BINUTILS=$binutils rust/ffi/pack.sh "$built/$name" "$out/$name"
done
