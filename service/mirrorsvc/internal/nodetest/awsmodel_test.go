package nodetest

import (
	"context"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// move is a mirror "m" of the stream "orders", from the model of AWS to a node.
type move struct {
	*site
	aws     *awsmodel.Service
	orders  *awsmodel.Stream
	url     string
	kinesis awsjson.Client // of the node
	// rejected has the numbers that are above a promoted copy's own, because it could not see them.
	rejected map[string]bool
}

// newMove creates the source's stream 30 days ago, and leaves the model's clock there.
func newMove(w *world, o awsmodel.Options, shards int) *move {
	o.Now = w.now
	m := &move{site: w.site(1), aws: awsmodel.New(o), rejected: map[string]bool{}}
	m.url = w.serve(m.aws)
	m.aws.Ago(30 * 24 * time.Hour)
	m.orders = m.aws.CreateStream("orders", shards)
	m.kinesis = awsjson.Client{
		API: awsjson.Kinesis, Endpoint: m.httpURL(), Region: "us-east-1", Credentials: credentials.NewStaticCredentialsProvider("a", "b", ""),
		HTTP: &http.Client{Transport: w.transport()},
	}
	return m
}

// serve returns the URL of a new host that runs a handler.
func (w *world) serve(h http.Handler) string {
	host := w.fabric.AddHost()
	listener, err := host.Listen(httpPort)
	w.check(err)
	server := &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	w.t.Cleanup(func() { _ = server.Close() })
	return "http://" + host.Addr(httpPort)
}

func (w *world) transport() *http.Transport {
	t := &http.Transport{DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return w.user.Dial(ctx, addr) }}
	w.t.Cleanup(t.CloseIdleConnections)
	return t
}

func (m *move) begin(fanOut bool) {
	m.aws.Ago(0)
	m.await("the mirror is created", func() error {
		return m.tryMirror("m", &runnelv1.MirrorSpec{From: m.url, Streams: []string{"orders"}, FanOut: fanOut, ReadShare: 1})
	})
}

// churn puts some records at the source, and may split or merge shards.
func (m *move) churn(rng *rand.Rand) {
	for range rng.IntN(12) {
		m.orders.Put(fmt.Sprint(rng.Int()), fmt.Append(nil, rng.Int()))
	}
	open := m.orders.Open()
	switch i := rng.IntN(len(open)); {
	case rng.IntN(3) == 0:
		m.orders.Split(open[i])
	case i > 0 && rng.IntN(2) == 0:
		m.orders.Merge(open[i-1], open[i])
	}
}

type members = map[string]any

// read returns a shard of the node from a position to its present end, through the Kinesis API.
func (m *move) read(shard int, kind string, position members) (all []awsmodel.Record, _ error) {
	in := members{"StreamName": "orders", "ShardId": awsmodel.ShardID(shard), "ShardIteratorType": kind}
	for name, value := range position {
		in[name] = value
	}
	var it struct{ ShardIterator string }
	err := m.kinesis.Do(m.ctx, "GetShardIterator", in, &it)
	for err == nil && it.ShardIterator != "" {
		var out struct {
			Records []struct {
				SequenceNumber, PartitionKey string
				Data                         []byte
				ApproximateArrivalTimestamp  float64
			}
			NextShardIterator string
		}
		if err = m.kinesis.Do(m.ctx, "GetRecords", it, &out); len(out.Records) == 0 {
			break
		}
		for _, r := range out.Records {
			arrived := time.UnixMilli(int64(math.Round(r.ApproximateArrivalTimestamp * 1000)))
			all = append(all, awsmodel.Record{Shard: shard, Number: r.SequenceNumber, PartitionKey: r.PartitionKey, Data: r.Data, Arrived: arrived})
		}
		it.ShardIterator = out.NextShardIterator
	}
	return all, err
}

func (m *move) expect(shard int, kind string, position members, want []awsmodel.Record) error {
	got, err := m.read(shard, kind, position)
	if err == nil && fmt.Sprint(got) != fmt.Sprint(want) {
		err = fmt.Errorf("got %d records, want %d:\n%v\n%v", len(got), len(want), got, want)
	}
	if err != nil {
		return fmt.Errorf("shard %d, %s %v: %w", shard, kind, position, err)
	}
	return nil
}

