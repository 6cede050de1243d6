package reserve

import "syscall"

// releasePages returns the physical memory of a block to the system. Go may have taken the block from
// pages that it has used before. They read as zeros afterwards, and after a failure they merely stay resident.
func releasePages(block []byte) { _ = syscall.Madvise(block, syscall.MADV_DONTNEED) }
