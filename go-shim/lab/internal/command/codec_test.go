package command

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Commands as programs have them.
type (
	named      int
	namedBytes []byte
	op         struct {
		Kind  string
		Key   string
		Value []byte
		Next  *op
	}
	envelope struct {
		Client int64
		Req    any
	}
	kvOp struct {
		Kind, Key, Value string
		Client, Seq      int64
	}
	shardOp struct {
		Number int
		Shards [10]int
		Groups map[int][]string
		Data   []kvOp
	}
	nothing    struct{}
	withTime   struct{ When time.Time }
	withAnys   struct{ L []any }
	withHidden struct {
		Shown  int
		hidden int
	}
	stranger   struct{ X int }
	hidden     struct{ x int }
	unsendable struct{ C chan int }
	moody      struct{ mood int }
	asking     struct {
		Key  string
		Done chan string
	}
	suit int
)

// A suit is written by its name, and zero has none.
func (s suit) MarshalBinary() ([]byte, error) {
	return []byte([]string{"", "hearts", "spades"}[s]), nil
}

func (s *suit) UnmarshalBinary(b []byte) error {
	*s = suit(slices.Index([]string{"", "hearts", "spades"}, string(b)))
	if *s <= 0 {
		return errors.New("no such suit")
	}
	return nil
}

// GobEncode refuses the zero value.
func (m moody) GobEncode() ([]byte, error) {
	if m.mood == 0 {
		return nil, errors.New("not in the mood")
	}
	return []byte{byte(m.mood)}, nil
}

func (m *moody) GobDecode(b []byte) error {
	if len(b) == 0 {
		return errors.New("no mood")
	}
	m.mood = int(b[0])
	return nil
}

func init() {
	for _, value := range []any{
		named(0), namedBytes(nil), op{}, &envelope{}, kvOp{}, &shardOp{}, nothing{}, withTime{}, withAnys{}, withHidden{},
		hidden{}, unsendable{}, moody{}, asking{}, suit(1), map[string]int{}, []named{}, [2]int{}, []any{},
	} {
		gob.Register(value)
	}
}

// commands come back as they are.
var commands = []any{
	nil, false, true,
	0, 1, -1, 63, 64, -64, -65, math.MaxInt64, math.MinInt64,
	int8(math.MinInt8), int16(math.MinInt16), 'x', int64(math.MinInt64), int64(0),
	uint(0), uint(math.MaxUint), byte(255), uint16(math.MaxUint16), uint32(math.MaxUint32), uint64(math.MaxUint64), uintptr(math.MaxUint),
	float32(-1.5), 0.0, math.Inf(-1), math.SmallestNonzeroFloat64, complex64(complex(1, -2)), complex(math.Inf(1), math.Pi),
	"", "x", strings.Repeat("long", 2000), "\x00\xff",
	[]byte{}, []byte{0}, bytes.Repeat([]byte{7}, 3000),
	named(0), named(-5), namedBytes{1}, nothing{}, withTime{time.Unix(1, 2).UTC()}, withHidden{Shown: 1}, moody{3}, suit(2), &envelope{Req: suit(1)}, asking{Key: "k"},
	op{}, op{Kind: "Put", Key: "k", Value: []byte("v"), Next: &op{Key: "next"}},
	&envelope{Client: 3, Req: op{Key: "k"}}, &envelope{Req: named(3)}, &envelope{Req: &envelope{Req: kvOp{Seq: 3}}}, &envelope{},
	kvOp{"Append", "k", "x 0 1 y", 1 << 61, 3}, &shardOp{9, [10]int{9: 2}, map[int][]string{1: {"a", "b"}}, []kvOp{{}, {Key: "k"}}},
	withAnys{[]any{1, op{Key: "k"}}}, withAnys{[]any{kvOp{}, "x"}}, &envelope{Req: withAnys{[]any{nothing{}}}},
	map[string]int{"a": 1}, []named{1, 2}, [2]int{3, 4}, []any{1, "x", op{Key: "k"}},
	[]int{1, 2, 3}, []string{"a"},
}

