package main

import (
	"context"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

// etcdClients returns clients that call Put in etcd's native API. They share o.connections
// connections, because gRPC combines the concurrent calls on a connection into fewer packets.
func etcdClients(address string, o options) []client {
	clients := make([]client, o.clients)
	for number := range clients {
		if number >= o.connections {
			clients[number] = clients[number%o.connections]
			continue
		}
		connection, err := grpc.Dial(address, grpc.WithNoProxy(),
			grpc.WithTransportCredentials(insecure.NewCredentials()))
		check(err)
		store := etcdserverpb.NewKVClient(connection)
		clients[number] = func(keys []int) error {
			request := etcdserverpb.PutRequest{Key: appendKey(nil, keys[0]), Value: value}
			_, err := store.Put(context.Background(), &request)
			return err
		}
	}
	return clients
}
