// Command redsync takes a lock in a loop: redsync NAME HOST PORT WORKERS. libraries_test.go describes the output.
package main

import (
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

var began = time.Now()

func hold(mutex *redsync.Mutex) {
	if mutex.TryLock() != nil {
		return
	}
	first := time.Since(began)
	time.Sleep(2 * time.Millisecond)
	if last := min(time.Since(began), mutex.Until().Sub(began)); first <= last {
		fmt.Println(first.Microseconds(), last.Microseconds())
	}
	if _, err := mutex.Unlock(); err != nil {
		log.Print(err)
	}
}

func main() {
	workers, err := strconv.Atoi(os.Args[4])
	if err != nil {
		log.Fatal(err)
	}
	locks := redsync.New(goredis.NewPool(redis.NewClient(&redis.Options{Addr: net.JoinHostPort(os.Args[2], os.Args[3])})))
	for range workers {
		go func() {
			for ; ; time.Sleep(10 * time.Millisecond) {
				hold(locks.NewMutex(os.Args[1], redsync.WithExpiry(3*time.Second)))
			}
		}()
	}
	select {}
}
