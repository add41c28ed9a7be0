// These tests use go-redis in the ways that its documentation describes.

package embed_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

func inBothProtocols(t *testing.T, test func(t *testing.T, rdb *redis.Client)) {
	for _, protocol := range []int{2, 3} {
		options := redis.Options{Protocol: protocol, PoolSize: 4, ContextTimeoutEnabled: true}
		t.Run(fmt.Sprint("RESP", protocol), func(t *testing.T) {
			options.Dialer = open(t, "", nil).Dial
			test(t, connect(t, options))
		})
	}
}

func TestCommands(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, rdb *redis.Client) {
		must(t, rdb.Set(ctx, "key", "value", time.Hour).Err())
		equal(t, rdb.Get(ctx, "key").Val(), "value")
		equal(t, rdb.Get(ctx, "missing").Err(), redis.Nil)
		errorContains(t, rdb.LPush(ctx, "key", "element").Err(), "WRONGTYPE")

		long := strings.Repeat("\x00\r\n\xff", 1<<20)
		must(t, rdb.Set(ctx, "long", long, 0).Err())
		equal(t, rdb.Get(ctx, "long").Val(), long)

		type User struct {
			Name string `redis:"name"`
			Age  int    `redis:"age"`
		}
		must(t, rdb.HSet(ctx, "user", User{"Ada", 36}).Err())
		var user User
		must(t, rdb.HGetAll(ctx, "user").Scan(&user))
		equal(t, user, User{"Ada", 36})

		must(t, rdb.ZAdd(ctx, "scores", redis.Z{Score: 1.5, Member: "a"}).Err())
		scores := map[int]any{2: "1.5", 3: 1.5}
		equal(t, rdb.Do(ctx, "ZSCORE", "scores", "a").Val(), scores[rdb.Options().Protocol])

		incrBy := redis.NewScript(`return redis.call("INCRBY", KEYS[1], ARGV[1])`)
		equal(t, incrBy.Run(ctx, rdb, []string{"sum"}, 7).Val(), int64(7))
	})
}

func TestPipelineAndScan(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, rdb *redis.Client) {
		const count = 2000
		value := strings.Repeat("v", 500) // The pipeline is longer than the connection's buffer.
		commands, err := rdb.Pipelined(ctx, func(pipe redis.Pipeliner) error {
			for i := 0; i < count; i++ {
				pipe.Set(ctx, fmt.Sprint("key:", i), fmt.Sprint(value, i), 0)
				pipe.Get(ctx, fmt.Sprint("key:", i))
			}
			return nil
		})
		must(t, err)
		for i := 0; i < count; i++ {
			equal(t, commands[2*i+1].(*redis.StringCmd).Val(), fmt.Sprint(value, i))
		}

		keys := map[string]bool{}
		iterator := rdb.Scan(ctx, 0, "key:*", 100).Iterator()
		for iterator.Next(ctx) {
			keys[iterator.Val()] = true
		}
		must(t, iterator.Err())
		equal(t, len(keys), count)
	})
}

func TestOptimisticTransactionsShareThePool(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, rdb *redis.Client) {
		increment := func(tx *redis.Tx) error {
			n, err := tx.Get(ctx, "counter").Int()
			if err != nil && err != redis.Nil {
				return err
			}
			_, err = tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
				pipe.Set(ctx, "counter", n+1, 0)
				return nil
			})
			return err
		}
		const goroutines = 100
		results := make(chan error)
		for i := 0; i < goroutines; i++ {
			go func() {
				err := error(redis.TxFailedErr)
				for err == redis.TxFailedErr {
					err = rdb.Watch(ctx, increment, "counter")
				}
				results <- err
			}()
		}
		for i := 0; i < goroutines; i++ {
			must(t, <-results)
		}
		equal(t, rdb.Get(ctx, "counter").Val(), strconv.Itoa(goroutines))

		equal(t, rdb.Watch(ctx, func(tx *redis.Tx) error {
			must(t, rdb.Incr(ctx, "counter").Err())
			return increment(tx)
		}, "counter"), redis.TxFailedErr)
	})
}

