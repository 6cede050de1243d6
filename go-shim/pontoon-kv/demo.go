package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

// demo runs three servers on this machine until it is interrupted.
func demo(folder string) error {
	own, err := os.Executable()
	if err != nil {
		return err
	}
	const host, peers = "127.0.0.1", "127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003"
	for id := 1; id <= 3; id++ {
		if err := checkFree(demoAddresses(id)); err != nil {
			return err
		}
	}
	if err := certificates(filepath.Join(folder, "tls"), host); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var servers sync.WaitGroup
	for id := 1; id <= 3; id++ {
		name := fmt.Sprint(id)
		listen, clients, status := demoAddresses(id)
		args := []string{"-data", filepath.Join(folder, name), "-tls", filepath.Join(folder, "tls", host),
			"-listen", listen, "-clients", clients, "-status", status, "-peers", peers}
		servers.Go(func() { keep(ctx, own, name, args) })
	}
	if err := initCommand([]string{host + ":6379"}); err != nil && !strings.Contains(err.Error(), "already initialized") {
		stop()
		servers.Wait()
		return err
	}
	fmt.Print("\nTry:  redis-cli -c set greeting hello\n      redis-cli -c -p 6381 get greeting\n      kill -9 one of the processes: the others keep serving, and it is restarted\n\nCtrl-C stops them. They keep their data for the next start.\n\n")
	servers.Wait()
	return nil
}

func demoAddresses(id int) (listen, clients, status string) {
	return fmt.Sprint("127.0.0.1:", 7000+id), fmt.Sprint("127.0.0.1:", 6378+id), fmt.Sprint("127.0.0.1:", 8000+id)
}

// checkFree binds each address for a moment, so that the demo sends no command to another program.
func checkFree(addresses ...string) error {
	for _, at := range addresses {
		listener, err := net.Listen("tcp", at)
		if errors.Is(err, syscall.EADDRINUSE) {
			return fmt.Errorf("the demo needs %s, which is in use: stop the program that listens there, such as redis-server "+
				"or another demo, or start servers on other ports as docs/walkthrough.md shows", at)
		} else if err != nil {
			return err
		}
		listener.Close()
	}
	return nil
}

// keep runs a server until ctx ends, and starts it again when it is killed.
func keep(ctx context.Context, program, name string, args []string) {
	for ctx.Err() == nil {
		server := exec.CommandContext(ctx, program, args...)
		server.Stdout, server.Stderr = os.Stdout, os.Stderr
		err := server.Start()
		if err == nil {
			fmt.Printf("server %s runs: process %d, clients at %s, metrics at http://%s/metrics\n", name, server.Process.Pid, args[7], args[9])
			err = server.Wait()
		}
		select {
		case <-time.After(5 * time.Second):
			fmt.Printf("server %s exited 5 s ago (%v)\n", name, err)
		case <-ctx.Done():
		}
	}
}
