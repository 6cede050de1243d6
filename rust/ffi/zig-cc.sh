#!/bin/sh
# zig as a C cross-compiler for $ZIG_TARGET. Cargo takes only a single program as its linker.
previous=
for argument; do
  shift
  # Rust and Go always name parts of Apple's SDK, which zig does not have. Without them the link
  # still fails if a program uses one of their symbols.
  case $previous,$argument in
    *,-liconv | *,-lresolv | *,-framework | -framework,*) ;;
    # zig 0.15 rejects the list of exports in this form, so the shared library exports every symbol.
    *,-Wl,-exported_symbols_list | -Wl,-exported_symbols_list,*) ;;
    *) set -- "$@" "$argument" ;;
  esac
  previous=$argument
done
exec zig cc -target "$ZIG_TARGET" "$@"
