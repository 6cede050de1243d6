package main

import (
	"math"
	"strings"
	"testing"
)

func TestTable(t *testing.T) {
	loads := table{names: rafts, columns: []string{"writes/s", "pause s"}}
	for _, speed := range []float64{100, 1000, 200} {
		loads.add("1 client", own, []float64{speed, math.NaN()})
		loads.add("1 client", pontoon, []float64{speed * 1.5, math.NaN()})
	}
	if row := "| 1 client | 200 · 300 · 1.50× | – |\n"; !strings.HasSuffix(loads.String(), row) {
		t.Errorf("the table is\n%s", loads.String())
	}
}
