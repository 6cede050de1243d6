#!/bin/bash
# tools.sh [go]: checks for Go and, without the argument, for the tools that Pontoon's library needs.
set -euo pipefail
cd "$(dirname "$0")/../.."
go=${GO:-go} install_go="install Go 1.25 or later from https://go.dev/dl"
command -v "$go" >/dev/null || { echo "Go is missing: $install_go, so that go is on PATH." >&2; exit 2; }
. rust/ffi/platform.sh

# In labrun's module, Go 1.21 to 1.24 download a newer toolchain if GOTOOLCHAIN allows it.
version=$(cd labtests/runner && GO111MODULE=on "$go" env GOVERSION) || version=$(GOTOOLCHAIN=local "$go" env GOVERSION)
minor='^go1\.([0-9]+)'
if [[ ${version:-go1.0} =~ $minor ]]; then
  [ "${BASH_REMATCH[1]}" -ge 21 ] || fail "${version:-Go} is too old: $install_go."
  [ "${BASH_REMATCH[1]}" -ge 25 ] || fail "$version is too old: $install_go, or set GOTOOLCHAIN=auto to let go download it."
fi
[ "${1:-}" != go ] || exit 0

use_platform "$host"
command -v "${CARGO:-cargo}" >/dev/null || fail "Rust is missing: install it from https://rustup.rs, so that cargo is on PATH."
command -v "${cc%% *}" >/dev/null || fail "A C compiler is missing: install gcc or clang (Go's cgo calls $cc)."
[ "$("$go" env CGO_ENABLED)" = 1 ] || fail "cgo is disabled: unset CGO_ENABLED or set it to 1."
# For example, a Go for Intel Macs that runs on Apple silicon.
rust=$("${CARGO:-cargo}" -vV | sed -n 's/^host: //p')
[ "${rust%%-*}" = "${triple%%-*}" ] || fail "Go is for $host, but Rust is for $rust: install both for the same architecture."
