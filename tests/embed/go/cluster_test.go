//go:build !nocluster

package embed_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"holdfast"
)

// founderVariable makes the test program run the first node of the cluster that it describes.
const founderVariable = "HOLDFAST_TEST_FOUNDER"

// role is a call of OnLeader, or of OnFollower if the term is 0.
type role struct {
	node int
	term uint64
}

type cluster struct {
	Folder string
	Ports  []int
	roles  chan role
}

// reservePort returns a port that no other process is given, but on which a node can listen.
func reservePort(t *testing.T) int {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	must(t, err)
	t.Cleanup(func() { syscall.Close(socket) })
	must(t, syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	must(t, syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	address, err := syscall.Getsockname(socket)
	must(t, err)
	return address.(*syscall.SockaddrInet4).Port
}

func newCluster(t *testing.T, nodes int) *cluster {
	c := &cluster{Folder: t.TempDir(), roles: make(chan role, 1000)}
	for len(c.Ports) < nodes {
		c.Ports = append(c.Ports, reservePort(t))
	}
	must(t, holdfast.MakeCertificates(c.Folder, nodes))
	return c
}

func (c *cluster) directory(node int) string { return filepath.Join(c.Folder, fmt.Sprint(node)) }

func (c *cluster) options(node int) *holdfast.Options {
	options := &holdfast.Options{
		Settings: map[string]string{
			"cluster-election-timeout-ms": "2000", "cluster-leader-wait-ms": "60000"},
		Cluster: &holdfast.Cluster{
			PeerPort:        c.Ports[node-1],
			Found:           node == 1,
			CertificateFile: filepath.Join(c.Folder, fmt.Sprintf("node-%d.crt", node)),
			KeyFile:         filepath.Join(c.Folder, fmt.Sprintf("node-%d.key", node)),
			CAFile:          filepath.Join(c.Folder, "ca.crt"),
			JoinTimeout:     patience,
			StoreTimeout:    patience,
			OnLeader:        func(term uint64) { c.roles <- role{node, term} },
			OnFollower:      func() { c.roles <- role{node, 0} },
		},
	}
	for _, port := range c.Ports {
		options.Cluster.Peers = append(options.Cluster.Peers, fmt.Sprint("127.0.0.1:", port))
	}
	return options
}

func (c *cluster) client(t *testing.T, node int) *redis.Client {
	store := open(t, c.directory(node), c.options(node))
	return connect(t, redis.Options{Dialer: store.Dial, MaxRetries: -1})
}

func (c *cluster) nextRole(t *testing.T) role {
	t.Helper()
	select {
	case r := <-c.roles:
		return r
	case <-time.After(patience):
		t.Fatal("neither OnLeader nor OnFollower was called")
		return role{}
	}
}

// startFounder runs node 1 in another process, and returns when it leads.
func (c *cluster) startFounder(t *testing.T) (process *exec.Cmd, term uint64) {
	description, err := json.Marshal(c)
	must(t, err)
	process = exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	process.Env = append(os.Environ(), founderVariable+"="+string(description))
	process.Stderr = os.Stderr
	input, err := process.StdinPipe()
	must(t, err)
	output, err := process.StdoutPipe()
	must(t, err)
	must(t, process.Start())
	t.Cleanup(func() {
		input.Close()
		process.Wait()
	})
	line, err := bufio.NewReader(output).ReadString('\n')
	must(t, err)
	if _, err := fmt.Sscan(line, &term); err != nil {
		t.Fatalf("the founder printed %q", line)
	}
	return process, term
}

func runFounder(t *testing.T, description string) {
	c := &cluster{roles: make(chan role, 1000)}
	must(t, json.Unmarshal([]byte(description), c))
	open(t, c.directory(1), c.options(1))
	fmt.Println(c.nextRole(t).term)
	io.Copy(io.Discard, os.Stdin)
}

func TestANodeUpgradesAppliesAndRecovers(t *testing.T) {
	c := newCluster(t, 1)
	store := open(t, c.directory(1), c.options(1))
	must(t, store.ApplyClusterSettings())
	must(t, store.UpgradeCluster(true))
	client := connect(t, redis.Options{Dialer: store.Dial})
	must(t, client.ConfigSet(ctx, "eviction-action", "drop").Err())
	must(t, store.Close())
	equal(t, store.UpgradeCluster(false), holdfast.ErrClosed)

	errorContains(t, holdfast.Recover(c.directory(1), nil), "do not describe a node")
	must(t, holdfast.Recover(c.directory(1), c.options(1)))
	store = open(t, c.directory(1), c.options(1))
	client = connect(t, redis.Options{Dialer: store.Dial})
	equal(t, client.ConfigGet(ctx, "eviction-action").Val()["eviction-action"], "drop")
	must(t, store.ApplyClusterSettings())
	equal(t, client.ConfigGet(ctx, "eviction-action").Val()["eviction-action"], "spill")
}

func TestANodeOfAnInitialGroupFoundsAtLevelTwo(t *testing.T) {
	c := newCluster(t, 1)
	options := c.options(1)
	options.Cluster.Found, options.Cluster.Peers = false, nil
	options.Settings["cluster-initial-group"] = fmt.Sprint("main node-1=127.0.0.1:", c.Ports[0])
	store := open(t, c.directory(1), options)
	must(t, store.ApplyClusterSettings())
	must(t, connect(t, redis.Options{Dialer: store.Dial}).Set(ctx, "key", "value", 0).Err())
}

func TestThreeNodesSurviveTheKillOfTheirLeader(t *testing.T) {
	if description := os.Getenv(founderVariable); description != "" {
		runFounder(t, description)
		return
	}
	c := newCluster(t, 3)
	founder, firstTerm := c.startFounder(t)
	second, third := c.client(t, 2), c.client(t, 3)
	// A loaded machine may cause an election, so the writes are such that they can be repeated.
	add := func(client *redis.Client, member string) {
		eventually(t, "a write succeeds", func() bool {
			return client.ZAdd(ctx, "written", redis.Z{Member: member}).Err() == nil
		})
	}
	add(second, "a")
	add(third, "b")

	must(t, founder.Process.Kill())
	founder.Wait()
	if leader := c.nextRole(t); leader.term <= firstTerm {
		t.Fatalf("node %d leads in term %d, after term %d", leader.node, leader.term, firstTerm)
	}
	add(second, "c")
	add(third, "d")

	first := c.client(t, 1)
	var members []string
	eventually(t, "the restarted node answers", func() bool {
		members = first.ZRange(ctx, "written", 0, -1).Val()
		return len(members) > 0
	})
	equal(t, members, []string{"a", "b", "c", "d"})
}

func TestANodeServesClientsUntilItIsClosed(t *testing.T) {
	c := newCluster(t, 1)
	var logged, followed atomic.Bool
	options := c.options(1)
	options.Log = func(holdfast.LogLevel, string) { logged.Store(true) }
	options.Cluster.ClientPort = reservePort(t)
	options.Cluster.OnFollower = func() {
		time.Sleep(50 * time.Millisecond) // A Close that did not wait would return meanwhile.
		followed.Store(true)
	}
	store := open(t, c.directory(1), options)
	equal(t, c.nextRole(t).term > 0, true)
	local := connect(t, redis.Options{Dialer: store.Dial, MaxRetries: -1})
	remote := connect(t, redis.Options{Addr: fmt.Sprint("127.0.0.1:", options.Cluster.ClientPort)})
	must(t, local.Set(ctx, "key", "value", 0).Err())
	equal(t, remote.Get(ctx, "key").Val(), "value")
	_, err := store.Listen(nil)
	errorContains(t, err, "client_port")

	blocked := make(chan error)
	go func() { blocked <- local.BLPop(ctx, 0, "nothing").Err() }()
	awaitBlocked(t, remote, 1)
	must(t, store.Close())
	equal(t, followed.Load(), true)
	equal(t, logged.Load(), true)
	equal(t, <-blocked != nil, true)
	_, err = store.Dial(ctx, "", "")
	equal(t, errors.Is(err, holdfast.ErrClosed), true)
}

func TestOnLeaderMayUseAndCloseTheStore(t *testing.T) {
	c := newCluster(t, 1)
	stores, results := make(chan *holdfast.Store, 1), make(chan error, 2)
	options := c.options(1)
	options.Cluster.OnLeader = func(term uint64) {
		store := <-stores
		results <- connect(t, redis.Options{Dialer: store.Dial}).Set(ctx, "term", term, 0).Err()
		results <- store.Close()
	}
	stores <- open(t, c.directory(1), options)
	equal(t, c.nextRole(t), role{1, 0})
	must(t, <-results)
	must(t, <-results)
	must(t, c.client(t, 1).Get(ctx, "term").Err())
}

func TestWrongClusterOptionsAreRefused(t *testing.T) {
	c := newCluster(t, 2)
	for want, change := range map[string]func(*holdfast.Cluster){
		"no peer admitted":   func(o *holdfast.Cluster) { o.JoinTimeout = time.Nanosecond },
		"first of the peers": func(o *holdfast.Cluster) { o.Found = true },
		"needs a peer_port":  func(o *holdfast.Cluster) { o.PeerPort = 0 },
		"not a valid port":   func(o *holdfast.Cluster) { o.ClientPort = 65536 },
		"not a valid time":   func(o *holdfast.Cluster) { o.StoreTimeout = -1 },
		"and a year":         func(o *holdfast.Cluster) { o.StoreTimeout = math.MaxInt64 },
		"NUL byte":           func(o *holdfast.Cluster) { o.Peers[0] += "\x00" },
	} {
		options := c.options(2)
		change(options.Cluster)
		_, err := holdfast.Open(c.directory(2), options)
		errorContains(t, err, want)
	}
	_, err := holdfast.Open("", c.options(1))
	errorContains(t, err, "needs a directory")
	errorContains(t, holdfast.MakeCertificates(c.Folder, 0), "between 1 and 1000")
	errorContains(t, holdfast.MakeCertificates(c.Folder, -1), "not a valid number")
	equal(t, len(c.roles), 0)
}
