// Command words is a durable, replicated map over HTTP, on package raft by itself; locks uses package cluster.
// Prepare each server once, and then start it. A server without its data does not start, because a Bootstrap at
// every start could create a second cluster after storage is lost.
//
//	for n in 1 2 3; do words -id $n -bootstrap; done
//	for n in 1 2 3; do words -id $n & done
//	curl -X PUT -d hello localhost:8001/greeting && curl localhost:8003/greeting
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"sync"
	"time"
	"unicode/utf8"

	"pontoon.dev/go-shim/raft"
	"pontoon.dev/go-shim/storage"
	"pontoon.dev/go-shim/transport"
)

// words is the state that all servers have.
type words struct{ sync.Map }

func (w *words) Apply(entry raft.Entry) any {
	var word, meaning string
	if _, err := fmt.Sscanf(string(entry.Command)+"\n", "%q=%q\n", &word, &meaning); err != nil {
		log.Panicf("entry %d has an unknown command: upgrade this server", entry.Index)
	}
	w.Store(word, meaning)
	return nil
}

// Save writes two JSON values: an object with the words that are text, and a list of the others
// as bytes. A JSON string cannot hold invalid UTF-8.
func (w *words) Save() (func(to io.Writer) error, error) {
	text, binary := map[string]string{}, [][2][]byte{}
	w.Range(func(key, value any) bool {
		if word, meaning := key.(string), value.(string); utf8.ValidString(word) && utf8.ValidString(meaning) {
			text[word] = meaning
		} else {
			binary = append(binary, [2][]byte{[]byte(word), []byte(meaning)})
		}
		return true
	})
	return func(to io.Writer) error {
		return errors.Join(json.NewEncoder(to).Encode(text), json.NewEncoder(to).Encode(binary))
	}, nil
}

func (w *words) Restore(snapshot raft.Snapshot) error {
	text, binary, from := map[string]string{}, [][2][]byte{}, json.NewDecoder(snapshot.State)
	err := from.Decode(&text)
	if err == nil && from.More() { // older snapshots end after the object
		err = from.Decode(&binary)
	}
	for word, meaning := range text { // words are never removed
		w.Store(word, meaning)
	}
	for _, pair := range binary {
		w.Store(string(pair[0]), string(pair[1]))
	}
	return err
}

func main() {
	id := flag.Uint64("id", 1, "server ID: 1, 2 or 3")
	bootstrap := flag.Bool("bootstrap", false, "prepare this server for a new cluster and exit; never use it after a lost disk")
	flag.Parse()
	folder, w := fmt.Sprint("words-", *id), &words{}
	disk, err := storage.Open(folder + "/log")
	check(err)
	if *bootstrap {
		check(raft.Bootstrap(disk.Group(1), raft.Member{ID: 1, Address: "localhost:7001"},
			raft.Member{ID: 2, Address: "localhost:7002"}, raft.Member{ID: 3, Address: "localhost:7003"}))
		check(disk.Close())
		return
	}
	tcp, err := transport.Listen(transport.Options{ID: *id, Address: fmt.Sprint("localhost:", 7000+*id), InsecurePlainText: true})
	check(err)
	network := tcp.Group(1)
	node, err := raft.New(raft.Config{ID: *id, SnapshotDir: folder + "/snapshots", ForwardProposals: true}, w, disk.Group(1), network)
	check(err)
	network.Serve(node)
	http.HandleFunc("GET /{word}", func(to http.ResponseWriter, r *http.Request) {
		if err := node.Read(r.Context()); err != nil {
			http.Error(to, err.Error(), http.StatusServiceUnavailable)
		} else if meaning, ok := w.Load(r.PathValue("word")); ok {
			to.Header().Set("Content-Type", "text/plain; charset=utf-8") // otherwise a browser may run it as HTML
			to.Header().Set("X-Content-Type-Options", "nosniff")
			fmt.Fprintln(to, meaning)
		}
	})
	http.HandleFunc("PUT /{word}", func(to http.ResponseWriter, r *http.Request) {
		meaning, err := io.ReadAll(http.MaxBytesReader(to, r.Body, 1<<20))
		if err != nil {
			http.Error(to, "cannot read a meaning of at most 1 MiB: "+err.Error(), http.StatusBadRequest)
			return
		}
		if _, err := node.Propose(r.Context(), fmt.Appendf(nil, "%q=%q", r.PathValue("word"), meaning)); err != nil {
			http.Error(to, err.Error(), http.StatusServiceUnavailable)
		}
	})
	web := &http.Server{Addr: fmt.Sprint("localhost:", 8000+*id), ReadHeaderTimeout: 10 * time.Second}
	check(web.ListenAndServe())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