func (m *move) awaitCopied() {
	m.t.Helper()
	for i, sh := range m.orders.Shards() {
		if !sh.Expired {
			m.await("the shard is copied", func() error {
				if err := m.expect(i, "TRIM_HORIZON", nil, sh.Records[sh.Trimmed:]); err != nil {
					return fmt.Errorf("%w\nthe status is %v", err, m.status("m"))
				}
				return nil
			})
		}
	}
}

func compareDecimal(a, b string) int {
	x, _ := new(big.Int).SetString(a, 10)
	y, _ := new(big.Int).SetString(b, 10)
	return x.Cmp(y)
}

// givenOut returns the numbers that a consumer can have of a shard, with a sample of the continuation numbers.
func givenOut(sh awsmodel.Shard) []string {
	numbers := []string{sh.Start}
	for _, r := range sh.Records {
		numbers = append(numbers, r.Number)
	}
	for i, number := range slices.Backward(sh.Continuations) {
		if later := len(sh.Continuations) - 1 - i; later%(1+len(sh.Continuations)/4) == 0 {
			numbers = append(numbers, number)
		}
	}
	if sh.End != "" {
		numbers = append(numbers, sh.End)
	}
	return numbers
}

// checkPositions reads from the source's numbers. added has the records that were put after a promotion.
func (m *move) checkPositions(added map[int][]awsmodel.Record) {
	m.t.Helper()
	for i, sh := range m.orders.Shards() {
		if sh.Expired {
			continue
		}
		for _, number := range givenOut(sh) {
			if m.rejected[number] {
				continue
			}
			for least, kind := range []string{"AT_SEQUENCE_NUMBER", "AFTER_SEQUENCE_NUMBER"} {
				want := slices.DeleteFunc(slices.Clone(sh.Records[sh.Trimmed:]), func(r awsmodel.Record) bool { return compareDecimal(r.Number, number) < least })
				var err error
				// A copy asks for a retry until it knows that no record up to the number is still to come.
				m.await("the number is resolved", func() error {
					if err = m.expect(i, kind, members{"StartingSequenceNumber": number}, append(want, added[i]...)); added == nil && awsjson.Is(err, "ServiceUnavailable") {
						return err
					}
					return nil
				})
				m.check(err)
			}
		}
	}
}

// checkTimes makes sure that the copy has not moved records to the time at which they were copied.
func (m *move) checkTimes(disorder time.Duration) {
	m.t.Helper()
	for i, sh := range m.orders.Shards() {
		if kept := sh.Records[sh.Trimmed:]; len(kept) > 0 {
			if later := kept[len(kept)-1].Arrived.Add(disorder + time.Minute); later.Before(m.now().Add(-time.Minute)) {
				m.check(m.expect(i, "AT_TIMESTAMP", members{"Timestamp": later.Unix()}, nil))
			}
		}
	}
}

// beyondMargin reports whether a number is at least two digits longer than all that an open shard shows to a mirror.
// A continuation number or an expired record's can be, and no copy can foresee that.
func beyondMargin(sh awsmodel.Shard, number string) bool {
	shown := sh.Start
	if len(sh.Records) > sh.Trimmed {
		shown = sh.Records[len(sh.Records)-1].Number
	}
	return len(number) >= len(shown)+2
}

