#!/bin/bash
# release.sh VERSION [OS-ARCH...]: makes a commit on top of HEAD that adds the library of each platform,
# and tags it for the repository and its public Go modules. No branch moves, and nothing is pushed.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
. rust/ffi/platform.sh
source_version=v$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
version=${1:-}
[ -n "$version" ] || fail "VERSION is not set: run make release VERSION=$source_version"
shift
tags=("$version" go-shim{,/metrics,/etcd,/pontoon-kv}/"$version")

check_version() {
  local part='(0|[1-9][0-9]*|[0-9]*[A-Za-z-][0-9A-Za-z-]*)' # Go ignores a tag that is not a semantic version
  local suffix="^(-$part(\\.$part)*)?\$"
  [ "${version%%-*}" = "$source_version" ] ||
    fail "VERSION=$version disagrees with the source, which is $source_version (see Cargo.toml)."
  [[ ${version#"$source_version"} =~ $suffix ]] ||
    fail "$version is not a valid version of a Go module: use a suffix like $source_version-rc.1"
}

check_clean() {
  local changes
  changes=$(git --no-optional-locks status --porcelain --untracked-files=normal)
  [ -z "$changes" ] || fail "The work tree has uncommitted changes: commit or remove them."$'\n'"$changes"
}

check_tags_are_new() {
  local tag
  for tag in "${tags[@]}"; do
    if git show-ref --quiet --verify "refs/tags/$tag"; then
      fail "The tag $tag already exists. Go rejects a version whose contents change, so choose another version."
    fi
  done
}

# release_tree prints the tree of $source with the libraries. It uses an index of its own.
release_tree() (
  set -e
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  export GIT_INDEX_FILE=$work/index
  git read-tree "$source"
  for platform in $selected; do
    blob=$(git hash-object -w --no-filters "target/dist-lib/$platform/libpontoon.a")
    git update-index --add --cacheinfo "100644,$blob,go-shim/internal/core/lib/libpontoon_${platform/-/_}.a"
  done
  git write-tree
)

# release_commit TREE prints the commit. It has a fixed author and the date of $source, so equal
# libraries give an equal commit.
release_commit() {
  local date name="make release"
  date=$(git log -1 --no-show-signature --format=%cI "$source")
  GIT_AUTHOR_NAME=$name GIT_AUTHOR_EMAIL='' GIT_AUTHOR_DATE=$date \
    GIT_COMMITTER_NAME=$name GIT_COMMITTER_EMAIL='' GIT_COMMITTER_DATE=$date \
    git commit-tree --no-gpg-sign -p "$source" -m "Release $version" \
    -m "Adds the library for ${selected//$'\n'/, }, built with $(rustc -V)." "$1"
}

[ -e .git ] || fail "$PWD is not a git clone, so it cannot be tagged: use make dist."
check_version
check_clean
check_tags_are_new
source=$(git rev-parse HEAD)
rust/ffi/tools.sh
selected=$(available_platforms "$@")

for platform in $selected; do
  echo "Building the library for $platform." >&2
  rust/ffi/library.sh target "$platform" release
done
check_clean
[ "$(git rev-parse HEAD)" = "$source" ] || fail "HEAD moved during the build: run make release again."

tree=$(release_tree)
commit=$(release_commit "$tree")
printf "create refs/tags/%s $commit\n" "${tags[@]}" | git update-ref --stdin # all tags or none
echo "Tagged $version for ${selected//$'\n'/, } at commit $commit. To publish it, run:"
echo "  git push --atomic origin ${tags[*]}"
