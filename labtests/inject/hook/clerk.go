package hook

import (
	"reflect"

	"pontoon.dev/go-shim/trace"
)

// Operation tracks a key/value client's Get, Put or Append that is in progress. The methods of a
// nil *Operation do nothing.
type Operation struct {
	c      *cluster
	number uint64
	op     trace.Operation
}

// Invoke records the start of a key/value client's Get, Put or Append. versioned is true in the
// labs whose keys have versions. arguments are the key and, if the method has them, the value and
// the version.
func Invoke(method string, versioned bool, arguments ...any) *Operation {
	return global.invoke(method, versioned, arguments)
}

func (c *cluster) invoke(method string, versioned bool, arguments []any) *Operation {
	if c.rec == nil {
		return nil
	}
	o := &Operation{c: c, op: trace.Operation{Method: method, Versioned: versioned}}
	assign(arguments, &o.op.Version, &o.op.Key, &o.op.Value)
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.operations.Invoke(&o.op)
	o.number = e.Last
	c.record(e)
	return o
}

// Return records the end of the operation. results are the return values of the client's method.
// Depending on the method, they include a value, a version and an error.
func (o *Operation) Return(results ...any) {
	if o == nil {
		return
	}
	if o.op.Versioned && o.op.Method != "Get" {
		assign(results, &o.op.OutputVersion, &o.op.Err)
	} else {
		o.op.HasOutput = len(results) > 0
		assign(results, &o.op.OutputVersion, &o.op.Output, &o.op.Err)
	}
	o.c.mu.Lock()
	defer o.c.mu.Unlock()
	o.c.record(o.c.operations.Result(o.number, &o.op))
}

// assign stores the integer among values in number, and their strings in texts, in order.
func assign(values []any, number *uint64, texts ...*string) {
	for _, value := range values {
		switch v := reflect.ValueOf(value); {
		case v.CanInt(), v.CanUint():
			*number = integer(v)
		case v.Kind() == reflect.String && len(texts) > 0:
			*texts[0], texts = v.String(), texts[1:]
		}
	}
}
