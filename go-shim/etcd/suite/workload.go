package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// keys is the number of distinct keys that the kill rounds write.
const keys = 100_000

var value = strings.Repeat("v", 128)

// read does a linearizable read of a random key.
func read(ctx context.Context, from client) error { return from.get(ctx, fmt.Sprint(rand.IntN(keys))) }

func plural(n int, noun string) string {
	if n > 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

func median(of []float64) float64 {
	sorted := slices.Sorted(slices.Values(of))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
