package process

import (
	"flag"
	"reflect"
	"runtime"
	"sync"
	"unsafe"
)

// Own gives each simulated process its own copy of a package-level variable. It takes the
// variable's address, and returns the address of the calling process's copy. Each process,
// including the one that runs the test, gets a shallow copy of the variable's initial value on
// first use.
func Own[T any](variable *T) *T {
	p := current().process
	if p == nil || variable == nil {
		return variable
	}
	if own, ok := p.variables.Load(unsafe.Pointer(variable)); ok {
		return (*T)(own.(unsafe.Pointer))
	}
	return (*T)(p.copyOf(reflect.ValueOf(variable)))
}

func (p *Process) copyOf(pointer reflect.Value) unsafe.Pointer {
	fresh := reflect.New(pointer.Type().Elem())
	fresh.Elem().Set(pointer.Elem())
	own, _ := p.variables.LoadOrStore(pointer.UnsafePointer(), fresh.UnsafePointer())
	return own.(unsafe.Pointer)
}

type flagSet struct {
	once sync.Once
	set  *flag.FlagSet
}

// Flags replaces flag.CommandLine. It returns the flag set of the caller's simulated process.
// Parsing a server's flags sets only that server's copies of the flag variables: see [Own].
func Flags() *flag.FlagSet {
	p := server()
	if p == nil {
		return flag.CommandLine
	}
	p.flags.once.Do(func() {
		p.flags.set = flag.NewFlagSet(p.args[0], flag.ExitOnError)
		flag.VisitAll(func(f *flag.Flag) {
			value := f.Value
			// The values of package flag are the variables' addresses, with another type.
			if v := reflect.ValueOf(value); v.Kind() == reflect.Pointer && v.Type().Elem().PkgPath() == "flag" {
				value = reflect.NewAt(v.Type().Elem(), p.copyOf(v)).Interface().(flag.Value)
			} else {
				value = foreignFlag{f}
			}
			p.flags.set.Var(value, f.Name, f.Usage)
		})
	})
	return p.flags.set
}

// foreignFlag is a flag whose variable is unknown, so that a server cannot have a copy.
type foreignFlag struct{ flag *flag.Flag }

func (foreignFlag) String() string { return "" }

func (f foreignFlag) Set(string) error {
	unsupported("the servers' flag -%s has a type of its own", f.flag.Name)
	return nil
}

// ParseFlags replaces flag.Parse. It parses the command line of the caller's simulated process.
func ParseFlags() {
	_ = Flags().Parse(Args()[1:]) // an error exits
}

// ReadMemStats replaces runtime.ReadMemStats. If a simulated server calls it, the test stops (see
// [Unsupported]), because all simulated processes share one heap and the server's part cannot be
// measured.
func ReadMemStats(stats *runtime.MemStats) {
	if server() != nil {
		unsupported("it measures the memory of a server's process")
	}
	runtime.ReadMemStats(stats)
}
