#!/bin/bash
# shimlib.sh [OS-ARCH]: builds libpontoon for a platform, by default the host, and copies it to
# where go-shim links it from.
set -euo pipefail
cd "$(dirname "$0")/.."
. rust/ffi/platform.sh
platform=${1:-$host}
[ -d "target/lib/$platform" ] || echo "Building the Rust library, which takes about a minute the first time." >&2
rust/ffi/library.sh target "$platform"

update() { # another build may be linking the old file
  cmp -s "target/lib/$platform/libpontoon.a" "$1" && return
  cp "target/lib/$platform/libpontoon.a" "$1.$$"
  mv "$1.$$" "$1"
}
update "go-shim/internal/core/lib/libpontoon_${platform/-/_}.a"
# The host's library also has a fixed name, for scripts.
[ "$platform" != "$host" ] || update go-shim/internal/core/lib/libpontoon.a
