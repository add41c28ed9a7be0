// go-redis's cluster client writes keys of many slots, and no acknowledged one is lost.
// clients_test.py describes what the program reads and prints.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

// repeat calls step with 0, 1, 2 and so on until the standard input ends. It returns the numbers
// of the steps that succeeded.
func repeat(step func(int) error) (succeeded []int) {
	ended := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(ended)
	}()
	for number := 0; ; number++ {
		select {
		case <-ended:
			return succeeded
		case <-time.After(50 * time.Millisecond):
		}
		if err := step(number); err != nil {
			fmt.Println("step failed:", err)
		} else {
			succeeded = append(succeeded, number)
			fmt.Println("step ok")
		}
	}
}

func key(number int) string { return fmt.Sprint("go-redis:", number) }

// After a failure to connect, go-redis reads the slots again only when its copy is 10 s old.
// The program keeps that default, so it needs up to 10 s to find the new leader.
func main() {
	ctx := context.Background()
	seeds := []string{"127.0.0.1:" + os.Getenv("REDIS_PORT")}
	client := redis.NewClusterClient(&redis.ClusterOptions{Addrs: seeds})
	slots, err := client.ClusterSlots(ctx).Result()
	if err != nil || len(slots) != 1 || len(slots[0].Nodes) != 3 {
		log.Fatalf("CLUSTER SLOTS gives %v, %v", slots, err)
	}
	for _, number := range repeat(func(n int) error { return client.Set(ctx, key(n), n, 0).Err() }) {
		if value, err := client.Get(ctx, key(number)).Int(); err != nil || value != number {
			log.Fatalf("write %d is lost: %v, %v", number, value, err)
		}
	}
}
