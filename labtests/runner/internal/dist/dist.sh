#!/bin/bash
# dist.sh OUT VERSION [OS-ARCH...]: builds a release in OUT, by default for every platform whose
# toolchain is installed. An empty VERSION is derived from the source. Run make build first.
# docs/internals/releasing.md describes the contents.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
. rust/ffi/platform.sh
[ $# -ge 2 ] || fail "usage: dist.sh OUT VERSION [OS-ARCH...]"
out=$1 version=$2
shift 2
valid='^v[01]\.[0-9]+\.[0-9]+(-[0-9A-Za-z.-]+)?$'
[[ -z $version || $version =~ $valid ]] ||
  fail "$version is not a valid version of a Go module: use one like VERSION=v0.1.0"
selected=$(available_platforms "$@")
mkdir -p "$out"
out=$(cd "$out" && pwd)

tool() {
  "${GO:-go}" -C labtests/runner run ./internal/dist "$@" \
    -root "$PWD" -libraries "$PWD/target/dist-lib" -version "$version"
}

# The header, both libraries, and a pkg-config file that works wherever the directory is.
c_library() {
  mkdir -p "$1"/{include,lib/pkgconfig}
  cp include/pontoon.h "$1/include"
  cp "target/dist-lib/$platform"/{libpontoon.a,"$shared"} "$1/lib"
  cat >"$1/lib/pkgconfig/pontoon.pc" <<PC
prefix=\${pcfiledir}/../..
Name: pontoon
Description: a Raft server as a library
Version: ${version#v}
Cflags: -I\${prefix}/include
Libs: -L\${prefix}/lib -lpontoon
Libs.private: -lm -ldl -lpthread
PC
}

# Each step is announced, because some compile for minutes without a message of their own.
announce() { echo "make dist: $1 ($SECONDS s so far)"; }

for platform in $selected; do
  announce "building the C library for $platform"
  rust/ffi/library.sh target "$platform" release
done
announce "packing the Go modules"
[ -n "$version" ] || version=$(tool version -platform "$selected")
tool modules -platform "$selected" -o "$out/go"

# The proxy keeps its earlier versions, because a go.mod may name them. All else is of this version.
for name in $platforms bin c SHA256SUMS; do
  rm -rf "${out:?}/$name"
done
for platform in $selected; do
  use_platform "$platform"
  [ "$platform" = "$host" ] || go-shim/shimlib.sh "$platform" # for pontoon-kv
  c_library "$out/$platform/c"
  announce "building labrun for $platform"
  tool labrun -platform "$platform" -o "$out/$platform/bin/labrun"
  if [ "${cc##*/}" = zig-cc.sh ]; then
    echo "Leaving out pontoon-kv for $platform: it links Apple's frameworks, which zig does not have." >&2
  else
    announce "building pontoon-kv for $platform"
    cross_go -C go-shim/pontoon-kv build -trimpath -ldflags "-s -w -X main.release=$version" \
      -o "$out/$platform/bin/pontoon-kv" .
  fi
  [ "$platform" != "$host" ] || cp -R "$out/$platform"/{bin,c} "$out"
done
cp LICENSE "$out"

sha256=(sha256sum)
command -v sha256sum >/dev/null || sha256=(shasum -a 256)
sums=$(cd "$out" && find . -type f -print0 | sort -z | xargs -0 "${sha256[@]}")
echo "$sums" >"$out/SHA256SUMS"
echo "Release $version for ${selected//$'\n'/, } is in $out ($(du -sh "$out" | awk '{print $1}'))."
