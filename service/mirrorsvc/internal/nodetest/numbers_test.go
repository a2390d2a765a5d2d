package nodetest

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/node"
	mirrorv1 "github.com/runnel-io/runnel/proto/mirror/v1"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// shown has the members of the Kinesis API's responses that these tests look at.
type shown struct {
	SequenceNumber, ShardIterator string
	Records                       []struct{ SequenceNumber string }
	Shards                        []struct {
		SequenceNumberRange struct{ StartingSequenceNumber, EndingSequenceNumber string }
	}
}

func (s *site) kinesis(operation string, in map[string]any) (out shown) {
	s.t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return s.user.Dial(ctx, addr) }}
	c := awsjson.Client{
		API: awsjson.Kinesis, Endpoint: s.httpURL(), Region: "us-east-1", HTTP: &http.Client{Transport: transport},
		Credentials: credentials.NewStaticCredentialsProvider("test", "test", ""),
	}
	s.check(c.Do(s.ctx, operation, in, &out))
	return out
}

// shownAfter returns the numbers that the Kinesis API shows after one in a shard of "s".
func (s *site) shownAfter(shard uint32, number string) (numbers []string) {
	s.t.Helper()
	token := s.kinesis("GetShardIterator", map[string]any{
		"StreamName": "s", "ShardId": stream.ShardName(shard), "ShardIteratorType": "AFTER_SEQUENCE_NUMBER", "StartingSequenceNumber": number,
	}).ShardIterator
	for _, r := range s.kinesis("GetRecords", map[string]any{"ShardIterator": token}).Records {
		numbers = append(numbers, r.SequenceNumber)
	}
	return numbers
}

// copyNumbers creates a copy "s" of one shard, whose records have foreign numbers.
func (s *site) copyNumbers(numbers ...string) (stream.StreamID, error) {
	id, err := s.broker().Mirrors().Create(s.ctx, mirror.Create{Mirror: "first", Stream: mirror.Stream{
		Name: "s", Identity: "source", CreatedMs: s.now().UnixMilli(), RetentionHours: 24,
		Shards: []mirror.Shard{{Range: stream.EvenRanges(1)[0], Parent: -1, Adjacent: -1, StartNumber: "1"}},
	}})
	s.check(err)
	a := mirror.Append{Shard: stream.ShardID{Stream: id}}
	for _, number := range numbers {
		a.Records = append(a.Records, mirror.Record{Record: stream.Record{PartitionKey: "k", Data: []byte(number)}, Number: number, ArrivedMs: s.now().UnixMilli()})
	}
	return id, errOf(s.broker().Mirrors().Append(s.ctx, a))
}

func TestNumbersRiseThroughAPromotion(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b, longest := w.site(3), w.site(1), strings.Repeat("7", 129)
		id, err := a.copyNumbers("5", longest)
		w.check(err)
		b.mirror("m", a, "s")
		w.awaitEqual(a, b, "s")
		for r, err := range a.client.ReadShard(w.ctx, "s", stream.ShardName(0), client.AtText(longest)) {
			if w.check(err); string(r.Data) != longest {
				t.Errorf("gRPC begins with %s", r.Data)
			}
		}

		w.check(a.broker().Mirrors().Promote(w.ctx, id))
		put := func(after string) string {
			return a.kinesis("PutRecord", map[string]any{"StreamName": "s", "PartitionKey": "k", "ExplicitHashKey": "0", "Data": "eA==", "SequenceNumberForOrdering": after}).SequenceNumber
		}
		first := put(longest)
		second := a.kinesis("PutRecords", map[string]any{"StreamName": "s", "Records": []map[string]string{{"PartitionKey": "k", "Data": "eA=="}}}).Records[0].SequenceNumber
		a.rescale("s", 2)
		third := put(second)
		w.awaitEqual(a, b, "s")
		for _, s := range []*site{a, b} {
			shards := s.kinesis("ListShards", map[string]any{"StreamName": "s"}).Shards
			start := shards[1].SequenceNumberRange.StartingSequenceNumber
			order := []string{longest, first, second, shards[0].SequenceNumberRange.EndingSequenceNumber, start, third}
			if !slices.IsSortedFunc(order, mirror.CompareNumbers) || !mirror.ValidNumber(third) {
				t.Errorf("the numbers are %v", order)
			}
			if got := slices.Concat(s.shownAfter(0, longest), s.shownAfter(0, first), s.shownAfter(1, start)); !slices.Equal(got, []string{first, second, second, third}) {
				t.Errorf("put %s, %s and %s, but read %v", first, second, third, got)
			}
		}

		conn, err := grpc.NewClient("passthrough:///"+a.addrs(grpcPort)[0], grpc.WithContextDialer(w.user.Dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
		w.check(err)
		defer conn.Close()
		for number, behind := range map[string]uint64{longest: 2, first: 1} {
			resp, err := runnelv1.NewTrafficServiceClient(conn).GetLag(w.ctx, &runnelv1.GetLagRequest{
				Stream: "s", Verify: true, Checkpoints: []*runnelv1.LagCheckpoint{{Shard: stream.ShardName(0), SequenceNumber: number}},
			})
			if w.check(err); resp.Lags[0].Records != behind || !resp.Lags[0].RecordExists {
				t.Errorf("the lag after %s is %v", number, resp)
			}
			call, err := runnelv1.NewBrowseServiceClient(conn).BrowseRecords(w.ctx, &runnelv1.BrowseRecordsRequest{
				Stream: "s", Shard: stream.ShardName(0), Start: &runnelv1.BrowseRecordsRequest_Sequence{Sequence: number},
			})
			w.check(err)
			if page, err := call.Recv(); err != nil || len(page.Records) != int(behind)+1 {
				t.Errorf("a search for %s finds %v, %v", number, page, err)
			}
		}
	})
}

