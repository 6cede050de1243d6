//go:build cgo && !pontoon_none

package core

// #include "pontoon.h"
import "C"

import "unsafe"

// Describe tells what a message says. It needs no node.
func Describe(message []byte) (MessageInfo, error) {
	var info C.PontoonMessageInfo
	info.struct_size = C.size_t(unsafe.Sizeof(info))
	if status := C.pontoon_describe((*C.uint8_t)(pointer(message)), C.size_t(len(message)), &info); status != C.PONTOON_OK {
		return MessageInfo{}, Status(status)
	}
	return MessageInfo{
		From:        uint64(info.from),
		To:          uint64(info.to),
		Kind:        uint32(info.kind),
		IsReply:     info.is_reply != 0,
		Term:        uint64(info.term),
		Index:       uint64(info.index),
		LogTerm:     uint64(info.log_term),
		Entries:     uint64(info.entries_len),
		EntriesTerm: uint64(info.entries_term),
		Commit:      uint64(info.commit_index),
		OK:          info.ok != 0,
	}, nil
}

// Release returns the release of the linked library, such as "0.1.5". It is empty for a library
// before 0.1.5.
func Release() string {
	text := C.GoString(C.pontoon_status_text(C.PONTOON_TEXT_RELEASE))
	if text == "unknown status" {
		return ""
	}
	return text
}

// Owner returns the server that wrote a stored entry with the transition Carrier. It returns false for
// other data, and with a library before 0.1.5.
func Owner(data []byte) (id uint64, ok bool) {
	if change, err := DecodeChange(data); err != nil || change.Transition != Carrier {
		return 0, false
	}
	info, err := Describe(data)
	return info.From, err == nil
}
