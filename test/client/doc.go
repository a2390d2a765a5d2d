// Package client tests the Go client, its producer, its consumer and its queues against real nodes.
//
// These tests cannot live beside the client. `go mod tidy` follows the test imports of the packages that
// a program uses, so every dependency of the server would end up in the go.sum of the client's users.
package client