func TestLargeNumbersNeedFormatVersion7(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		s := w.site(3, func(cfg *node.Config) { cfg.Broker.Supports = 6 })
		id, err := s.copyNumbers(strings.Repeat("7", 57))
		w.wantError(err, stream.CodeInvalidArgument, "format version 7")
		old := stream.Sequence{CreatedSec: 1000, Position: 9}.String()
		w.check(errOf(s.copyNumbers(old)))
		w.check(s.broker().Mirrors().Promote(w.ctx, id))
		put := s.kinesis("PutRecord", map[string]any{"StreamName": "s", "PartitionKey": "k", "Data": "eA=="}).SequenceNumber
		if got := s.shownAfter(0, old); len(put) != len(old) || put <= old || !slices.Equal(got, []string{put}) {
			t.Errorf("put %s after %s, and read %v", put, old, got)
		}
	})
}

func TestExpiryOvertakesAForeignCheckpoint(t *testing.T) {
	for checkpoint, overtaken := range map[string]bool{"5": true, "700": false} {
		simulate(t, func(t *testing.T, w *world) {
			s := w.site(1)
			id, err := s.copyNumbers("5", "60")
			w.check(err)
			w.skip(2 * time.Hour)
			last := mirror.Place{Position: 2, Number: "60"}
			later := mirror.Record{Record: stream.Record{PartitionKey: "k"}, Number: "700", ArrivedMs: w.now().UnixMilli()}
			w.check(errOf(s.broker().Mirrors().Append(w.ctx, mirror.Append{Shard: stream.ShardID{Stream: id}, After: last, Records: []mirror.Record{later}})))
			w.check(s.broker().Mirrors().Promote(w.ctx, id))
			s.createAppTable()
			s.work(checkpoint)
			w.skip(22*time.Hour - 4*time.Minute) // the leases are listed once records are about to expire
			time.Sleep(time.Minute)
			w.skip(time.Hour)
			time.Sleep(2 * time.Minute)
			if got := s.alarms(health.ExpiredUnread); strings.Contains(got, "KCL application app") != overtaken || strings.Contains(got, "could not be determined") {
				t.Errorf("with checkpoint %s, the alarms are %q", checkpoint, got)
			}
		})
	}
}

func TestMirrorContinuesAfterExpiredGenerations(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 8)
		a.put("s", 20)
		b.mirror("m", a, "s")
		b.awaitStatus("m", "it has caught up", caughtUp)
		b.pause("m")
		for _, shards := range []int{4, 2, 1} {
			a.rescale("s", shards)
			a.put("s", 5)
		}
		w.skip(25 * time.Hour)
		time.Sleep(5 * time.Second)
		a.put("s", 3)
		b.resume("m")
		copied, err := b.broker().Mirrors().Describe(w.ctx, "s")
		w.check(err)
		w.await("the copy has the last shard", func() error {
			return errOf(b.broker().Mirrors().Progress(w.ctx, copied.ID, 14))
		})
		if m := b.awaitStatus("m", "it has caught up", caughtUp); m.GetUnacknowledgedGaps() == 0 {
			t.Errorf("no gap in %v", m)
		}
		if report := b.compareWith(a.asSource()); !report.Equal() {
			t.Errorf("verify reports %+v", report)
		}
		b.promote("m", false)
		want, errA := a.dump("s")
		got, errB := b.dump("s")
		if len(want) != 4 || len(got) < 4 || !slices.Equal(got[len(got)-3:], want[1:]) {
			t.Errorf("the source has %q, %v, and the copy %q, %v", want, errA, got, errB)
		}
	})
}

