//go:build cgo && !pontoon_none

// A static library's own functions replace these definitions: see optional.h. Those of a dylib may not, and
// TakeVersionWarning then says so.

#define MISSING (-1) // not a status of the library
#define OPTIONAL(name) \
    __attribute__((weak)) int name(void) { return MISSING; }

OPTIONAL(pontoon_set_log_cache)
OPTIONAL(pontoon_load)
OPTIONAL(pontoon_load_done)
OPTIONAL(pontoon_first_index)
OPTIONAL(pontoon_store_load_outline)
OPTIONAL(pontoon_store_read)
OPTIONAL(pontoon_store_retire_corrupt_files)
OPTIONAL(pontoon_store_keep)
OPTIONAL(pontoon_store_shrink)
OPTIONAL(pontoon_expedite_commit)
OPTIONAL(pontoon_store_open_sized)
