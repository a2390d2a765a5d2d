// Command clientread prints the data of a shard twice: as the Go client reads it, and as
// a subscription delivers it. It is compiled against each release, so it must use only what the first exports.
//
//	clientread ADDRESS STREAM SHARD KEY SECRET
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/runnel-io/runnel/client"
)

// credit is less than the test's records, so the client and the node must count it alike.
const credit = 64 << 10

func main() {
	if err := run(context.Background(), os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) != 5 {
		return errors.New("usage: clientread ADDRESS STREAM SHARD KEY SECRET")
	}
	shard := args[2]
	c, err := client.New(args[0], client.WithGivenNodes(), client.WithKey(args[3], args[4], ""))
	if err != nil {
		return err
	}
	defer c.Close()
	count := 0
	for r, err := range c.ReadShard(ctx, args[1], shard, client.Horizon()) {
		if err != nil {
			return err
		}
		fmt.Print(string(r.Data))
		count++
	}
	sub, err := c.Subscribe(ctx, args[1], shard, client.Horizon(), client.WithCredit(credit))
	if err != nil {
		return err
	}
	defer sub.Close()
	for count > 0 {
		batch, err := sub.Next(ctx)
		if err != nil {
			return err
		}
		for r := range batch.Records() {
			fmt.Print(string(r.Data))
			count--
		}
	}
	return nil
}
