// Command libraries calls a library in a loop: libraries NAME HOST PORT WORKERS. libraries_test.go describes the output.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
	"github.com/throttled/throttled/v2"
	goredisstore "github.com/throttled/throttled/v2/store/goredisstore.v9"
)

const lifetime = 3 * time.Second

var began = time.Now()

// hold keeps a lock for a moment.
func hold(expires time.Time) {
	first := time.Since(began)
	time.Sleep(2 * time.Millisecond)
	if last := min(time.Since(began), expires.Sub(began)); first <= last {
		fmt.Println(first.Microseconds(), last.Microseconds())
	}
}

func useRedsync(client *redis.Client, key string) error {
	mutex := redsync.New(goredis.NewPool(client)).NewMutex(key, redsync.WithExpiry(lifetime))
	if mutex.TryLock() != nil {
		return nil
	}
	hold(mutex.Until())
	_, err := mutex.Unlock()
	return err
}

func useRedislock(client *redis.Client, key string) error {
	expires := time.Now().Add(lifetime)
	lock, err := redislock.Obtain(context.Background(), client, key, lifetime, nil)
	if errors.Is(err, redislock.ErrNotObtained) {
		return nil
	} else if err != nil {
		return err
	}
	hold(expires)
	return lock.Release(context.Background())
}

// useThrottled counts with a quota that does not refill during a test.
func useThrottled(client *redis.Client, key string) error {
	store, err := goredisstore.NewCtx(client, "")
	if err != nil {
		return err
	}
	limiter, err := throttled.NewGCRARateLimiterCtx(store, throttled.RateQuota{MaxRate: throttled.PerHour(1), MaxBurst: 500_000})
	if err != nil {
		return err
	}
	isLimited, result, err := limiter.RateLimitCtx(context.Background(), key, 1)
	if err == nil && !isLimited {
		fmt.Println(result.Limit-result.Remaining, result.Limit-result.Remaining)
	}
	return err
}

func main() {
	name := os.Args[1]
	use := map[string]func(*redis.Client, string) error{"redsync": useRedsync, "redislock": useRedislock, "throttled": useThrottled}[name]
	workers, err := strconv.Atoi(os.Args[4])
	if err != nil {
		log.Fatal(err)
	}
	client := redis.NewClient(&redis.Options{Addr: net.JoinHostPort(os.Args[2], os.Args[3])})
	for range workers {
		go func() {
			for ; ; time.Sleep(10 * time.Millisecond) {
				if err := use(client, name); err != nil {
					log.Print(err)
				}
			}
		}()
	}
	select {}
}
