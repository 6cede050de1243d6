#!/bin/sh
# zig as a C cross-compiler for $ZIG_TARGET. Cargo takes only a single program as its linker.
exec zig cc -target "$ZIG_TARGET" "$@"