// Every command is decoded by the codec that encoded it, by one that has seen
// nothing yet, and once more by each, after the bytes were overwritten.
func TestCommandsKeepTypeAndValue(t *testing.T) {
	for _, o := range []Options{{}, {OneProcess: true}} {
		known := NewCodec(o)
		for _, command := range commands {
			for _, c := range []*Codec{known, NewCodec(o), known} {
				encoded, err := known.Encode(command)
				if err != nil {
					t.Fatalf("encode %T %v: %v", command, command, err)
				}
				decoded, err := c.Decode(encoded)
				clear(encoded)
				if err != nil || !reflect.DeepEqual(decoded, command) {
					t.Errorf("%T %.50v came back as %T %.50v, %v", command, command, decoded, decoded, err)
				}
			}
		}
	}
}

func TestUnencodableCommands(t *testing.T) {
	c := NewCodec(Options{})
	for _, test := range []struct {
		command any
		want    string
	}{
		{stranger{}, "not registered"},
		{&envelope{Req: stranger{}}, "not registered"},
		{hidden{}, "no exported fields"},
		{unsendable{}, "no exported fields"},
		{moody{}, "not in the mood"},
		{make(chan int), "gob"},
		{func() {}, "gob"},
		{(*op)(nil), "nil pointer"},
	} {
		if encoded, err := c.Encode(test.command); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%T: %q, %v, want %q", test.command, encoded, err, test.want)
		}
	}
}

func TestDamagedCommands(t *testing.T) {
	for _, o := range []Options{{}, {OneProcess: true}} {
		c := NewCodec(o)
		for _, command := range commands {
			encoded, _ := c.Encode(command)
			for cut := range min(len(encoded), 500) {
				decoded, err := c.Decode(encoded[:cut])
				if err == nil && (cut == 0 || encoded[0] != asString && encoded[0] != asBytes) {
					t.Errorf("%T cut to %d of %d bytes decodes to %v", command, cut, len(encoded), decoded)
				}
			}
			if decoded, err := c.Decode(encoded); err != nil || !reflect.DeepEqual(decoded, command) {
				t.Errorf("after the damaged ones %T came back as %v, %v", command, decoded, err)
			}
		}
		for _, b := range [][]byte{{asInt, 2, 2}, {asGob + 1}, {asGob, 200, 200, 200, 1}, {asGob, 0, 200, 1}} {
			if decoded, err := c.Decode(b); !errors.Is(err, errCorrupt) {
				t.Errorf("%v decodes to %v, %v", b, decoded, err)
			}
		}
	}
}

func FuzzDecode(f *testing.F) {
	c := NewCodec(Options{})
	for _, command := range commands {
		if encoded, err := c.Encode(command); err == nil {
			f.Add(encoded)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		command, err := c.Decode(b)
		if err != nil {
			return
		}
		if _, err := c.Encode(command); err != nil && b[0] != asGob {
			t.Errorf("%T was decoded and cannot be encoded: %v", command, err)
		}
	})
}

// countingEncoder stands for the lab's own wrapper.
type countingEncoder struct {
	*gob.Encoder
	used *int
}

func (e countingEncoder) Encode(v any) error {
	*e.used++
	if _, ok := v.(*any); !ok {
		panic("a command is to be encoded through a pointer to its interface")
	}
	return e.Encoder.Encode(v)
}

type countingDecoder struct {
	*gob.Decoder
	used *int
}

func (d countingDecoder) Decode(v any) error {
	*d.used++
	return d.Decoder.Decode(v)
}

// The types of a command are described once to each decoder.
func TestTheLabsCodecIsUsed(t *testing.T) {
	encoded, decoded := 0, 0
	c := NewCodec(Options{
		NewEncoder: func(w io.Writer) Encoder { return countingEncoder{gob.NewEncoder(w), &encoded} },
		NewDecoder: func(r io.Reader) Decoder { return countingDecoder{gob.NewDecoder(r), &decoded} },
	})
	for _, command := range []any{op{Key: "k"}, 5, op{Key: "l"}, op{}} {
		b, err := c.Encode(command)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Decode(b); err != nil {
			t.Fatal(err)
		}
	}
	if encoded != 6 || decoded != 5 { // one of them to see whether it can be
		t.Errorf("encoded %d and decoded %d values, for three commands of gob's", encoded, decoded)
	}
}

