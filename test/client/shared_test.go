package client_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/consumer"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const ownSubscribeMethod = runnelv1.RecordService_Subscribe_FullMethodName

func interceptStreams(wrap func(method string, open func() (grpc.ClientStream, error)) (grpc.ClientStream, error)) client.Option {
	return client.WithDialOptions(grpc.WithChainStreamInterceptor(
		func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
			return wrap(method, func() (grpc.ClientStream, error) { return open(ctx, d, cc, method, opts...) })
		}))
}

// putInto puts data into one of the even shards of stream "s".
func putInto(t *testing.T, c *client.Client, shard, shards int, data []byte) {
	t.Helper()
	_, err := c.Put(t.Context(), "s", client.Record{PartitionKey: "k", ExplicitHashKey: &stream.EvenRanges(shards)[shard].Start, Data: data})
	must(t, err)
}

func TestSubscriptionsShareOneCall(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		var calls asked
		c := testcluster.Start(t, broker.Config{}).Client(t, calls.option())
		testcluster.Create(t, c, "s", 20)
		testcluster.Create(t, c, "other", 1)
		// The call ends with its last subscription, which could happen between parents and children.
		testcluster.Create(t, c, "idle", 1)
		idle, err := c.Subscribe(t.Context(), "idle", stream.ShardName(0), client.Latest())
		must(t, err)
		defer idle.Close()
		fill(t, c, "a", 200)
		type unusedKey struct{}
		f, err := c.Follow(context.WithValue(t.Context(), unusedKey{}, 1), "s", client.Horizon())
		must(t, err)
		defer f.Close()
		next(t, f, 200)
		other, err := c.Subscribe(t.Context(), "other", stream.ShardName(0), client.Latest())
		must(t, err)
		defer other.Close()

		// Neither a failed start nor the end of a neighbour interrupts the others.
		if _, err := c.Subscribe(t.Context(), "missing", stream.ShardName(0), client.Latest()); stream.CodeOf(err) != stream.CodeNotFound {
			t.Errorf("a stream that does not exist: %v", err)
		}
		must(t, c.DeleteStream(t.Context(), "other"))
		if _, err := other.Next(aMinute(t)); stream.CodeOf(err) != stream.CodeNotFound {
			t.Errorf("a deleted stream: %v", err)
		}
		reshard(t, c, 10)
		fill(t, c, "b", 200)
		next(t, f, 200)
		if shared, own := len(calls.last(subscribeMethod, 100)), len(calls.last(ownSubscribeMethod, 100)); shared != 1 || own != 0 {
			t.Errorf("the client has made %d shared calls and %d others", shared, own)
		}
	})
}

func TestAWideStreamGathersOnOneConnection(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		var mu sync.Mutex
		var calls []*int
		c := testcluster.Start(t, broker.Config{}).Client(t, client.WithConnections(4), interceptStreams(
			func(method string, open func() (grpc.ClientStream, error)) (grpc.ClientStream, error) {
				call, err := open()
				if method != subscribeMethod || err != nil {
					return call, err
				}
				mu.Lock()
				defer mu.Unlock()
				calls = append(calls, new(int))
				return startCounter{call, &mu, calls[len(calls)-1]}, nil
			}))
		const shards = 100
		testcluster.Create(t, c, "s", shards)
		// A background topology lookup also takes a turn on the connections. Use all four, and let the
		// lookups finish before subscribing.
		for range 4 {
			putInto(t, c, 0, shards, nil)
			time.Sleep(100 * time.Millisecond)
		}
		for i := range uint32(shards) {
			sub, err := c.Subscribe(t.Context(), "s", stream.ShardName(i), client.Latest())
			must(t, err)
			defer sub.Close()
		}
		mu.Lock()
		defer mu.Unlock()
		var starts []int
		for _, n := range calls {
			starts = append(starts, *n)
		}
		if slices.Sort(starts); !slices.Equal(starts, []int{4, 4, 4, shards - 12}) {
			t.Errorf("the calls carry %v subscriptions", starts)
		}
	})
}

type startCounter struct {
	grpc.ClientStream

	mu     *sync.Mutex
	starts *int
}

func (s startCounter) SendMsg(m any) error {
	s.mu.Lock()
	for _, command := range m.(*runnelv1.SubscribeShardsRequest).GetCommands() {
		if command.GetStart() != nil {
			*s.starts++
		}
	}
	s.mu.Unlock()
	return s.ClientStream.SendMsg(m)
}

