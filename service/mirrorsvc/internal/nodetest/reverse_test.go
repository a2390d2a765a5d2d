package nodetest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/reverse"
	"github.com/runnel-io/runnel/stream"
)

// interruptedStandby stands for a stream without queues, triggers and delivery streams. It can fail between
// the export and the deletion.
type interruptedStandby struct{ remove error }

func (interruptedStandby) Stop(context.Context, string) error                { return nil }
func (interruptedStandby) CheckRemove(context.Context, string, []byte) error { return nil }
func (interruptedStandby) Adopt(context.Context, string, []byte) error       { return nil }
func (s interruptedStandby) Remove(context.Context, string, []byte) error    { return s.remove }

func (s *site) reverseFrom(from *site, req *runnelv1.ReverseMirrorRequest) (last *runnelv1.ReverseMirrorResponse, err error) {
	req.Name, req.Spec = "back", &runnelv1.MirrorSpec{From: from.grpcAddr(), Streams: []string{"s"}, KeyId: req.GetSpec().GetKeyId()}
	call, err := s.client.Mirrors().ReverseMirror(s.ctx, req)
	for err == nil {
		var resp *runnelv1.ReverseMirrorResponse
		if resp, err = call.Recv(); errors.Is(err, io.EOF) {
			return last, nil
		}
		last = resp
	}
	return nil, err
}

// asExported returns the lines that an export of all records of "s" would have.
func (s *site) asExported() (lines []string) {
	s.t.Helper()
	shards, err := s.client.ListShards(s.ctx, "s", client.ShardFilter{})
	s.check(err)
	for _, shard := range shards {
		for r, err := range s.client.ReadShard(s.ctx, "s", shard.ID, client.Horizon()) {
			s.check(err)
			line, err := json.Marshal(mirror.ExportedRecord{
				Version: 1, Shard: shard.ID, SequenceNumber: r.Sequence.String(), ArrivedMs: r.ArrivedMs, PartitionKey: r.PartitionKey, Data: r.Data,
			})
			s.check(err)
			lines = append(lines, string(line)+"\n")
		}
	}
	return lines
}

func TestReverseExportsWhatOnlyTheOldPrimaryHas(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b, dir := w.site(1), w.site(1), t.TempDir()
		a.createStream("s", 2)
		a.put("s", 7) // will expire only in the new primary
		b.mirror("m", a, "s")
		w.awaitEqual(a, b, "s")
		w.skip(13 * time.Hour)
		a.put("s", 20)
		w.awaitEqual(a, b, "s")
		b.promote("m", true)
		for _, s := range []*site{a, b} { // the new shards have the same IDs
			s.put("s", 10)
			s.rescale("s", 4)
			s.put("s", 10)
		}
		w.check(a.client.SetRetention(w.ctx, "s", 48))
		w.check(errOf(a.client.WaitActive(w.ctx, "s")))
		w.skip(13 * time.Hour)
		before, theirs := a.asExported(), b.asExported()
		want := slices.DeleteFunc(slices.Clone(before), func(line string) bool { return slices.Contains(theirs, line) })

		// The node crashes after the export, and again after the deletion.
		for _, failure := range []error{io.ErrUnexpectedEOF, nil} {
			if !slices.Equal(a.asExported(), before) {
				t.Fatal("a failed attempt has changed the records")
			}
			cfg := reverse.Config{Broker: a.broker(), Source: b.asSource(), Standby: interruptedStandby{failure}, Memory: memory.NewShare(1 << 20), Export: dir}
			if _, err := reverse.Prepare(w.ctx, cfg, "s", "s"); !errors.Is(err, failure) {
				t.Fatal(err)
			}
			a.kill()
			a.start()
			w.await("the client has reconnected", func() error { return errOf(a.client.Mirrors().ListMirrors(w.ctx, &runnelv1.ListMirrorsRequest{})) })
			if a.tryPut("s", 1) == nil {
				t.Fatal("the old primary accepts a put after the export")
			}
		}
		result, err := a.reverseFrom(b, &runnelv1.ReverseMirrorRequest{Export: dir})
		w.check(err)
		got, err := os.ReadFile(result.GetLocation())
		w.check(err)
		if files, _ := filepath.Glob(filepath.Join(dir, "*.jsonl")); string(got) != strings.Join(want, "") || result.GetRecords() != 27 || len(files) != 1 {
			t.Errorf("got %v, the files %v, and\n%s\nwant\n%s", result, files, got, want)
		}
		b.put("s", 5)
		w.awaitEqual(b, a, "s")

		// A planned way back has nothing to export.
		a.promote("back", false)
		w.check(errOf(b.client.Mirrors().DeleteMirror(w.ctx, &runnelv1.DeleteMirrorRequest{Name: "m"})))
		if result, err := b.reverseFrom(a, &runnelv1.ReverseMirrorRequest{}); err != nil || result.GetRecords() != 0 {
			t.Fatal(result, err)
		}
		a.put("s", 5)
		w.awaitEqual(a, b, "s")
	})
}

