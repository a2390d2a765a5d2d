package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// sites are two Runnel clusters of three nodes.
type sites struct {
	b              *testing.B
	ctx            context.Context
	source, target *runnel
	operator       *client.Client // of the target
}

func startSites(b *testing.B) *sites {
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true"} {
		b.Setenv(name, value)
	}
	s := &sites{b: b, ctx: b.Context(), source: &runnel{}, target: &runnel{}}
	var starts errgroup.Group
	for _, r := range []*runnel{s.source, s.target} {
		r.running = &harness.Runnel{Program: *mirrorProgram, Dir: b.TempDir(), Nodes: replicas, Flags: []string{"--delivery-local"}}
		b.Cleanup(func() { r.running.Kill() })
		starts.Go(func() error { return r.running.Start(s.ctx) })
	}
	must(b, starts.Wait())
	var err error
	s.operator, err = s.target.running.Connect(1)
	must(b, err)
	b.Cleanup(func() { _ = s.operator.Close() })
	return s
}

func (s *sites) fill(name string, bytes int64) harness.Tally {
	t, err := s.source.open(s.ctx, name, mirrorLoad)
	must(s.b, err)
	put, err := mirrorLoad.fill(s.ctx, t, bytes)
	must(s.b, errors.Join(err, t.(*runnelStream).Client.Close()))
	return put
}

// putRate returns the records per second that batch puts store in the target.
func (s *sites) putRate(name string) float64 {
	t, err := s.target.open(s.ctx, name, mirrorLoad)
	must(s.b, err)
	o, err := mirrorLoad.run(s.ctx, t, mirrorLoad.source(), 4*time.Second)
	must(s.b, errors.Join(err, t.drop(s.ctx)))
	return o.Rate()
}

// mirror creates a mirror of one stream. remove deletes the mirror and the copy.
func (s *sites) mirror(name, from string) (remove func()) {
	api := s.operator.Mirrors()
	_, err := api.CreateMirror(s.ctx, &runnelv1.CreateMirrorRequest{Name: name, Spec: &runnelv1.MirrorSpec{From: "grpc://" + from, Streams: []string{name}}})
	must(s.b, err)
	return func() {
		must(s.b, s.operator.DeleteStream(s.ctx, name))
		must(s.b, s.operator.WaitDeleted(s.ctx, name))
		_, err := api.DeleteMirror(s.ctx, &runnelv1.DeleteMirrorRequest{Name: name})
		must(s.b, err)
		must(s.b, s.target.running.Await(s.ctx, time.Minute, func(context.Context) error {
			if s.stored(name) > 0 {
				return errors.New("the metrics still count the deleted copy")
			}
			return nil
		}))
	}
}

// copy times the copy of a backlog, and checks its records.
func (s *sites) copy(name, from string, backlog harness.Tally) copied {
	remove := s.mirror(name, from)
	c := timeCopy(s.b, slices.Concat(s.source.running.Servers, s.target.running.Servers), backlog.Records, func() int64 { return s.stored(name) })
	read, err := harness.Stream{Client: s.operator, Name: name}.ReadAll(s.ctx, harness.Subscribe)
	must(s.b, cmp.Or(err, backlog.Check(read)))
	remove()
	return c
}

// stored returns the number of a stream's records on one node of the target, which has a replica of each shard.
func (s *sites) stored(name string) (records int64) {
	page, err := harness.Get(s.ctx, s.target.running.Admin[0], "/metrics")
	must(s.b, err)
	for line := range strings.SplitSeq(string(page), "\n") {
		if strings.HasPrefix(line, "runnel_shard_in_records_total{") && strings.Contains(line, `stream="`+name+`"`) {
			n, err := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
			must(s.b, err)
			records += int64(n)
		}
	}
	return records
}

// lag puts records at a rate, and returns for each the time from when its put was due until a subscriber
// of the copy had it.
func (s *sites) lag(name, from string, rate float64) (lags harness.Latencies) {
	live, err := s.source.open(s.ctx, name, mirrorLoad)
	must(s.b, err)
	events := mirrorLoad.source()
	remove := s.mirror(name, from)
	const preface = 500 // records that show that every shard is being copied
	must(s.b, live.(*runnelStream).Put(s.ctx, events.Take(preface)))
	ctx, cancel := context.WithTimeout(s.ctx, 2*time.Minute)
	defer cancel()
	for s.stored(name) < preface {
		must(s.b, retry.Wait(ctx, 100*time.Millisecond))
	}
	subscriber, err := (&runnelStream{Stream: harness.Stream{Name: name}, nodes: s.target.running}).subscribe(ctx)
	must(s.b, err)
	_, err = readRecords(ctx, keepOpen{subscriber}, preface)
	must(s.b, err)

	var received atomic.Int64
	var receiver errgroup.Group
	receiver.Go(func() (err error) {
		for err == nil {
			err = subscriber.Next(ctx, func(data []byte) { lags = append(lags, harness.Age(data, time.Now())) })
			received.Store(int64(len(lags)))
		}
		return err
	})
	put, err := harness.Puts{Callers: mirrorLoad.callers, Batch: mirrorLoad.batch, Rate: rate, Duration: 10 * time.Second, Stamp: true}.Run(ctx, live, events)
	for err == nil && received.Load() < put.Records {
		err = retry.Wait(ctx, 50*time.Millisecond)
	}
	cancel()
	if ended := receiver.Wait(); err != nil || received.Load() != put.Records {
		s.b.Fatalf("received %d of %d records: %v", received.Load(), put.Records, errors.Join(err, ended))
	}
	must(s.b, subscriber.Close())
	remove()
	must(s.b, live.drop(s.ctx))
	return lags
}

type keepOpen struct{ harness.Subscriber }

func (keepOpen) Close() error { return nil }

// profile calls f, and records the first seconds on every node.
func (s *sites) profile(f func()) {
	var profiles errgroup.Group
	for i, addr := range slices.Concat(s.source.running.Admin, s.target.running.Admin) {
		profiles.Go(func() error {
			profile, err := harness.Get(s.ctx, addr, "/debug/pprof/profile?seconds=6")
			return cmp.Or(err, os.WriteFile(filepath.Join(*mirrorProfiles, fmt.Sprint("node", i+1, ".pprof")), profile, 0o644))
		})
	}
	f()
	must(s.b, profiles.Wait())
}
