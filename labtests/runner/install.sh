#!/bin/bash
# install.sh PROGRAM DIRECTORY: copies labrun into DIRECTORY, and says if that is not on PATH.
set -euo pipefail

# appended DIRECTORY prints a shell word for PATH with that directory at its end.
appended() {
  case $1 in
    *[\\\"\$\`!]*) printf "\"\$PATH\":'%s'" "$(printf %s "$1" | sed "s/'/'\\\\''/g")" ;;
    *) printf "\"\$PATH:%s\"" "$1" ;;
  esac
}

mkdir -p -- "$2"
dir=$(CDPATH='' cd -- "$2" && pwd)
install "$1" "$dir/labrun"
echo "Installed $dir/labrun."
case ":$PATH:" in
  *":$dir:"*) ;;
  *) printf 'Add its directory to PATH: export PATH=%s\n' "$(appended "$dir")" ;;
esac
