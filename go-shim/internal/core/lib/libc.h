// Stops a build for musl that could not be linked.
//
// A library that was built for glibc calls open64 and similar functions. musl dropped them in 1.2.4, together
// with the macro off64_t. A library that was built for musl has the empty file pontoon_musl.h beside it.
#ifdef __linux__
#ifndef _GNU_SOURCE
#define _GNU_SOURCE
#endif
#include <unistd.h>

#if !defined(__GLIBC__) && !defined(off64_t) && !__has_include("pontoon_musl.h")
#error "This C compiler is for musl, but Pontoon's library needs glibc: build a static binary on a system with glibc, which also runs on Alpine (docs/install.md)."
#endif
#endif
