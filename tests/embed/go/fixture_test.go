package embed_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"holdfast"
)

// patience bounds a wait that ends at once unless there is a bug.
const patience = 2 * time.Minute

var ctx = context.Background()

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal(t testing.TB, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %.200q, want %.200q", fmt.Sprint(got), fmt.Sprint(want))
	}
}

func errorContains(t testing.TB, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got the error %v, want one with %q", err, want)
	}
}

func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("gave up waiting until %s", what)
		}
	}
}

func open(t testing.TB, directory string, options *holdfast.Options) *holdfast.Store {
	t.Helper()
	store, err := holdfast.Open(directory, options)
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return store
}

func connect(t testing.TB, options redis.Options) *redis.Client {
	options.ReadTimeout = patience
	options.DialTimeout = patience
	client := redis.NewClient(&options)
	t.Cleanup(func() { client.Close() })
	return client
}

func awaitBlocked(t testing.TB, client *redis.Client, count int) {
	t.Helper()
	line := fmt.Sprintf("\nblocked_clients:%d\r", count)
	eventually(t, fmt.Sprintf("%d clients are blocked", count), func() bool {
		return strings.Contains(client.Info(ctx, "clients").Val(), line)
	})
}