// A Raft in Go encodes its whole log in one stream, which describes each type
// once: a command on its own is not to take more than it takes there.
func TestCommandsAreCompact(t *testing.T) {
	c := NewCodec(Options{OneProcess: true})
	for _, test := range []struct {
		command any
		most    int
	}{{5, 2}, {-5, 2}, {100, 3}, {math.MaxInt64, 11}, {"abc", 4}, {[]byte("abc"), 4}, {nil, 1}} {
		if encoded, err := c.Encode(test.command); err != nil || len(encoded) > test.most {
			t.Errorf("%v takes %d bytes, %v", test.command, len(encoded), err)
		}
	}
	const n = 200
	for name, make := range map[string]func(i int) any{
		"KV operation":  func(i int) any { return kvOp{"Append", "0", "x 0 1 y", 1<<61 + 12345, int64(i)} },
		"rsm operation": func(i int) any { return &envelope{int64(i), kvOp{"Put", "k", "value", 1, 2}} },
	} {
		var log []struct {
			Term    int
			Command any
		}
		own := 0
		for i := range n {
			log = append(log, struct {
				Term    int
				Command any
			}{3, make(i)})
			b, err := c.Encode(make(i))
			if err != nil {
				t.Fatal(err)
			}
			own += len(b)
		}
		var stream bytes.Buffer
		if err := gob.NewEncoder(&stream).Encode(log); err != nil {
			t.Fatal(err)
		}
		t.Logf("%s: %d bytes, in one stream of gob's %d", name, own/n, stream.Len()/n)
		// The stream has the entry's term, and the length that goes before the command.
		if own > stream.Len()+5*n {
			t.Errorf("%s takes %d bytes, in one stream of gob's %d", name, own/n, stream.Len()/n)
		}
	}
}

func TestCommandsFromManyGoroutines(t *testing.T) {
	c := NewCodec(Options{OneProcess: true})
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for _, command := range commands {
				b, err := c.Encode(command)
				if err != nil {
					t.Error(err)
				}
				if _, err := c.Decode(b); err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
}

// indirect cannot encode its zero value, and nonEmpty cannot decode it.
type (
	indirect struct{ value *byte }
	nonEmpty []byte
)

func (c indirect) GobEncode() ([]byte, error) { return []byte{*c.value}, nil }
func (c nonEmpty) GobEncode() ([]byte, error) { return c, nil }

func (c *indirect) GobDecode(b []byte) error {
	value := b[0]
	c.value = &value
	return nil
}

func (c *nonEmpty) GobDecode(b []byte) error {
	*c = nonEmpty{b[0]}
	return nil
}

func TestCommandsWhoseZeroValuePanics(t *testing.T) {
	gob.Register(indirect{})
	gob.Register(nonEmpty{})
	commands := NewCodec(Options{})
	for _, command := range []any{indirect{new(byte)}, nonEmpty{7}, &envelope{Req: indirect{new(byte)}}, nonEmpty{8}} {
		encoded, err := commands.Encode(command)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := commands.Decode(encoded); err != nil || !reflect.DeepEqual(got, command) {
			t.Errorf("%#v came back as %#v, %v", command, got, err)
		}
	}
}

func TestOnlyTheStartingServerDeliversTheOriginal(t *testing.T) {
	leader, follower := NewCodec(Options{}), NewCodec(Options{})
	var log [][]byte
	start := func(isAppended bool) asking {
		command := asking{Key: "k", Done: make(chan string)}
		err := leader.Start(command, func(encoded []byte) bool {
			if isAppended {
				log = append(log, encoded)
			}
			return isAppended
		})
		if err != nil {
			t.Fatal(err)
		}
		return command
	}
	start(true) // a later leader overwrites its entry
	committed := start(true)
	start(false)
	if got, err := leader.Committed(log[1]); err != nil || got != committed {
		t.Errorf("the leader delivers %v, %v, want %v", got, err, committed)
	}
	if got, err := follower.Committed(log[1]); err != nil || got != (asking{Key: "k"}) {
		t.Errorf("the follower delivers %v, %v", got, err)
	}
	if kept := leader.originals.byNumber; len(kept) > 0 {
		t.Errorf("the leader still keeps %v", kept)
	}
}