func TestPromotionWithoutRoomForItsNumbersDoesNotBegin(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		w.check(errOf(a.copyNumbers(strings.Repeat("9", 129))))
		b.mirror("m", a, "s")
		w.awaitEqual(a, b, "s")
		for _, force := range []bool{false, true} {
			w.wantError(b.beginPromotion("m", force), stream.CodeInvalidArgument, "129 digits")
		}
		w.check(errOf(b.client.MirrorStreams().DropMirrorStreams(w.ctx, &runnelv1.DropMirrorStreamsRequest{Name: "m", Streams: []string{"s"}, DeleteCopies: true})))
	})
}

func TestPromotionThatLosesTheRoomForItsNumbersCanBeAborted(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		b, aws := w.site(1), w.modelSource(awsmodel.Options{Numbers: awsmodel.Published}, 1)
		number, largest := aws.stream.Put("k", nil).Number, strings.Repeat("9", 129)
		aws.spec.From = w.serve(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			reply := httptest.NewRecorder()
			if aws.ServeHTTP(reply, r); strings.Contains(reply.Body.String(), number) && time.Since(w.begun) < time.Minute {
				http.Error(out, "", http.StatusServiceUnavailable)
				return
			}
			out.WriteHeader(reply.Code)
			_, _ = io.WriteString(out, strings.ReplaceAll(reply.Body.String(), number, largest))
		}))
		w.check(b.tryMirror("m", aws.spec))
		w.check(b.beginPromotion("m", false))
		time.Sleep(time.Minute)
		b.awaitBlocked("129 digits")
		w.check(errOf(b.client.Mirrors().AbortMirrorPromotion(w.ctx, &runnelv1.AbortMirrorPromotionRequest{Name: "m"})))
	})
}

func TestAnOlderStandbyCannotMirrorANumberPrefix(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a := w.site(1)
		id, err := a.copyNumbers(strings.Repeat("4", 56))
		w.check(err)
		conn, err := grpc.NewClient("passthrough:///"+a.grpcAddr(), grpc.WithContextDialer(w.user.Dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
		w.check(err)
		defer conn.Close()
		describe := func() error {
			return wire.FromStatus(errOf(mirrorv1.NewSourceServiceClient(conn).Describe(w.ctx, &mirrorv1.DescribeRequest{Stream: "s"})))
		}
		w.check(describe())
		w.check(a.broker().Mirrors().Promote(w.ctx, id))
		w.wantError(describe(), stream.CodeInUse, "upgrade")
	})
}