func TestSubscriptionsFallBackToCallsOfTheirOwn(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		n := testcluster.Start(t, broker.Config{})
		type tokenKey struct{}
		var toOld, withMetadata, withToken asked
		old := n.Client(t, toOld.option(), interceptStreams(func(method string, open func() (grpc.ClientStream, error)) (grpc.ClientStream, error) {
			if method == subscribeMethod {
				return nil, status.Error(codes.Unimplemented, "unknown service")
			}
			return open()
		}))
		testcluster.Create(t, old, "s", 4)
		fill(t, old, "a", 40)
		for calls, follow := range map[*asked]func() (*client.Follower, error){
			&toOld: func() (*client.Follower, error) { return old.Follow(t.Context(), "s", client.Horizon()) },
			&withToken: func() (*client.Follower, error) {
				c := n.Client(t, withToken.option(), client.WithDialOptions(grpc.WithChainStreamInterceptor(
					func(ctx context.Context, d *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
						if ctx.Value(tokenKey{}) == nil {
							return nil, status.Error(codes.PermissionDenied, "no token")
						}
						return open(ctx, d, cc, method, opts...)
					})))
				return c.Follow(context.WithValue(t.Context(), tokenKey{}, "secret"), "s", client.Horizon())
			},
			&withMetadata: func() (*client.Follower, error) {
				return n.Client(t, withMetadata.option()).Follow(metadata.AppendToOutgoingContext(t.Context(), "tenant", "a"), "s", client.Horizon())
			},
		} {
			f, err := follow()
			must(t, err)
			next(t, f, 40)
			f.Close()
			if own := len(calls.last(ownSubscribeMethod, 100)); own != 4 {
				t.Errorf("the client has made %d calls for 4 shards", own)
			}
		}
		if tries := len(toOld.last(subscribeMethod, 100)); tries != 1 {
			t.Errorf("the client has asked the old node %d times for a shared call", tries)
		}
	})
}

// byteCounter counts what a shared call receives for each subscription.
type byteCounter struct {
	grpc.ClientStream

	mu    *sync.Mutex
	bytes map[uint64]int
}

func (s byteCounter) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if message, ok := m.(*wire.EventReader); ok && err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, e := range message.Events {
			id, _, _ := e.Peek()
			s.bytes[id] += len(e.Encoded)
		}
	}
	return err
}

func TestAStalledReaderHoldsOnlyItsCreditAndDelaysNoOther(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		const credit, size, records = 64 << 10, 20 << 10, 400 // far more than the windows of the connection
		counter := byteCounter{mu: &sync.Mutex{}, bytes: map[uint64]int{}}
		c := testcluster.Start(t, broker.Config{}).Client(t, interceptStreams(func(_ string, open func() (grpc.ClientStream, error)) (grpc.ClientStream, error) {
			s, err := open()
			return byteCounter{s, counter.mu, counter.bytes}, err
		}))
		testcluster.Create(t, c, "s", 2)
		var subs [2]*client.Subscription
		for i := range subs {
			var err error
			subs[i], err = c.Subscribe(t.Context(), "s", stream.ShardName(uint32(i)), client.Latest(), client.WithCredit(credit))
			must(t, err)
			defer subs[i].Close()
		}
		stalled, busy := subs[0], subs[1]
		for i := range records {
			putInto(t, c, 0, 2, testenv.Noise(fmt.Sprint(i), size))
			putInto(t, c, 1, 2, []byte("busy"))
			began := time.Now()
			if next(t, busy, 1); time.Since(began) > 5*time.Millisecond {
				t.Fatalf("record %d took %v of simulated time", i, time.Since(began))
			}
		}
		counter.mu.Lock()
		if got := counter.bytes[1]; got == 0 || got > credit {
			t.Errorf("the stalled subscription has received %d bytes", got)
		}
		counter.mu.Unlock()
		for i, got := range next(t, stalled, records) {
			if got != string(testenv.Noise(fmt.Sprint(i), size)) {
				t.Fatalf("record %d is wrong", i)
			}
		}
	})
}

// event returns compressible JSON that names its shard and round.
func event(shard, round, size int) []byte {
	return fmt.Appendf(nil, `{"shard":%d,"round":%d,"text":"%s"}`, shard, round, strings.Repeat("lorem ipsum ", size/12))
}

