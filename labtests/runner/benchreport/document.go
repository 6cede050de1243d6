// Package benchreport is the result format of labrun bench, make bench-service and make bench-etcd.
// It reduces runs to medians and ratios, and writes them as text, Markdown, JSON, Go's benchmark
// format, or a self-contained HTML page.
package benchreport

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// Document is everything that one run of a benchmark measured.
type Document struct {
	Format          int              `json:"format"` // of the document; see Format
	Started         time.Time        `json:"started"`
	Go              string           `json:"go"`
	OS              string           `json:"os"`
	CPUs            int              `json:"cpus"`
	Others          float64          `json:"others"` // the largest share of the machine that other processes used during a run
	Repeats         int              `json:"repeats"`
	Quick           bool             `json:"quick"`
	Implementations []Implementation `json:"implementations"` // the first is compared with the others
	Sections        []Section        `json:"sections"`

	CPUModel string   `json:"cpu_model,omitempty"` // see CPUModel
	Notes    []string `json:"notes,omitempty"`     // a sentence for each implementation that is left out, moved or unfinished
	Yours    []int    `json:"yours,omitempty"`     // the places in Implementations of the user's own Rafts
	Moved    []int    `json:"moved,omitempty"`     // the places of those that ran in the bundled lab, and not in the user's checkout
}

// Format is the version of documents that this program reads and writes.
const Format = 2

// Implementation is a Raft.
type Implementation struct {
	Name  string `json:"name"`
	About string `json:"about"` // what it is, and with which settings it runs
	// Lab is the directory of the checkout in which it ran, if it is the Raft of another checkout than the benchmark's.
	Lab string `json:"lab,omitempty"`
	// Failure is why one of its programs could not be compiled. Rows that need
	// that program are not run.
	Failure string `json:"failure,omitempty"`
}

// Section is rows that have the same figures.
type Section struct {
	ID      string   `json:"id"`
	Title   string   `json:"title"`
	Terms   []string `json:"terms"` // sentences about what is measured, and what is the same for all
	Figures []Figure `json:"figures"`
	Rows    []Row    `json:"rows"`
}

// Figure is one thing that is measured.
type Figure struct {
	Key  string `json:"key"`
	Name string `json:"name"`
	Unit string `json:"unit"`
	More bool   `json:"more"` // more is better
	Log  bool   `json:"log"`  // its values are spread over powers of ten
}

// Row is one test or scenario.
type Row struct {
	Name  string `json:"name"`
	Title string `json:"title,omitempty"` // the workload in a few words
	Cells []Cell `json:"cells"`           // one for each implementation

	commands int // if not 0, the values are of only that many first commands; see onEqualWork
}

const (
	testPrefix = "test/"   // begins the name of a row that runs one of the lab's tests
	sumPrefix  = "sum of " // begins the name of a row that adds up those, and so is no result of its own
)

func (r Row) title() string { return cmp.Or(r.Title, r.Name) }

func (r Row) isTest() bool {
	return strings.HasPrefix(r.Name, testPrefix) || strings.HasPrefix(r.Name, sumPrefix)
}

func (r Row) hasRun() bool {
	return slices.ContainsFunc(r.Cells, func(c Cell) bool { return c.Runs > 0 })
}

// has reports whether any implementation has a value of the metric.
func (r Row) has(f Figure) bool {
	return slices.ContainsFunc(r.Cells, func(c Cell) bool {
		_, ok := c.value(f.Key)
		return ok
	})
}

// Read returns the document in a file that Write wrote.
func Read(file string) (*Document, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var d Document
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, fmt.Errorf("%s is not a result file of labrun bench: %w", file, err)
	}
	if err := d.check(); err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return &d, nil
}

func (d *Document) check() error {
	if d.Format != Format {
		return fmt.Errorf("the file has format %d, and this labrun reads format %d: write it again with labrun bench -json", d.Format, Format)
	}
	if len(d.Implementations) == 0 {
		return errors.New("a document without an implementation")
	}
	if slices.ContainsFunc(d.Yours, func(i int) bool { return i < 0 || i >= len(d.Implementations) }) {
		return fmt.Errorf("yours is %v, but there are %d implementations", d.Yours, len(d.Implementations))
	}
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			if len(r.Cells) != len(d.Implementations) {
				return fmt.Errorf("row %q of section %q has %d cells for %d implementations", r.Name, s.ID, len(r.Cells), len(d.Implementations))
			}
		}
	}
	return nil
}

// Write writes the document as JSON.
func (d *Document) Write(file string) error {
	text, err := json.MarshalIndent(d, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(file, append(text, '\n'), 0o666)
}

// FailedFirst tells whether the first implementation failed anything.
func (d *Document) FailedFirst() bool {
	return slices.ContainsFunc(d.Failures(), func(f Failure) bool { return f.Implementation == d.Implementations[0].Name })
}

// Failure is what one implementation failed.
type Failure struct {
	Implementation, What, Why string
}

// Failures has one for each implementation that was not built, and for each cell
// in which a run failed.
func (d *Document) Failures() []Failure {
	var all []Failure
	for _, i := range d.Implementations {
		if i.Failure != "" {
			all = append(all, Failure{i.Name, "not built", i.Failure})
		}
	}
	for _, s := range d.Sections {
		for _, r := range s.Rows {
			for i, c := range r.Cells {
				if c.Failure != "" {
					all = append(all, Failure{d.Implementations[i].Name, fmt.Sprintf("%s, %d of %d runs", r.Name, c.Runs-c.Passed, c.Runs), c.Failure})
				}
			}
		}
	}
	return all
}

// ran tells of each implementation whether it ran at all in the section.
func (s Section) ran() []bool {
	var ran []bool
	for _, r := range s.Rows {
		for j, c := range r.Cells {
			if len(ran) == j {
				ran = append(ran, false)
			}
			ran[j] = ran[j] || c.Runs > 0
		}
	}
	return ran
}
