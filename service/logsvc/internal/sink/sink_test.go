package sink

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/aws/logsink"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/logsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// storage keeps messages by "GROUP STREAM". Puts to the group "down" hang while down is set.
type storage struct {
	Storage
	down     atomic.Bool
	mu       sync.Mutex
	messages map[string][]string
}

func (*storage) Group(_ context.Context, _ stream.Realm, name string) (*store.Group, error) {
	return &store.Group{Name: name}, nil
}

func (*storage) Stream(_ context.Context, _ *store.Group, name string) (*store.Stream, error) {
	return &store.Stream{Name: name}, nil
}

func (s *storage) Append(ctx context.Context, g *store.Group, batches ...store.Batch) (int, error) {
	if g.Name == "down" && s.down.Load() {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range batches {
		for _, e := range b.Events {
			s.messages[g.Name+" "+b.Stream.Name] = append(s.messages[g.Name+" "+b.Stream.Name], e.Message)
		}
	}
	return len(batches), nil
}

// stored returns what a sink has stored after write has returned and the sink has stopped.
func stored(t *testing.T, write func(*Sink, *storage)) map[string][]string {
	to := &storage{messages: map[string][]string{}}
	synctest.Test(t, func(t *testing.T) {
		s := New(&service.Env{Now: time.Now, Logger: slog.New(slog.DiscardHandler)}, to)
		ctx, stop := context.WithCancel(t.Context())
		go func() {
			defer stop()
			write(s, to)
		}()
		if s.Run(ctx); s.share.Used() != 0 || len(s.buffers) != 0 {
			t.Errorf("%d bytes and %d buffers are left", s.share.Used(), len(s.buffers))
		}
	})
	return to.messages
}

func entry(group, text string) logsink.Entry {
	return logsink.Entry{ARN: "arn:aws:glue:r:1:crawler/s", Group: group, Text: text}
}

func TestNames(t *testing.T) {
	long := strings.Repeat("€", maxEventBytes/3)
	got := stored(t, func(s *Sink, _ *storage) {
		s.instance = "id"
		for _, arn := range []string{"lambda:r:1:function:f", "firehose:r:1:deliverystream/d", "glue:r:1:crawler/c", "kinesisanalytics:r:1:application/a", "bad"} {
			s.Write(logsink.Entry{ARN: "arn:aws:" + arn, Text: "\xff"})
		}
		s.Write(entry("no:colon", "x"))
		s.Write(entry("long", long+"€"))
	})
	if want := (map[string][]string{
		"/aws/lambda/f 2000/01/01/[$LATEST]id": {"?\n"}, "/aws/kinesisfirehose/d DestinationDelivery": {"?"}, "/aws-glue/crawlers c": {"?"},
		"/aws/kinesis-analytics/a kinesis-analytics-log-stream": {"?"}, "long s": {long, "€"},
	}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %.60q", got)
	}
}

func TestFloodIsBoundedAndReported(t *testing.T) {
	const lines = 10_000
	got := stored(t, func(s *Sink, to *storage) {
		to.down.Store(true)
		for i := range lines {
			s.Write(entry("down", fmt.Sprintf("%01000d", i)))
		}
		if used := s.share.Used(); used > maxGroupBytes+2*batchOverhead {
			t.Errorf("the sink holds %d bytes", used)
		}
		s.Write(entry("quiet", "kept"))
		time.Sleep(giveUpAfter / 2)
		to.down.Store(false)
		time.Sleep(2 * flushTimeout)
	})
	flood := got["down s"]
	kept := len(flood) - 1
	if len(got["quiet s"]) != 1 || kept < 3000 || !slices.IsSorted(flood) || !strings.Contains(flood[kept], fmt.Sprintf("dropped %d log", lines-kept)) {
		t.Errorf("got %q, and %d lines before %.100q", got["quiet s"], kept, flood[kept])
	}
}

func TestLongOutageDropsEntries(t *testing.T) {
	stored(t, func(s *Sink, to *storage) {
		to.down.Store(true)
		s.Write(entry("down", "x"))
		if time.Sleep(2 * giveUpAfter); s.Dropped.Load() != 1 {
			t.Errorf("%d dropped", s.Dropped.Load())
		}
	})
}