func TestPubSub(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, rdb *redis.Client) {
		pubsub := rdb.Subscribe(ctx, "news")
		defer pubsub.Close()
		_, err := pubsub.Receive(ctx)
		must(t, err)

		// A timeout leaves the subscription usable.
		_, err = pubsub.ReceiveTimeout(ctx, time.Millisecond)
		var timeout net.Error
		equal(t, errors.As(err, &timeout) && timeout.Timeout(), true)
		messages := pubsub.Channel()
		equal(t, rdb.Publish(ctx, "news", "hello").Val(), int64(1))
		equal(t, (<-messages).Payload, "hello")

		// Each PSUBSCRIBE is written while the goroutine behind Channel reads.
		for i := 1; i <= 50; i++ {
			must(t, pubsub.PSubscribe(ctx, fmt.Sprint(i, ":*")))
			eventually(t, "the pattern is subscribed", func() bool {
				return rdb.PubSubNumPat(ctx).Val() == int64(i)
			})
			must(t, rdb.Publish(ctx, fmt.Sprint(i, ":x"), i).Err())
			equal(t, (<-messages).Payload, strconv.Itoa(i))
		}

		must(t, pubsub.Close())
		eventually(t, "the subscription has ended", func() bool {
			return rdb.PubSubNumSub(ctx, "news").Val()["news"] == 0
		})
	})
}

func TestBlockingCommands(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, rdb *redis.Client) {
		popped := make(chan []string)
		go func() { popped <- rdb.BLPop(ctx, 0, "jobs").Val() }()
		awaitBlocked(t, rdb, 1)
		must(t, rdb.RPush(ctx, "jobs", "first").Err())
		equal(t, <-popped, []string{"jobs", "first"})

		equal(t, rdb.Do(ctx, "BLPOP", "jobs", "0.01").Err(), redis.Nil)
	})
}

func TestContextEndsABlockingCommand(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, rdb *redis.Client) {
		short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
		defer cancel()
		var timeout net.Error
		equal(t, errors.As(rdb.BLPop(short, 0, "jobs").Err(), &timeout) && timeout.Timeout(), true)
		awaitBlocked(t, rdb, 0)

		cancelled, cancel := context.WithCancel(ctx)
		cancel()
		equal(t, errors.Is(rdb.BLPop(cancelled, 0, "jobs").Err(), context.Canceled), true)
		equal(t, rdb.Ping(ctx).Val(), "PONG")
	})
}

func TestPoolReplacesAKilledConnection(t *testing.T) {
	store := open(t, "", nil)
	rdb := connect(t, redis.Options{Dialer: store.Dial, PoolSize: 1, DB: 3})
	must(t, rdb.Set(ctx, "key", "value", 0).Err())
	id := rdb.ClientID(ctx).Val()
	other := connect(t, redis.Options{Dialer: store.Dial})
	equal(t, other.ClientKillByFilter(ctx, "ID", fmt.Sprint(id)).Val(), int64(1))
	equal(t, other.Get(ctx, "key").Err(), redis.Nil)
	equal(t, rdb.Get(ctx, "key").Val(), "value")
	equal(t, rdb.ClientID(ctx).Val() != id, true)
}

func BenchmarkGet(b *testing.B) {
	store := open(b, b.TempDir(), nil)
	listener, err := store.Listen(nil)
	must(b, err)
	for _, way := range []struct {
		name    string
		options redis.Options
	}{
		{"Dial", redis.Options{Dialer: store.Dial}},
		{"TCP", redis.Options{Addr: fmt.Sprint("127.0.0.1:", listener.Port())}},
	} {
		rdb := connect(b, way.options)
		must(b, rdb.Set(ctx, "key", "value", 0).Err())
		b.Run(way.name, func(b *testing.B) {
			for i := 0; i < b.N; i++ {
				if err := rdb.Get(ctx, "key").Err(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
