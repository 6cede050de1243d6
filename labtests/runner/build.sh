#!/bin/bash
# build.sh TARGET_DIR: builds TARGET_DIR/labrun, a single file with Pontoon's Go code and the lab
# tests in it, and with the library if that is in TARGET_DIR/lib. TARGET_DIR is absolute.
set -euo pipefail
cd "$(dirname "$0")/../.."
. rust/ffi/progress.sh
target=${1:?usage: build.sh TARGET_DIR}
rust/ffi/tools.sh go
if ! rust/ffi/tools.sh rust 2>&1 && [ -d "$target/lib" ]; then
  echo "This labrun contains Pontoon's Raft as it was last built."
fi
[ -d "$target/lib" ] || echo "This labrun does not contain Pontoon's Raft. Testing your own Raft does not need it."

version=
[ ! -e .git ] || version=$(git describe --exclude '*' --always --dirty 2>/dev/null) || true
# A student's settings for the labs must not reach this build.
export GO111MODULE=on GOWORK=off
with_progress "Building labrun, the test runner, which takes about a minute the first time." \
  "${GO:-go}" -C labtests/runner run -v ./internal/dist labrun -v \
  -root "$PWD" -libraries "$target/lib" -version "$version" -o "$target/labrun"
