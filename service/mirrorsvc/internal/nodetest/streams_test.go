package nodetest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/node/testcluster"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	stateCopying  = runnelv1.MirrorState_MIRROR_STATE_COPYING
	statePaused   = runnelv1.MirrorState_MIRROR_STATE_PAUSED
	stateStopped  = runnelv1.MirrorState_MIRROR_STATE_STOPPED
	statePromoted = runnelv1.MirrorState_MIRROR_STATE_PROMOTED
)

func (s *site) createStream(name string, shards int) {
	s.t.Helper()
	testcluster.Create(s.t, s.client, name, shards)
}

func (s *site) deleteStream(name string) {
	s.t.Helper()
	s.check(s.client.DeleteStream(s.ctx, name))
	s.check(s.client.WaitDeleted(s.ctx, name))
}

// put stores n random records.
func (s *site) put(name string, n int) {
	s.t.Helper()
	s.check(s.tryPut(name, n))
}

func (s *site) tryPut(name string, n int) error {
	records := make([]client.Record, n)
	for i := range records {
		records[i] = client.Record{PartitionKey: fmt.Sprint(s.rng.Uint32()), Data: fmt.Append(nil, s.rng.Uint64())}
	}
	results, err := s.client.PutMany(s.ctx, name, records)
	for _, r := range results {
		if r.Err != nil {
			return r.Err
		}
	}
	return err
}

func (s *site) rescale(name string, shards int) {
	s.t.Helper()
	_, err := s.client.UpdateShardCount(s.ctx, name, shards)
	s.check(err)
	_, err = s.client.WaitActive(s.ctx, name)
	s.check(err)
}

// mirror creates a mirror of streams of another site.
func (s *site) mirror(name string, from *site, streams ...string) {
	s.t.Helper()
	s.check(s.tryMirror(name, &runnelv1.MirrorSpec{From: from.grpcAddr(), Streams: streams}))
}

func (s *site) tryMirror(name string, spec *runnelv1.MirrorSpec) error {
	return errOf(s.client.Mirrors().CreateMirror(s.ctx, &runnelv1.CreateMirrorRequest{Name: name, Spec: spec}))
}

func (s *site) pause(name string) {
	s.t.Helper()
	s.check(errOf(s.client.Mirrors().PauseMirror(s.ctx, &runnelv1.PauseMirrorRequest{Name: name})))
}

func (s *site) resume(name string) {
	s.t.Helper()
	s.check(errOf(s.client.Mirrors().ResumeMirror(s.ctx, &runnelv1.ResumeMirrorRequest{Name: name})))
}

// promote returns once the promotion is complete.
func (s *site) promote(name string, force bool) *runnelv1.Mirror {
	s.t.Helper()
	s.check(s.beginPromotion(name, force))
	return s.awaitState(name, statePromoted)
}

func (s *site) beginPromotion(name string, force bool) error {
	return errOf(s.client.Mirrors().PromoteMirror(s.ctx, &runnelv1.PromoteMirrorRequest{Name: name, Force: force}))
}

func (s *site) abortPromotion(name string) error {
	return errOf(s.client.Mirrors().AbortMirrorPromotion(s.ctx, &runnelv1.AbortMirrorPromotionRequest{Name: name}))
}

func (s *site) status(name string) *runnelv1.Mirror {
	s.t.Helper()
	return s.awaitStatus(name, "the mirror has a status", func(*runnelv1.Mirror) bool { return true })
}

func (s *site) awaitState(name string, want runnelv1.MirrorState) *runnelv1.Mirror {
	s.t.Helper()
	return s.awaitStatus(name, "the state is "+want.String(), func(m *runnelv1.Mirror) bool { return m.GetState() == want })
}

func (s *site) awaitStatus(name, what string, holds func(*runnelv1.Mirror) bool) (m *runnelv1.Mirror) {
	s.t.Helper()
	s.await(what, func() error {
		resp, err := s.client.Mirrors().GetMirror(s.ctx, &runnelv1.GetMirrorRequest{Name: name, Shards: true})
		if m = resp.GetMirror(); err == nil && !holds(m) {
			return fmt.Errorf("the status is %v", m)
		}
		return err
	})
	return m
}

// await polls slowly, because simulated time costs less than the checks.
func (w *world) await(what string, check func() error) {
	w.t.Helper()
	testenv.Within(w.t, 3*time.Minute, what, func() error {
		err := check()
		if err != nil {
			time.Sleep(300 * time.Millisecond)
		}
		return err
	})
}

// alarms returns the messages of the running nodes' conditions of a kind.
func (s *site) alarms(kind health.Kind) (text string) {
	for _, one := range s.servers {
		if one.node != nil {
			for _, c := range one.node.Broker().Cluster().Health().Conditions() {
				if c.Kind == kind {
					text += c.Message + "\n"
				}
			}
		}
	}
	return text
}

// dump returns a line for each shard and record of a stream. It uses only the public client.
func (s *site) dump(name string) (lines []string, _ error) {
	shards, err := s.client.ListShards(s.ctx, name, client.ShardFilter{})
	for _, sh := range shards {
		lines = append(lines, fmt.Sprintln(sh.ID, sh.Range, sh.Start, sh.Closed, sh.End, sh.Parent, sh.AdjacentParent))
		for r, err := range s.client.ReadShard(s.ctx, name, sh.ID, client.Horizon()) {
			if err != nil {
				return nil, err
			}
			lines = append(lines, fmt.Sprintf("%v %d %q data=%s", r.Sequence, r.ArrivedMs, r.PartitionKey, r.Data))
		}
	}
	return lines, err
}

// differences returns an error unless two streams have the same shards and records.
func differences(a *site, name string, b *site, copyName string) error {
	want, errA := a.dump(name)
	got, errB := b.dump(copyName)
	if err := errors.Join(errA, errB); err != nil || slices.Equal(got, want) {
		return err
	}
	want, got = append(want, "the end"), append(got, "the end")
	i := 0
	for got[i] == want[i] {
		i++
	}
	return fmt.Errorf("stream %s, line %d: the source has %.300s, and the copy %.300s", name, i, want[i], got[i])
}

func (w *world) awaitEqual(source, target *site, name string) {
	w.t.Helper()
	w.await("both sides are equal", func() error { return differences(source, name, target, name) })
}

func (w *world) wantError(err error, code stream.Code, text string) {
	w.t.Helper()
	if err == nil || stream.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		w.t.Errorf("got %v, want %v with %q", err, code, text)
	}
}

func errOf[T any](_ T, err error) error { return err }
