#!/bin/bash
# Builds pontoon-kv of a released commit from the git history, once, and prints its path.
# usage: build-release.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/../../.."
tree=$(.ci/release-tree "${1:?usage: build-release.sh COMMIT}")
program=$(dirname "$tree")/pontoon-kv
if [ ! -x "$program" ]; then
  go -C "$tree/go-shim/pontoon-kv" build -buildvcs=false -o "$program.$$" .
  mv "$program.$$" "$program"
fi
echo "$program"