func TestBorrowedRecordsAreOverwrittenAndOthersAreNot(t *testing.T) {
	for name, data := range map[string]func(int) []byte{
		"compressed": func(i int) []byte { return event(0, i, 20<<10) },
		"plain":      func(i int) []byte { return testenv.Noise(fmt.Sprint(i), 20<<10) },
	} {
		t.Run(name, func(t *testing.T) {
			testnet.Simulate(t, func(t *testing.T) {
				type borrower interface {
					reader
					Borrow(context.Context) (*client.BorrowedBatch, error)
				}
				c := testcluster.Start(t, broker.Config{}).Client(t)
				testcluster.Create(t, c, "s", 1)
				sub, err := c.Subscribe(t.Context(), "s", stream.ShardName(0), client.Horizon())
				must(t, err)
				defer sub.Close()
				f, err := c.Follow(t.Context(), "s", client.Horizon())
				must(t, err)
				defer f.Close()
				// Rounds 0 and 3 use Next. The first borrowed batch may have been received before Borrow was called.
				var kept [2][6][]byte
				for round := range 6 {
					putInto(t, c, 0, 1, data(round))
					for i, r := range []borrower{sub, f} {
						if round%3 == 0 {
							b, err := r.Next(aMinute(t))
							must(t, err)
							kept[i][round] = slices.Collect(b.Records())[0].Data
						} else {
							b, err := r.Borrow(aMinute(t))
							must(t, err)
							kept[i][round] = slices.Collect(b.All())[0].Data
						}
						if !bytes.Equal(kept[i][round], data(round)) {
							t.Fatalf("reader %d got a wrong record in round %d", i, round)
						}
					}
				}
				for i := range kept {
					for round, intact := range map[int]bool{0: true, 2: false, 3: true, 4: false, 5: true} {
						if bytes.Equal(kept[i][round], data(round)) != intact {
							t.Errorf("reader %d, round %d: the record should be intact: %v", i, round, intact)
						}
					}
				}
			})
		})
	}
}

func TestConsumerBorrowsOnlyOnRequest(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		c := testcluster.Start(t, broker.Config{}).Client(t)
		testcluster.Create(t, c, "s", 1)
		for group, opts := range map[string][]consumer.Option{"keeps": nil, "borrows": {consumer.WithBorrowing()}} {
			member, err := consumer.New(c, "s", group, append(opts, consumer.WithStart(client.AtTime(time.Now())))...)
			must(t, err)
			got := make(chan []byte)
			running := run(t, member, func(_ context.Context, r consumer.Record) error {
				if !bytes.Equal(r.Data, event(0, 0, 8<<10)) {
					t.Errorf("group %s got a wrong record", group)
				}
				got <- r.Data
				return nil
			})
			putInto(t, c, 0, 1, event(0, 0, 8<<10))
			kept := <-got
			time.Sleep(time.Second)
			if running.stop(t); bytes.Equal(kept, event(0, 0, 8<<10)) != (opts == nil) {
				t.Errorf("group %s has kept %.30q", group, kept)
			}
		}
	})
}

// The shards of a wide replay begin at different places, and have blocks of all forms: dependent on a
// dictionary, plain, compressed alone, and too large for a message.
func TestWideReplayReturnsEveryRecordOnce(t *testing.T) {
	testnet.Simulate(t, func(t *testing.T) {
		const shards, rounds = 60, 300
		c := testcluster.Start(t, broker.Config{TailCacheBytes: 1}).Client(t)
		testcluster.Create(t, c, "s", shards)
		ranges, want := stream.EvenRanges(shards), make([][]client.StoredRecord, shards)
		for round := range rounds {
			var records []client.Record
			for shard := range shards {
				data := event(shard, round, 300)
				switch {
				case shard == 0 && round%100 != 99: // a quiet shard
					continue
				case shard == 1:
					data = testenv.Noise(fmt.Sprint(round), 100+round%7*7000)
				case shard == 2 && round%50 == 0:
					data = event(shard, round, 900<<10)
				case shard%10 == 3:
					data = testenv.Noise(fmt.Sprint(shard, round), 300)
				}
				records = append(records, client.Record{PartitionKey: "k", ExplicitHashKey: &ranges[shard].Start, Data: data})
			}
			results, err := c.PutMany(t.Context(), "s", records)
			must(t, err)
			for i, r := range results {
				want[r.Sequence.Shard] = append(want[r.Sequence.Shard], client.StoredRecord{Sequence: r.Sequence, Data: records[i].Data})
			}
			time.Sleep(time.Second)
		}
		var readers sync.WaitGroup
		defer readers.Wait()
		for shard, want := range want {
			want = want[shard%4*len(want)/5:]
			readers.Go(func() {
				sub, err := c.Subscribe(t.Context(), "s", stream.ShardName(uint32(shard)), client.AtPosition(want[0].Sequence.Position), client.WithCredit(4<<10<<(shard%9)))
				for err == nil && len(want) > 0 {
					var b *client.BorrowedBatch
					if b, err = sub.Borrow(aMinute(t)); err != nil {
						break
					}
					for r := range b.All() {
						if len(want) == 0 || r.Sequence != want[0].Sequence || !bytes.Equal(r.Data, want[0].Data) {
							t.Errorf("shard %d has a wrong record at %d", shard, r.Sequence.Position)
							return
						}
						want = want[1:]
					}
				}
				if err != nil {
					t.Errorf("shard %d lacks %d records: %v", shard, len(want), err)
				}
			})
		}
	})
}