// putAfterPromotion adds a record to each open shard, and checks its number.
func (m *move) putAfterPromotion() map[int][]awsmodel.Record {
	m.t.Helper()
	var listing struct {
		Shards []struct {
			ShardID      string
			HashKeyRange struct{ StartingHashKey string }
		}
	}
	m.check(m.kinesis.Do(m.ctx, "ListShards", members{"StreamName": "orders", "ShardFilter": members{"Type": "AT_LATEST"}}, &listing))
	added, shards := map[int][]awsmodel.Record{}, m.orders.Shards()
	for _, listed := range listing.Shards {
		i := slices.IndexFunc(shards, func(sh awsmodel.Shard) bool { return sh.ID == listed.ShardID })
		var put struct{ SequenceNumber string }
		m.check(m.kinesis.Do(m.ctx, "PutRecord", members{"StreamName": "orders", "PartitionKey": "k", "Data": []byte("new"), "ExplicitHashKey": listed.HashKeyRange.StartingHashKey}, &put))
		for _, number := range givenOut(shards[i]) {
			above := compareDecimal(put.SequenceNumber, number) <= 0
			if len(put.SequenceNumber) > 129 || above && !beyondMargin(shards[i], number) {
				m.t.Fatalf("%s has issued %s after the source's %s", listed.ShardID, put.SequenceNumber, number)
			}
			if m.rejected[number] = above; above { // a reader must get an error, and not skip the new record
				if records, err := m.read(i, "AFTER_SEQUENCE_NUMBER", members{"StartingSequenceNumber": number}); !awsjson.Is(err, "InvalidArgument") {
					m.t.Fatalf("%s has issued %s, and a read after %s returns %v, %v", listed.ShardID, put.SequenceNumber, number, records, err)
				}
			}
		}
		records, err := m.read(i, "AT_SEQUENCE_NUMBER", members{"StartingSequenceNumber": put.SequenceNumber})
		if m.check(err); len(records) != 1 || records[0].Number != put.SequenceNumber {
			m.t.Fatalf("the record %s reads as %v", put.SequenceNumber, records)
		}
		added[i] = records
	}
	if len(added) != len(m.orders.Open()) {
		m.t.Fatalf("the copy has the open shards %v, and the source %v", listing.Shards, m.orders.Open())
	}
	return added
}

func TestMoveFromAnyKinesis(t *testing.T) {
	for i := range testenv.Size(3, 100) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				o := awsmodel.Wild(w.rng.Uint64())
				o.EmptyRun = min(o.EmptyRun, 10) // simulated time is not free
				t.Logf("the model has %+v", o)
				m, rng := newMove(w, o, 1+w.rng.IntN(2)), rand.New(rand.NewPCG(o.Seed, 3))
				for _, hours := range []time.Duration{400, 50, 30, 20, 10, 1} {
					m.aws.Ago(hours * time.Hour)
					m.churn(rng)
				}
				m.begin(rng.IntN(2) == 0)
				for range 3 {
					time.Sleep(time.Duration(rng.IntN(5000)) * time.Millisecond)
					if m.churn(rng); rng.IntN(4) == 0 {
						m.kill()
						m.start()
					}
				}
				m.awaitCopied()
				m.awaitStatus("m", "it has caught up", caughtUp)
				m.checkPositions(nil)
				m.checkTimes(o.Disorder)

				m.churn(rng)
				if status := m.promote("m", false); len(status.GetStreams()[0].GetGaps()) > 0 {
					t.Errorf("nothing has expired unread, but the status is %v", status)
				}
				m.checkPositions(m.putAfterPromotion())
			})
		})
	}
}

func TestMoveContinuesAfterShardsHaveExpiredUnread(t *testing.T) {
	for i := range testenv.Size(2, 50) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				o := awsmodel.Wild(w.rng.Uint64())
				o.EmptyRun = min(o.EmptyRun, 10)
				t.Logf("the model has %+v", o)
				m, rng := newMove(w, o, 2), rand.New(rand.NewPCG(o.Seed, 3))
				m.begin(rng.IntN(2) == 0)
				m.churn(rng)
				m.awaitCopied()
				m.awaitStatus("m", "it has caught up", caughtUp)
				time.Sleep(15 * time.Second) // until the mirror has stored how far it is; skip does not move a reader's clock
				m.pause("m")
				time.Sleep(time.Second)
				m.orders.Put("lost", nil)
				for range 6 {
					m.churn(rng)
					w.skip(7 * time.Hour)
				}
				m.resume("m")
				m.awaitCopied()
				if status := m.awaitStatus("m", "it has caught up", caughtUp); len(status.GetStreams()[0].GetGaps()) == 0 {
					t.Errorf("a record has expired unread, but the status is %v", status)
				}
				m.checkPositions(nil)
			})
		})
	}
}

