#!/bin/sh
# pack.sh IN OUT: copies a static or shared library without its debug information.
#
# With GNU ld, a static library also becomes one object that exports only the header's symbols. It is a
# tenth as large, links faster, and does not collide with another Rust library in the same program.
# BINUTILS is the prefix of the tools' names, for cross-compiling.
set -eu
export LC_ALL=C # Apple's tr rejects binary input in a UTF-8 locale
in=$1 out=$2 tools=${BINUTILS:-}
work=$(mktemp -d "$out.XXXXXX") # beside OUT, so that the final rename is atomic
trap 'rm -rf "$work"' EXIT
export ZERO_AR_DATE=1 # Apple's tools then put no time into an archive

# is_for_apple ARCHIVE: whether it has the BSD format, which names its first member with #1/.
is_for_apple() { [ "$(head -c 11 "$1" | tr -d '\n\0')" = '!<arch>#1/' ]; }

# is_aligned ARCHIVE: whether each member begins at a multiple of 8 bytes, as Apple's linker needs.
is_aligned() {
  offset=8 end=$(($(wc -c <"$1")))
  while [ "$offset" -lt "$end" ]; do
    [ $((offset % 8)) = 0 ] || return 1
    size=$(($(dd if="$1" bs=1 skip=$((offset + 48)) count=10 2>/dev/null)))
    offset=$((offset + 60 + size + size % 2))
  done
}

symbols=
if [ "${in##*.}" = a ] && "${tools}ld" --version 2>/dev/null | grep -q '^GNU'; then
  symbols=$("${tools}nm" -g --defined-only "$in" 2>/dev/null | awk '$2 == "T" && $3 ~ /^pontoon_/ {print "-u " $3}' | LC_ALL=C sort -u)
fi
if [ -n "$symbols" ]; then
  # shellcheck disable=SC2086 # a word for each symbol
  "${tools}ld" -r --gc-sections $symbols -o "$work/all.o" "$in"
  # ld leaves the undefined symbols of the code that it dropped, and makes the weak ones strong. A shared library
  # that embeds this one would require them all. Rust's functions keep their names, for profiles and backtraces.
  # A linker merges section groups by name, even if their symbols are local. Every Rust library has one for the pointer
  # to its personality routine, and the library that lost its group would crash at a panic.
  "${tools}objcopy" --strip-unneeded -R .group -R .llvmbc -R .llvmcmd -w -K '_ZN*' -K '_R*' \
    --keep-global-symbol='pontoon_*' "$work/all.o" "$work/pontoon.o"
  "${tools}ar" crsD "$work/library" "$work/pontoon.o"
elif ! "${tools}strip" -S -o "$work/library" "$in" 2>"$work/log"; then
  echo "${out##*/} keeps its debug information: $(tail -n 1 "$work/log")" >&2
  cp "$in" "$work/library"
fi
# The strip of LLVM 14 misaligns the members.
if is_for_apple "$work/library" && ! is_aligned "$work/library"; then
  if "${tools}ar" --format=darwin qcsL "$work/aligned" "$work/library" && is_aligned "$work/aligned"; then
    mv "$work/aligned" "$work/library"
  else
    echo "${out##*/} keeps its debug information, because ${tools}strip misaligns its members." >&2
    cp "$in" "$work/library"
  fi
fi
mv "$work/library" "$out"