func TestReverseRefusesToLoseOrRevealRecords(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		ring, dir := &keyring.Ring{}, t.TempDir()
		w.check(errOf(ring.Create(keyring.DefaultAlias, time.Now())))
		a, b := w.site(1, func(c *node.Config) { c.Keys, c.Broker.AwaitChanges = ring, true }), w.site(1)
		refuses := func(on, from *site, export string, code stream.Code, text string) {
			t.Helper()
			w.wantError(errOf(on.reverseFrom(from, &runnelv1.ReverseMirrorRequest{Export: export})), code, text)
		}
		a.createStream("s", 1)
		b.createStream("s", 1)
		refuses(a, b, dir, stream.CodeInvalidArgument, "was not copied from this cluster")
		b.deleteStream("s")
		b.mirror("m", a, "s")
		w.awaitEqual(a, b, "s")
		refuses(a, b, dir, stream.CodeInvalidArgument, "mirror first")
		b.promote("m", true)
		refuses(b, a, dir, stream.CodeInvalidArgument, "on the former primary")
		a.put("s", 1)
		refuses(a, b, "", stream.CodeInvalidArgument, "--export")
		refuses(a, b, "relative", stream.CodeInvalidArgument, "absolute path")
		w.check(os.WriteFile(filepath.Join(dir, "file"), nil, 0o600))
		refuses(a, b, filepath.Join(dir, "file"), stream.CodeInvalidArgument, "--export")
		w.check(a.broker().SetPolicy(w.ctx, broker.Resource{Stream: "s"}, "{}"))
		w.wantError(reverse.Check(w.ctx, reverse.Config{Broker: a.broker(), Source: b.asSource()}, "s", "s"), stream.CodeInvalidArgument, "resource policy")
		refuses(a, b, dir, stream.CodeInvalidArgument, "resource policy")
		w.check(b.broker().SetPolicy(w.ctx, broker.Resource{Stream: "s"}, "{}"))

		w.check(a.broker().StartEncryption(w.ctx, "s", keyring.DefaultAlias))
		refuses(a, b, dir, stream.CodeInvalidArgument, "--key-id")
		withKey := &runnelv1.ReverseMirrorRequest{Export: dir, Spec: &runnelv1.MirrorSpec{KeyId: keyring.DefaultAlias}}
		w.wantError(errOf(a.reverseFrom(b, withKey)), stream.CodeInvalidArgument, "--export-clear-text")
		a.put("s", 1) // no refusal so far has stopped the writes
		w.check(a.broker().StopEncryption(w.ctx, "s", keyring.DefaultAlias))
		refuses(a, b, dir, stream.CodeInvalidArgument, "--export-clear-text")
		if files, _ := filepath.Glob(filepath.Join(dir, "s-*")); len(files) > 0 {
			t.Errorf("%v were written without consent", files)
		}
		if result, err := a.reverseFrom(b, &runnelv1.ReverseMirrorRequest{Export: dir, ExportClearText: true}); err != nil || result.GetRecords() != 2 {
			t.Fatal(result, err)
		}
	})
}