// Release 7b90a02 took every source with a QueueCount for a Runnel.
func TestCopyThatTookAWSForARunnelSaysWhyItStops(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		m := newMove(w, awsmodel.Options{Numbers: awsmodel.Published, QueueCount: true}, 1)
		iterator := stream.Keyring{}.SealIterator(stream.Iterator{StreamName: "orders"})
		m.aws.Reply("GetShardIterator", fmt.Sprintf(`{"ShardIterator":%q}`, iterator))
		m.aws.Reply("GetRecords", awsmodel.Failure("InternalFailure"))
		m.begin(false)
		m.kill()
		m.aws.Reply("GetShardIterator", "")
		m.aws.Reply("GetRecords", "")
		for range 20 {
			m.orders.Put("k", nil)
		}
		m.start()
		if status := m.awaitState("m", stateStopped); !strings.Contains(status.String(), "took the source for a Runnel") {
			t.Errorf("the status is %v", status)
		}
	})
}

func TestLateRecordStaysAboveTheWatermarkAfterARestart(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		m := newMove(w, awsmodel.Options{}, 1)
		m.begin(false)
		time.Sleep(20 * time.Second)
		complete := members{"Timestamp": w.now().Add(-7 * time.Second).Unix()}
		m.check(m.expect(0, "AT_TIMESTAMP", complete, nil))
		m.kill()
		m.aws.Ago(15 * time.Second)
		late := m.orders.Put("k", []byte("late"))
		m.aws.Ago(0)
		m.start()
		m.awaitCopied()
		m.await("the copy is complete again", func() error { return errOf(m.read(0, "AT_TIMESTAMP", complete)) })
		m.check(m.expect(0, "AT_TIMESTAMP", complete, []awsmodel.Record{late}))
	})
}

func TestCopierAndVerifyKeepTheirPlaceAmongEmptyPages(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		m := newMove(w, awsmodel.Options{}, 1)
		m.aws.Ago(time.Hour)
		m.orders.Put("k", nil)
		m.orders.Idle(0, 30)
		m.orders.Put("k", nil)
		reads := 0
		m.aws.Edit("GetRecords", func(response awsmodel.Object) {
			if reads++; reads%10 == 0 {
				clear(response)
			}
		})
		m.begin(false)
		m.awaitCopied()
		m.pause("m")
		call, err := m.client.Mirrors().VerifyMirror(w.ctx, &runnelv1.VerifyMirrorRequest{Name: "m"})
		w.check(err)
		report, err := call.Recv()
		if w.check(err); report.GetProblem() != "" || report.GetSource().GetRecords() != 2 {
			t.Errorf("got %v", report)
		}
	})
}

// gatewayTo returns the URL of a proxy that hides a site's gRPC port.
func (w *world) gatewayTo(s *site) string {
	return w.serve(&httputil.ReverseProxy{Transport: w.transport(), Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host, r.Out.URL.Path = "http", s.addrs(httpPort)[0], "/"
	}})
}

func TestRunnelBehindAGatewayIsRecognized(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 1)
		a.put("orders", 10)
		a.rescale("orders", 2)
		a.put("orders", 10)
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: w.gatewayTo(a), Streams: []string{"orders"}}))
		w.awaitEqual(a, b, "orders") // in the numbers of the native API
	})
}

func TestCheckpointsDoNotRenumberARunnelBehindAGateway(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		checkpoint, last := a.putLast(), a.putLast()
		a.createAppTable()
		a.work(checkpoint)
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: w.gatewayTo(a), Streams: []string{"s"}, LeaseTables: []string{"app"}, LeaseEndpoint: a.httpURL()}))
		b.promote("m", false)
		b.awaitFreeLease(checkpoint)
		if got := b.shownAfter(0, checkpoint); len(got) != 1 || got[0] != last {
			t.Errorf("after checkpoint %s, a reader gets %v, want %s", checkpoint, got, last)
		}
	})
}
