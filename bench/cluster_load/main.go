// Command cluster_load is the load generator of bench/cluster.py. It speaks RESP to Holdfast and
// gRPC to etcd, so that both get the same keys, values and clients, and are timed in the same way.
//
// Each client sends a request, waits for the reply and sends the next. The program connects and
// warms up, prints "ready", and waits for a line on its standard input, so that the caller can read
// the servers' CPU time. It then measures, and prints the result as one line of JSON. Any error
// reply, and any read that does not return a value, ends it with status 1.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"math/rand"
	"os"
	"sort"
	"sync"
	"syscall"
	"time"
)

const (
	valueBytes = 32
	warmUp     = 100 * time.Millisecond
)

var value = []byte(fmt.Sprintf("%0*d", valueBytes, 0))

// A client writes or reads the given keys and waits for all replies.
type client func(keys []int) error

type options struct {
	protocol, port       string
	read                 bool
	clients, batch, keys int
	connections          int
	duration             time.Duration
}

// appendKey appends the 16 bytes of a key, in the form that redis-benchmark uses.
func appendKey(to []byte, number int) []byte {
	to = append(to, "key:000000000000"...)
	for at := len(to) - 1; number > 0; at, number = at-1, number/10 {
		to[at] = byte('0' + number%10)
	}
	return to
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// run lets every client send at least one batch, and returns the latencies of all batches.
func run(clients []client, o options, duration time.Duration) []time.Duration {
	deadline := time.Now().Add(duration)
	latencies := make([][]time.Duration, len(clients))
	var running sync.WaitGroup
	for number, send := range clients {
		running.Add(1)
		go func(number int, send client) {
			defer running.Done()
			keys := make([]int, o.batch)
			for done := false; !done; {
				for i := range keys {
					keys[i] = rand.Intn(o.keys)
				}
				start := time.Now()
				check(send(keys))
				end := time.Now()
				latencies[number] = append(latencies[number], end.Sub(start))
				done = end.After(deadline)
			}
		}(number, send)
	}
	running.Wait()
	var all []time.Duration
	for _, some := range latencies {
		all = append(all, some...)
	}
	return all
}

func ownCPUSeconds() float64 {
	var usage syscall.Rusage
	check(syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func measure(clients []client, o options) map[string]float64 {
	start, cpuBefore := time.Now(), ownCPUSeconds()
	latencies := run(clients, o, o.duration)
	seconds, cpu := time.Since(start).Seconds(), ownCPUSeconds()-cpuBefore
	sort.Slice(latencies, func(a, b int) bool { return latencies[a] < latencies[b] })
	commands := float64(len(latencies) * o.batch)
	return map[string]float64{
		"commands":   commands,
		"rate":       commands / seconds,
		"p50":        latencies[len(latencies)/2].Seconds() * 1e3,
		"p99":        latencies[len(latencies)*99/100].Seconds() * 1e3,
		"client_cpu": cpu / commands * 1e6,
	}
}

func parseOptions() options {
	var o options
	flag.StringVar(&o.protocol, "protocol", "resp", "resp or etcd")
	flag.StringVar(&o.port, "port", "", "the server's port on 127.0.0.1")
	flag.BoolVar(&o.read, "read", false, "read existing keys instead of writing (resp only)")
	flag.IntVar(&o.clients, "clients", 1, "concurrent clients")
	flag.IntVar(&o.batch, "batch", 1, "commands that a client sends at once (resp only)")
	flag.IntVar(&o.keys, "keys", 100000, "number of distinct keys")
	flag.IntVar(&o.connections, "connections", 1, "connections that the clients share (etcd only)")
	flag.DurationVar(&o.duration, "duration", time.Second, "how long to measure")
	flag.Parse()
	supported := o.protocol == "resp" || (o.protocol == "etcd" && !o.read && o.batch == 1)
	if !supported || o.port == "" || o.clients < 1 || o.batch < 1 || o.keys < 1 || o.connections < 1 {
		flag.Usage()
		os.Exit(2)
	}
	return o
}

func main() {
	rand.Seed(time.Now().UnixNano())
	o := parseOptions()
	connect := respClients
	if o.protocol == "etcd" {
		connect = etcdClients
	}
	patience := o.duration + time.Minute
	watchdog := time.AfterFunc(patience, func() { log.Fatal("the server does not answer") })
	clients := connect("127.0.0.1:"+o.port, o)
	// A follower opens a TLS connection to the leader for each client. On a busy machine, hundreds
	// of handshakes at once can take longer than a command may wait, so the clients start in turn.
	for _, send := range clients {
		check(send(make([]int, o.batch)))
		watchdog.Reset(patience)
	}
	run(clients, o, warmUp)
	fmt.Println("ready")
	_, err := bufio.NewReader(os.Stdin).ReadString('\n')
	check(err)
	check(json.NewEncoder(os.Stdout).Encode(measure(clients, o)))
}
