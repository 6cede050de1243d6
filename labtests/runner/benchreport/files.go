package benchreport

import (
	"errors"
	"flag"
	"io"
	"os"
)

// Files names the files that a benchmark writes. An empty name means none.
type Files struct{ JSON, HTML, Benchfmt string }

// AddFlags defines a flag for each file.
func (f *Files) AddFlags(flags *flag.FlagSet) {
	flags.StringVar(&f.HTML, "html", "", "write a page with plots to this file")
	flags.StringVar(&f.JSON, "json", "", "write the results to this file as JSON")
	flags.StringVar(&f.Benchfmt, "benchfmt", "", "write every run to this file in Go's benchmark format, for benchstat -col impl")
}

// Write writes the document to each named file.
func (f Files) Write(d *Document) error {
	var err error
	if f.JSON != "" {
		err = d.Write(f.JSON)
	}
	return errors.Join(err, writeTo(f.HTML, d.HTML), writeTo(f.Benchfmt, d.Benchfmt))
}

func writeTo(file string, write func(io.Writer) error) error {
	if file == "" {
		return nil
	}
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(write(out), out.Close())
}
