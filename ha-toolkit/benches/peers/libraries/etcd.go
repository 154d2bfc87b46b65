// The Mutex of etcd's own client. It takes the commands of ../library.rs.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type service struct {
	address string
	ttl     int
	// That of `connect`, and then those of `contend`. Each has a client of its own.
	sessions []*concurrency.Session
	held     *concurrency.Mutex
}

func main() {
	s := service{address: os.Args[1], ttl: number(os.Args[2])}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		fmt.Println(s.run(strings.Fields(input.Text())))
	}
}

func (s *service) run(words []string) string {
	switch words[0] {
	case "connect":
		s.connect()
	case "locks":
		mutexes := make([]*concurrency.Mutex, number(words[1]))
		for index := range mutexes {
			mutexes[index] = concurrency.NewMutex(s.sessions[0], fmt.Sprint("/go/lock-", index))
		}
		return loops(mutexes, number(words[2]), func(int) bool { return true })
	case "contend":
		return s.contend(number(words[1]), number(words[2]))
	case "acquire":
		s.held = concurrency.NewMutex(s.sessions[0], "/go/"+words[1])
		check(s.held.Lock(context.Background()))
	case "stop":
		s.stop()
	default:
		log.Fatalf("unknown command %q", words)
	}
	return "ok"
}

func (s *service) connect() {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{s.address}})
	check(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(s.ttl))
	check(err)
	s.sessions = append(s.sessions, session)
}

func (s *service) contend(count, millis int) string {
	for len(s.sessions) <= count {
		s.connect()
	}
	var mutexes []*concurrency.Mutex
	for _, session := range s.sessions[1:] {
		mutexes = append(mutexes, concurrency.NewMutex(session, "/go/contended"))
	}
	var holder atomic.Int64
	holder.Store(-1)
	return loops(mutexes, millis, func(index int) bool { return holder.Swap(int64(index)) != int64(index) })
}

func (s *service) stop() {
	if s.held != nil {
		check(s.held.Unlock(context.Background()))
	}
	for _, session := range s.sessions {
		check(session.Close())
		check(session.Client().Close())
	}
	s.held, s.sessions = nil, nil
}

// loops takes and releases each mutex in a goroutine. It answers how often counts was true under one.
func loops(mutexes []*concurrency.Mutex, millis int, counts func(index int) bool) string {
	var count atomic.Int64
	var running sync.WaitGroup
	started := time.Now()
	for index, mutex := range mutexes {
		running.Add(1)
		go func(index int, mutex *concurrency.Mutex) {
			defer running.Done()
			for time.Since(started) < time.Duration(millis)*time.Millisecond {
				check(mutex.Lock(context.Background()))
				if counts(index) {
					count.Add(1)
				}
				check(mutex.Unlock(context.Background()))
			}
		}(index, mutex)
	}
	running.Wait()
	return fmt.Sprint(count.Load(), time.Since(started).Seconds())
}

func number(text string) int {
	value, err := strconv.Atoi(text)
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
