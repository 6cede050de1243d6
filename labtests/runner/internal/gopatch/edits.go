package gopatch

// edit replaces text that occurs exactly once in a file below GOROOT/src. It adds no line,
// so stack traces match the installed sources.
type edit struct{ file, old, new string }

func before(file, anchor, statement string) edit {
	return edit{file, "\t" + anchor, "\t" + statement + "; " + anchor}
}

func after(file, anchor, statement string) edit {
	return edit{file, anchor + "\n", anchor + " " + statement + "\n"}
}

func importRuntime(file, pkg string) edit {
	return after(file, "\npackage "+pkg, `; import pontoonruntime "runtime"`)
}

func relink(file, function string) edit {
	return edit{file, " runtime_rand runtime.rand\n", " runtime_rand runtime." + function + "\n"}
}

// seedEdits connect the standard library to replay.go.txt.
var seedEdits = []edit{
	// One goroutine of the bubble runs at a time.
	before("runtime/proc.go", "gcenable()\n", "replayInit()"),
	after("runtime/debug.go", "func GOMAXPROCS(n int) int {", "if replay.on { n = 0 }"),
	before("runtime/synctest.go", "gp.bubble = bubble\n", "replayBegin(gp)"),
	after("runtime/synctest.go", "\tbubble.now = next", "; if replay.on { replayAt(next) }"),
	after("runtime/proc.go", "func runqput(pp *p, gp *g, next bool) {", "if replayHold(gp) { return }"),
	{"runtime/proc.go", "bubble.decActive()\n\t}\n\n\tschedule()", "bubble.decActive(); replayParked(gp)\n\t}\n\n\tschedule()"},
	before("runtime/proc.go", "gp.bubble = nil\n", "replayPass(gp)"),
	before("runtime/coro.go", "gogo(&gnext.sched)\n", "replaySwitch(gp, gnext)"),

	// Order of select cases and timers. Select would add its timers in the order of their addresses.
	{"runtime/select.go", "cheaprandn(", "replayRandn("},
	{"runtime/select.go", "\tblockTimerChan(c)\n", "\t\n"},
	before("runtime/select.go", "nextp = &gp.waiting\n", "for _, i := range pollorder { if c := scases[i].c; c.timer != nil { blockTimerChan(c) } }"),
	{"runtime/time.go", "t.rand = cheaprand()", "t.rand = replayTimerRank()"},

	// Clocks: time.Now during initialization, and the starvation mode of sync.Mutex.
	before("runtime/time.go", "return time_now()\n", "if replaySeeded() { return replay.start / 1e9, int32(replay.start % 1e9), nanotime() }"),
	after("runtime/sema.go", "func internal_sync_nanotime() int64 {", "if replaySeeded() { return replay.now }"),

	// Maps and random numbers.
	after("runtime/rand.go", "func bootstrapRand() uint64 {", "if !replay.booted { return replayNext(&replay.boot) }"),
	after("runtime/rand.go", "func mrandinit(mp *m) {", "replay.booted = true"),
	after("runtime/rand.go", "func rand() uint64 {", "if replaySeeded() { return replay.mapRand }"),
	relink("math/rand/rand.go", "replayUser"),
	relink("math/rand/v2/rand.go", "replayUser"),
	relink("os/tempfile.go", "replayUnseeded"),
	importRuntime("crypto/internal/sysrand/rand.go", "sysrand"),
	after("crypto/internal/sysrand/rand.go", "func Read(b []byte) {", "if pontoonruntime.PontoonRead(b) { return }"),

	// Real CPU time differs between runs, so package clock throttles by an estimate. Labs spend
	// most of their time in gob, for RPCs and persistence: per message, byte, interface value and
	// struct. gob writes an interface value as a message into the buffer of the enclosing one.
	// The estimate is 0.7 to 1.7 times the measured CPU time of the key/value tests on seven public
	// solutions (untraced, linux-amd64, Go 1.26).
	importRuntime("encoding/gob/encoder.go", "gob"),
	before("encoding/gob/encoder.go", "message := b.Bytes()\n",
		"if _, nested := w.(*encBuffer); nested { pontoonruntime.PontoonCharge(1000) } else { pontoonruntime.PontoonCharge(12000 + 2*b.Len()) }"),
	importRuntime("encoding/gob/encode.go", "gob"),
	after("encoding/gob/encode.go", "func (enc *Encoder) encodeStruct(b *encBuffer, engine *encEngine, value reflect.Value) {", "pontoonruntime.PontoonCharge(100)"),

	// Prints get their virtual time.
	importRuntime("os/file_posix.go", "os"),
	after("os/file_posix.go", "func (f *File) write(b []byte) (n int, err error) {",
		"if fd := f.pfd.Sysfd; fd == 1 || fd == 2 { if timed := pontoonruntime.PontoonOutput(b); timed != nil { n, err = f.pfd.Write(timed); return max(0, n+len(b)-len(timed)), err } }"),

	// Package inject/lines follows locks, gob's errors, and the end of the process.
	importRuntime("sync/mutex.go", "sync"),
	after("sync/mutex.go", "func (m *Mutex) Lock() {", watchLock("m")),
	after("sync/mutex.go", "func (m *Mutex) Unlock() {", watchUnlock("m")),
	importRuntime("sync/rwmutex.go", "sync"),
	after("sync/rwmutex.go", "func (rw *RWMutex) Lock() {", watchLock("rw")),
	after("sync/rwmutex.go", "func (rw *RWMutex) RLock() {", watchLock("rw")),
	after("sync/rwmutex.go", "func (rw *RWMutex) Unlock() {", watchUnlock("rw")),
	after("sync/rwmutex.go", "func (rw *RWMutex) RUnlock() {", watchUnlock("rw")),
	after("encoding/gob/encoder.go", "func (enc *Encoder) Encode(e any) error {", watched("defer pontoonruntime.PontoonGob(&enc.err)")),
	importRuntime("encoding/gob/decoder.go", "gob"),
	after("encoding/gob/decoder.go", "func (dec *Decoder) Decode(e any) error {", watched("defer pontoonruntime.PontoonGob(&dec.err)")),
	after("runtime/extern.go", "func Callers(skip int, pc []uintptr) int {", "if n, ok := replayCallers(skip, pc); ok { return n }"),
	after("runtime/panic.go", "func preprintpanics(p *_panic) {", "PontoonEnd()"),
	after("os/proc.go", "func Exit(code int) {", "runtime.PontoonEnd()"),
}

func watched(statements string) string {
	return "if pontoonruntime.PontoonWatched() { " + statements + " }"
}

func watchLock(lock string) string {
	return watched("pontoonruntime.PontoonLock(" + lock + ", 0); defer pontoonruntime.PontoonLock(" + lock + ", 1)")
}

func watchUnlock(lock string) string { return watched("pontoonruntime.PontoonLock(" + lock + ", 2)") }