// The source was itself promoted from a stream with short numbers, and then split one of its two shards. So it lists
// the first two shards as foreign, and the last two as its own.
func TestCopyKeepsTheNumbersOfAPartlyForeignSource(t *testing.T) {
	for name, c := range map[string]struct {
		expired  bool
		aheadSec int64 // of the source's clock, when it created the first shard
	}{
		"a record":                       {},
		"a checkpoint":                   {expired: true},
		"a record from a fast clock":     {aheadSec: 100_000},
		"a checkpoint from a fast clock": {expired: true, aheadSec: 100_000},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, w *world) {
				a, b, ranges := w.site(1), w.site(1), stream.EvenRanges(2)
				createdSec := w.now().Unix() + c.aheadSec
				id, err := a.broker().Mirrors().Create(w.ctx, mirror.Create{Mirror: "first", Stream: mirror.Stream{
					Name: "s", Identity: "source", CreatedMs: w.now().UnixMilli(), RetentionHours: 24, Shards: []mirror.Shard{
						{Range: ranges[0], Parent: -1, Adjacent: -1, StartNumber: "1", CreatedSec: createdSec},
						{Index: 1, Range: ranges[1], Parent: -1, Adjacent: -1, StartNumber: "2"},
					},
				}})
				w.check(err)
				w.check(a.broker().Mirrors().Promote(w.ctx, id))
				put := func(s *site, at stream.HashKey) string {
					return s.kinesis("PutRecord", map[string]any{"StreamName": "s", "PartitionKey": "k", "ExplicitHashKey": at.String(), "Data": "eA=="}).SequenceNumber
				}
				checkpoint := stream.Sequence{CreatedSec: createdSec, Position: 1, ArrivedSec: w.now().Unix()}.String()
				if !c.expired {
					checkpoint = put(a, ranges[0].Start)
				}
				a.createAppTable()
				a.work(checkpoint)
				w.check(a.client.SplitShard(w.ctx, "s", stream.ShardName(1), stream.EvenRanges(4)[3].Start))
				w.check(errOf(a.client.WaitActive(w.ctx, "s")))
				first, second := put(a, stream.MaxHashKey), put(a, stream.MaxHashKey)
				time.Sleep(5 * time.Second) // the copy is younger than all of the shards

				w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: w.gatewayTo(a), Streams: []string{"s"}, LeaseTables: []string{"app"}, LeaseEndpoint: a.httpURL()}))
				b.awaitStatus("m", "the lease is not held back", func(m *runnelv1.Mirror) bool {
					return m.GetLeaseTables()[0].GetLeases() == 1 && m.GetLeaseTables()[0].GetHeldBack() == 0
				})
				b.wantConsumers("lease table app 1+0  \n")
				b.promote("m", false)
				next := put(b, ranges[0].Start)
				if got := b.shownAfter(0, checkpoint); !slices.Equal(got, []string{next}) || mirror.CompareNumbers(next, checkpoint) <= 0 {
					t.Errorf("after checkpoint %s, a reader gets %v, want %s", checkpoint, got, next)
				}
				if got := b.shownAfter(3, first); !slices.Equal(got, []string{second}) {
					t.Errorf("after %s, a reader gets %v, want %s", first, got, second)
				}
				if strings.Contains(w.log.String(), renumbered) {
					t.Error("the log reports changed numbers")
				}
			})
		})
	}
}

// Once the source's foreign shards and their children have expired, only the copy shows that the stream had any.
func TestCopyStaysForeignAfterExpiredGenerations(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		id, err := a.copyNumbers("5")
		w.check(err)
		w.check(a.broker().Mirrors().Promote(w.ctx, id))
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: w.gatewayTo(a), Streams: []string{"s"}}))
		b.awaitStatus("m", "it has caught up", caughtUp)
		b.pause("m")
		a.rescale("s", 2)
		a.rescale("s", 1)
		w.skip(25 * time.Hour)
		time.Sleep(5 * time.Second)
		b.resume("m")
		listed := a.kinesis("ListShards", map[string]any{"StreamName": "s"}).Shards
		if len(listed) != 1 {
			t.Fatalf("the source lists %v", listed)
		}
		w.await("the copy has the last shard with the source's starting number", func() error {
			copied, err := b.broker().Mirrors().Describe(w.ctx, "s")
			if w.check(err); copied.Shards[len(copied.Shards)-1].StartNumber != listed[0].SequenceNumberRange.StartingSequenceNumber {
				return fmt.Errorf("the copy has %+v", copied.Shards)
			}
			return nil
		})
	})
}

const renumbered = "now have longer sequence numbers"

// Release 0.3.0 made copies in which only some shards are foreign.
func TestPromotionReportsThatItRenumbersAPartlyForeignCopy(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		s, ranges := w.site(1), stream.EvenRanges(2)
		id, err := s.broker().Mirrors().Create(w.ctx, mirror.Create{Mirror: "m", Stream: mirror.Stream{
			Name: "s", Identity: "source", CreatedMs: w.now().UnixMilli(), RetentionHours: 24, Shards: []mirror.Shard{
				{Range: ranges[0], Parent: -1, Adjacent: -1, StartNumber: strings.Repeat("7", 57)},
				{Index: 1, Range: ranges[1], Parent: -1, Adjacent: -1, CreatedSec: w.now().Unix()},
			},
		}})
		w.check(err)
		w.check(s.broker().Mirrors().Promote(w.ctx, id))
		if n := strings.Count(w.log.String(), renumbered); n != 1 {
			t.Errorf("the log has %d reports", n)
		}
	})
}
