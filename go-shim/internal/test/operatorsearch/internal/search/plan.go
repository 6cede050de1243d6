// Package search is what the modes of the operator search share: plans and their text form, the
// record of a run, the loop over seeds, and shrinking.
package search

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// Mode is one kind of search.
type Mode struct {
	// Dir is the directory of its package, for the command that replays a plan.
	Dir string
	// Setup has the choices for each word that describes the cluster. A repeated choice is likelier.
	Setup [][]string
	// Actions has the name of each action, as often as its weight says.
	Actions []string
	// Hurries are the choices for Step.Hurry other than 0.
	Hurries []int
	// StepsMax is the length of the longest plan.
	StepsMax int
	// Execute runs a plan.
	Execute func(*testing.T, Plan) *Outcome

	isUnguarded bool
}

// Unguarded returns the mode whose seeds give the same plans with Plan.IsUnguarded.
func (m Mode) Unguarded() Mode {
	m.isUnguarded = true
	return m
}

const unguardedPrefix = "unguarded "

// Plan is a cluster and what happens to it. Its text form replays it.
type Plan struct {
	Setup []string
	Steps []Step
	// IsUnguarded lets the operator enter states in which a cluster need not make progress. Only
	// safety is checked then. The README lists the guards.
	IsUnguarded bool
}

// Step is one action of the operator, or one fault. Its arguments select among the servers that
// exist when it runs, so every step is valid after any other, and 0 selects the ordinary choice.
type Step struct {
	Action string
	Who    int // selects a server; below 8
	How    int // selects a variant of the action; below 8
	Which  int // selects an address or a size; below 16
	Hurry  int // the next step follows after this many milliseconds; 0 lets the cluster settle
}

// Number returns a word of the setup that is a number.
func (p Plan) Number(word int) int {
	number, err := strconv.Atoi(p.Setup[word])
	if err != nil {
		panic(err) // the mode's choices are wrong
	}
	return number
}

// Numbers returns the choices from 0 to count-1.
func Numbers(count int) (choices []string) {
	for i := range count {
		choices = append(choices, strconv.Itoa(i))
	}
	return choices
}

// draw draws a number below n. Rapid favors small numbers more the larger the range is, which would
// starve most actions, so it draws octal digits.
func draw(t *rapid.T, n int) int {
	digit := rapid.IntRange(0, min(n, 8)-1).Draw(t, "digit")
	if n <= 8 {
		return digit
	}
	return (digit + 8*draw(t, (n+7)/8)) % n
}

func (m Mode) plans() *rapid.Generator[Plan] {
	step := rapid.Custom(func(t *rapid.T) Step {
		s := Step{Action: m.Actions[draw(t, len(m.Actions))], Who: draw(t, 8), How: draw(t, 8), Which: draw(t, 16)}
		if draw(t, 8) >= 5 {
			s.Hurry = m.Hurries[draw(t, len(m.Hurries))]
		}
		return s
	})
	half := rapid.SliceOfN(step, 0, m.StepsMax/2) // rapid favors short slices
	return rapid.Custom(func(t *rapid.T) (p Plan) {
		p.IsUnguarded = m.isUnguarded
		for _, choices := range m.Setup {
			p.Setup = append(p.Setup, choices[draw(t, len(choices))])
		}
		p.Steps = slices.Concat(half.Draw(t, "steps"), half.Draw(t, "more"))
		return p
	})
}

// Plan returns the plan of a seed.
func (m Mode) Plan(seed int) Plan { return m.plans().Example(seed) }

func (p Plan) String() string {
	parts := []string{strings.Join(p.Setup, " ")}
	if p.IsUnguarded {
		parts[0] = unguardedPrefix + parts[0]
	}
	for _, s := range p.Steps {
		parts = append(parts, fmt.Sprintf("%s %d %d %d %d", s.Action, s.Who, s.How, s.Which, s.Hurry))
	}
	return strings.Join(parts, "; ")
}

// Parse reads the text form of a plan.
func (m Mode) Parse(text string) (p Plan, err error) {
	text, p.IsUnguarded = strings.CutPrefix(text, unguardedPrefix)
	parts := strings.Split(text, ";")
	p.Setup = strings.Fields(parts[0])
	if !slices.EqualFunc(m.Setup, p.Setup, slices.Contains) {
		return p, fmt.Errorf("a plan begins like %q, not %q", strings.Join(m.Plan(1).Setup, " "), parts[0])
	}
	for _, part := range parts[1:] {
		var s Step
		_, err := fmt.Sscan(part, &s.Action, &s.Who, &s.How, &s.Which, &s.Hurry)
		if err != nil || !slices.Contains(m.Actions, s.Action) || min(s.Who, s.How, s.Which, s.Hurry) < 0 || max(s.Who, s.How, s.Which/2) >= 8 {
			return p, fmt.Errorf("a step is an action, two numbers below 8, one below 16 and a delay, not %q", part)
		}
		p.Steps = append(p.Steps, s)
	}
	return p, nil
}
