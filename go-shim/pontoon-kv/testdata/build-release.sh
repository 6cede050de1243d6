#!/bin/bash
# Builds pontoon-kv of a released commit from the git history, once, and prints its path.
# usage: build-release.sh [COMMIT]; the default is the last release
set -euo pipefail
cd "$(dirname "$0")/../../.."
release=${1:-$(.ci/releases | tail -n 1)}
tree=$(.ci/release-tree "$release")
program=$(dirname "$tree")/pontoon-kv
if [ ! -x "$program" ]; then
  go -C "$tree/go-shim/pontoon-kv" build -buildvcs=false -o "$program.$$" .
  mv "$program.$$" "$program"
fi
echo "$program"
