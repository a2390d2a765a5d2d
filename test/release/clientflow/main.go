// Command clientflow puts numbered records with a deduplicating producer, and reads them with a follower and
// a consumer group. It fails unless both get each key's records exactly once and in order. It is compiled
// against each release, so it must use only what the first exports.
//
//	clientflow ADDRESS STREAM KEY SECRET ROUNDS
//
// ROUNDS is how many rounds earlier runs have put. The follower reads those again, and the group resumes
// after them. The command prints the new total after each round, until it gets SIGTERM.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/client/producer"
)

// A round has one record for each key.
const keys = 200

// progress holds the number of records that a reader has received, by key.
type progress [keys]atomic.Int64

func (p *progress) receive(reader string, r client.StoredRecord) {
	key, err := strconv.Atoi(r.PartitionKey)
	must(err)
	if want := fmt.Sprint(p[key].Add(1)); string(r.Data) != want {
		log.Fatalf("the %s got round %s of key %d at %v, want round %s", reader, r.Data, key, r.Sequence, want)
	}
}

func (p *progress) await(round int64) {
	for key := range p {
		for p[key].Load() < round {
			time.Sleep(5 * time.Millisecond)
		}
	}
}

func main() {
	if len(os.Args) != 6 {
		log.Fatal("usage: clientflow ADDRESS STREAM KEY SECRET ROUNDS")
	}
	terminated, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	ctx, stream := context.Background(), os.Args[2]
	round, err := strconv.ParseInt(os.Args[5], 10, 64)
	must(err)
	c, err := client.New(os.Args[1], client.WithKey(os.Args[3], os.Args[4], ""))
	must(err)

	var followed, consumed progress
	for key := range consumed {
		consumed[key].Store(round)
	}
	go follow(ctx, c, stream, &followed)
	leave := consume(ctx, c, stream, &consumed)
	p, err := producer.New(c, stream, producer.Config{})
	must(err)
	for pace := time.Tick(50 * time.Millisecond); terminated.Err() == nil; <-pace {
		round++
		for key := range keys {
			r := client.Record{PartitionKey: strconv.Itoa(key), Data: fmt.Append(nil, round)}
			must(p.Put(ctx, r, func(result producer.Result) { must(result.Err) }))
		}
		followed.await(round)
		consumed.await(round)
		fmt.Println(round)
	}
	must(errors.Join(p.Close(ctx), leave()))
}

func follow(ctx context.Context, c *client.Client, stream string, p *progress) {
	follower, err := c.Follow(ctx, stream, client.Horizon())
	must(err)
	for {
		batch, err := follower.Next(ctx)
		must(err)
		for r := range batch.Records() {
			p.receive("follower", r)
		}
	}
}

// consume runs a member of the group until leave is called, which writes its last checkpoints.
func consume(ctx context.Context, c *client.Client, stream string, p *progress) (leave func() error) {
	member, err := consumer.New(c, stream, "flow", consumer.WithStart(client.Horizon()), consumer.WithCheckpoints(100*time.Millisecond))
	must(err)
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error)
	go func() {
		err := member.Run(ctx, func(_ context.Context, r consumer.Record) error {
			p.receive("consumer", r.StoredRecord)
			return nil
		})
		if ctx.Err() == nil {
			log.Fatalf("the consumer stopped: %v", err)
		}
		ended <- err
	}()
	return func() error {
		cancel()
		return <-ended
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
