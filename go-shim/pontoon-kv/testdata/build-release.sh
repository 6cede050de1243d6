#!/bin/bash
# Builds pontoon-kv of a released commit from the git history, once, and prints its path.
# usage: build-release.sh COMMIT
set -euo pipefail
cd "$(dirname "$0")/../../.."
release=${1:?usage: build-release.sh COMMIT}
dir=$PWD/target/releases/$release
if [ ! -x "$dir/pontoon-kv" ]; then
  git cat-file -e "$release^{commit}" 2>/dev/null || {
    echo "commit $release is not in this clone: run git fetch --unshallow" >&2
    exit 2
  }
  mkdir -p "$dir"
  work=$(mktemp -d "$dir/build.XXXXXX")
  trap 'rm -rf "$work"' EXIT
  git archive "$release" | tar -x -C "$work"
  if [ -d target/release ]; then # reuse the compiled dependencies, but none of today's crates
    mkdir "$work/target"
    cp -pR target/release "$work/target/"
    rm -rf "$work"/target/release/{.fingerprint/pontoon-*,libpontoon.*}
  fi
  make --no-print-directory -C "$work" shimlib >&2
  go -C "$work/go-shim/pontoon-kv" build -buildvcs=false -o "$work/pontoon-kv" .
  mv "$work/pontoon-kv" "$dir/"
fi
echo "$dir/pontoon-kv"
