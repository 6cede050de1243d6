#!/bin/bash
# tools.sh [go|rust]: checks the tools that Pontoon's library needs, or only the named one.
set -euo pipefail
cd "$(dirname "$0")/../.."
go=${GO:-go} install_go="install Go 1.27 or later from https://go.dev/dl"
command -v "$go" >/dev/null || { echo "Go is missing: $install_go, so that go is on PATH." >&2; exit 2; }
. rust/ffi/platform.sh
instead_of_musl="build a static binary on a system with glibc, which also runs on Alpine (docs/install.md)"

# minor_go prints the 26 of go1.26.8, and 0 for a Go that reports no version. It prints nothing for a development version.
minor_go() { sed -n 's/^go1\.\([0-9][0-9]*\).*/\1/p' <<<"${1:-go1.0}"; }

check_go() {
  local version minor
  # No go.mod applies in /, so go downloads no toolchain for one. Without modules, go would ignore GOTOOLCHAIN.
  version=$(cd / && GO111MODULE=on "$go" env GOVERSION)
  minor=$(minor_go "$version")
  [ "${minor:-27}" -lt 27 ] || return 0
  # The remedy is for one command, because a student's own go test should stay on the course's Go.
  minor=$(minor_go "$(cd / && GOTOOLCHAIN=local "$go" env GOVERSION)")
  if [ "${minor:-27}" -ge 27 ]; then
    fail "$version is too old: put GOTOOLCHAIN=auto before this command."
  elif [ "$minor" -ge 21 ]; then
    fail "$version is too old: put GOTOOLCHAIN=go1.27.5 before this command, which downloads that Go and uses it only there, or $install_go."
  fi
  fail "${version:-Go} is too old: $install_go."
}

check_rust() {
  local cargo rustc version oldest minor='^[a-z]+ 1\.([0-9]+)'
  oldest=$(oldest_rust)
  cargo=$(command -v "${CARGO:-cargo}") || fail "Rust is missing: install it from https://rustup.rs, so that cargo is on PATH."
  # cargo runs the rustc on PATH, which can have another version. rustup's cargo runs the one beside it.
  rustc=${RUSTC:-rustc}
  [ ! "$cargo" -ef "${cargo%/*}/rustup" ] || rustc=${RUSTC:-${cargo%/*}/rustc}
  version=$("$rustc" -V 2>/dev/null || "$cargo" -V 2>/dev/null) ||
    fail "Rust does not start: run cargo -V to see why, or rustup default stable to install a toolchain."
  if [[ $version =~ $minor ]] && [ "${BASH_REMATCH[1]}" -lt "${oldest#1.}" ]; then
    fail "Rust 1.${BASH_REMATCH[1]} is too old: install $oldest or later from https://rustup.rs."
  fi
  if rust_is_for_musl && links_statically "$rustc"; then
    fail "This Rust is for musl, where it cannot build Pontoon's shared library: $instead_of_musl."
  fi
}

# links_statically RUSTC succeeds if that is the compiler's default, and no setting turns it off.
links_statically() {
  [[ $("$1" --print cfg 2>/dev/null) == *crt-static* ]] &&
    [[ $(env && cat {"${CARGO_HOME:-$HOME/.cargo}",.cargo}/config* 2>/dev/null) != *-crt-static* ]]
}

# preprocesses HEADER succeeds if the C compiler accepts the header, with the flags that cgo would add.
preprocesses() {
  # xargs splits at spaces outside quotes, as go does.
  echo "$cc $("$go" env CGO_CPPFLAGS CGO_CFLAGS) -E -x c -include $1 /dev/null" | xargs env >/dev/null 2>&1
}

check_cgo() {
  local wanted
  wanted=$("$go" env GOOS GOARCH | paste -s -d - -)
  if [ "$wanted" != "$host" ] && [ "$("$go" env CGO_ENABLED)" != 1 ]; then
    fail "GOOS and GOARCH select $wanted, but make builds for $host: unset them, or see \"Cross-compile\" in docs/install.md."
  fi
  command -v "${cc%% *}" >/dev/null || fail "A C compiler is missing: install gcc or clang (Go's cgo calls $cc)."
  [ "$("$go" env CGO_ENABLED)" = 1 ] || fail "cgo is disabled: unset CGO_ENABLED or set it to 1."
  if ! preprocesses stdlib.h; then
    # go has the last word, because it may read unusual flags differently.
    "$go" build runtime/cgo 2>/dev/null ||
      fail "The C compiler $cc cannot read stdlib.h: install libc6-dev or glibc-devel, or on macOS run xcode-select --install."
  elif ! preprocesses go-shim/internal/core/lib/libc.h && ! rust_is_for_musl; then
    fail "The C compiler $cc is for musl, but Pontoon's library needs glibc: $instead_of_musl."
  fi
}

# For example, a Go for Intel Macs that runs on Apple silicon.
check_architecture() {
  local rust
  rust=$(rust_host)
  [ "${rust%%-*}" = "${triple%%-*}" ] || fail "Go is for $host, but Rust is for $rust: install both for the same architecture."
}

case ${1:-} in
  go) check_go ;;
  rust) check_rust ;;
  *)
    check_go
    use_platform "$host"
    check_rust
    check_cgo
    check_architecture
    ;;
esac
