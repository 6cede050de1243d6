package mapreduce

import (
	"bufio"
	"encoding/gob"
	"hash/fnv"
	"io"
	"log"
	"os"
	"sort"
)

// KeyValue is a pair that a map function emits, or a key with the result of its reduce function.
type KeyValue struct {
	Key   string
	Value string
}

// Map runs one map task. It calls mapF with the input file's name and contents, and divides the
// resulting pairs into partitions, so that equal keys are in the same partition. Each partition is
// written to its own file, whose path is the result of name(partition).
func Map[KV ~struct{ Key, Value string }](file string, partitions int, name func(partition int) string, mapF func(file, text string) []KV) {
	text, err := os.ReadFile(file)
	check(err)
	pairs := make([][]KeyValue, partitions)
	for _, pair := range mapF(file, string(text)) {
		p := partitionOf(KeyValue(pair).Key, partitions)
		pairs[p] = append(pairs[p], KeyValue(pair))
	}
	for p := range pairs {
		write(name(p), func(w io.Writer) error { return gob.NewEncoder(w).Encode(pairs[p]) })
	}
}

func partitionOf(key string, partitions int) int {
	hash := fnv.New32a()
	_, _ = io.WriteString(hash, key) // never fails
	return int(hash.Sum32()&0x7fffffff) % partitions
}

// Reduce runs one reduce task. Its input files hold the same partition of every map task's output.
// It calls reduceF for each key in sorted order, and writes the results to a file whose path is the
// first argument. The last argument is the function that formats and writes one result.
func Reduce(out string, files []string, reduceF func(key string, values []string) string, put func(w io.Writer, pair KeyValue) error) {
	values := map[string][]string{}
	for _, name := range files {
		for _, pair := range read(name) {
			values[pair.Key] = append(values[pair.Key], pair.Value)
		}
	}
	keys := make([]string, 0, len(values))
	for key := range values {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	write(out, func(w io.Writer) error {
		for _, key := range keys {
			if err := put(w, KeyValue{key, reduceF(key, values[key])}); err != nil {
				return err
			}
		}
		return nil
	})
}

// read returns what Map has written to a file.
func read(name string) []KeyValue {
	file, err := os.Open(name)
	check(err)
	defer file.Close()
	var pairs []KeyValue
	check(gob.NewDecoder(bufio.NewReader(file)).Decode(&pairs))
	return pairs
}

func write(name string, fill func(io.Writer) error) {
	file, err := os.Create(name)
	check(err)
	buffer := bufio.NewWriter(file)
	check(fill(buffer))
	check(buffer.Flush())
	check(file.Close())
}

// check ends the worker's process, and with it the run of its task, if a file cannot be
// read or written.
func check(err error) {
	if err != nil {
		log.Fatal("mapreduce: ", err)
	}
}
