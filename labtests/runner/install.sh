#!/bin/bash
# install.sh PROGRAM DIRECTORY: copies labrun into DIRECTORY, and says if that is not on PATH.
set -euo pipefail
mkdir -p "$2"
dir=$(cd "$2" && pwd)
install "$1" "$dir/labrun"
echo "Installed $dir/labrun."
case ":$PATH:" in
  *":$dir:"*) ;;
  *) echo "Add its directory to PATH: export PATH=\"\$PATH:$dir\"" ;;
esac
