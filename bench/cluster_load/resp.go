package main

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
)

// respClients returns clients that send SET or GET, each on a connection of its own.
func respClients(address string, o options) []client {
	length := fmt.Sprintf("$%d\r\n", valueBytes)
	head, tail := "*3\r\n$3\r\nSET\r\n$16\r\n", "\r\n"+length+string(value)+"\r\n"
	expected, valueToSkip := []byte("+OK\r\n"), 0
	if o.read {
		head, tail = "*2\r\n$3\r\nGET\r\n$16\r\n", "\r\n"
		expected, valueToSkip = []byte(length), valueBytes+2
	}
	clients := make([]client, o.clients)
	for number := range clients {
		connection, err := net.Dial("tcp", address)
		check(err)
		replies := bufio.NewReader(connection)
		var request []byte
		clients[number] = func(keys []int) error {
			request = request[:0]
			for _, key := range keys {
				request = append(appendKey(append(request, head...), key), tail...)
			}
			if _, err := connection.Write(request); err != nil {
				return err
			}
			for range keys {
				line, err := replies.ReadSlice('\n')
				if err != nil {
					return err
				}
				if !bytes.Equal(line, expected) {
					return fmt.Errorf("the server replied %q instead of %q", line, expected)
				}
				if _, err := replies.Discard(valueToSkip); err != nil {
					return err
				}
			}
			return nil
		}
	}
	return clients
}
