# shellcheck shell=bash disable=SC2034 # the scripts that source this file read the variables
# The supported platforms and their toolchains. Source it from the repository's root.

platforms="linux-amd64 linux-arm64 darwin-arm64 darwin-amd64"
host=$(GOTOOLCHAIN=local "${GO:-go}" env GOHOSTOS GOHOSTARCH | paste -s -d - -)

fail() {
  echo "$*" >&2
  exit 2
}

oldest_rust() { sed -n 's/^rust-version = "\(.*\)"$/\1/p' Cargo.toml; }
rust_host() { "${CARGO:-cargo}" -vV | sed -n 's/^host: //p'; }
rust_is_for_musl() { [[ $(rust_host) == *-musl ]]; }

# use_platform OS-ARCH sets:
#   os, arch  Go's names
#   triple    Rust's name
#   shared    the file name of the shared library
#   cc        the C compiler: $CC_os_arch, or a default
#   binutils  the prefix of ld, nm, objcopy, ar and strip: $BINUTILS_os_arch, or a default
use_platform() {
  case " $platforms " in
    *" $1 "*) ;;
    *) fail "Pontoon does not support $1. It supports: $platforms. On Windows, use WSL." ;;
  esac
  os=${1%-*} arch=${1#*-}
  local cpu=x86_64 variable
  [ "$arch" = amd64 ] || cpu=aarch64
  if [ "$os" = linux ]; then
    triple=$cpu-unknown-linux-gnu shared=libpontoon.so cc=$cpu-linux-gnu-gcc binutils=$cpu-linux-gnu-
  else
    triple=$cpu-apple-darwin shared=libpontoon.dylib cc=$PWD/rust/ffi/zig-cc.sh binutils=llvm-
    export ZIG_TARGET=$cpu-macos.11.0
  fi
  # Apple's tools handle both architectures.
  if [ "$1" = "$host" ] || [ "$os,${host%-*}" = darwin,darwin ]; then
    cc=$("${GO:-go}" env CC) binutils=
  fi
  variable=CC_${os}_$arch && cc=${!variable:-$cc}
  variable=BINUTILS_${os}_$arch && binutils=${!variable:-$binutils}
}

# missing_tool prints what cross-compiling for the platform in use lacks, if anything.
missing_tool() {
  if [ ! -d "$(rustc --print target-libdir --target "$triple")" ]; then
    echo "Rust's standard library is missing (rustup target add $triple)"
  elif [ "${cc##*/}" = zig-cc.sh ] && ! command -v zig >/dev/null; then
    echo "no C compiler (put zig on PATH, or set CC_${os}_$arch)"
  elif [ ! -x "$cc" ] && ! command -v "${cc%% *}" >/dev/null; then
    echo "no C compiler (install $cc, or set CC_${os}_$arch)"
  fi
}

# available_platforms [OS-ARCH...] prints the given platforms, and fails if one lacks a tool.
# Without arguments it prints every platform whose toolchain is installed.
available_platforms() {
  local platform missing wanted=${*:-$platforms}
  for platform in $wanted; do
    use_platform "$platform"
    missing=
    [ "$platform" = "$host" ] || missing=$(missing_tool)
    if [ -z "$missing" ]; then
      echo "$platform"
    elif [ $# -gt 0 ]; then
      fail "Cannot build for $platform: $missing."
    else
      echo "Skipping $platform: $missing." >&2
    fi
  done
}

# cross_go runs the go command for the platform in use, with cgo.
cross_go() {
  local compiler=$cc
  [ ! -f "$cc" ] || compiler=\"$cc\" # go splits CC at spaces outside quotes
  GOOS=$os GOARCH=$arch CC=$compiler CGO_ENABLED=1 "${GO:-go}" "$@"
}
