#!/bin/sh
# zig as a C cross-compiler for $ZIG_TARGET. Cargo takes only a single program as its linker.
for argument; do
  shift
  # Rust and Go always name these libraries of Apple's SDK, which zig does not have. The link
  # still fails if a program uses one of their symbols.
  case $argument in
    -liconv | -lresolv) ;;
    *) set -- "$@" "$argument" ;;
  esac
done
exec zig cc -target "$ZIG_TARGET" "$@"
