package nodetest

import (
	"fmt"
	"testing"
	"time"

	"github.com/runnel-io/runnel/client"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

func (s *site) awaitStream(name string, holds func(client.StreamInfo) bool) {
	s.t.Helper()
	s.await("the stream's settings", func() error {
		info, err := s.client.DescribeStream(s.ctx, name)
		if err == nil && (info.Status != client.StatusActive || !holds(info)) {
			err = fmt.Errorf("it is %+v", info)
		}
		return err
	})
}

func TestRetentionCutIsUndoneOnBothSides(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		retain := func(hours int) {
			w.check(a.client.SetRetention(a.ctx, "s", hours))
			b.awaitStream("s", func(info client.StreamInfo) bool { return info.RetentionHours == hours })
		}
		wantRecords := func(s *site, want int) {
			t.Helper()
			if got := len(s.asExported()); got != want {
				t.Fatalf("%d records can be read, want %d", got, want)
			}
		}
		a.createStream("s", 2)
		b.mirror("m", a, "s")
		retain(168)
		a.put("s", 120)
		w.awaitEqual(a, b, "s")
		w.skip(30 * time.Hour)
		a.put("s", 24)
		w.awaitEqual(a, b, "s")
		retain(24)
		time.Sleep(13 * time.Second)
		retain(168)
		time.Sleep(12 * time.Minute) // the trimmers run
		for _, s := range []*site{a, b} {
			wantRecords(s, 24)
			_, err := s.client.RestoreRetention(s.ctx, "s")
			w.check(err)
			wantRecords(s, 144)
		}
		a.put("s", 5)
		w.awaitEqual(a, b, "s")
	})
}

func TestMirrorContinuesAfterAnUndelete(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 2)
		b.mirror("m", a, "s")
		for _, s := range []*site{a, b} {
			a.put("s", 10)
			w.awaitEqual(a, b, "s")
			s.deleteStream("s")
			b.awaitState("m", stateStopped)
			_, err := s.client.UndeleteStream(s.ctx, "s", client.UndeleteOptions{})
			w.check(err)
			b.resume("m")
		}
		a.put("s", 10)
		w.awaitEqual(a, b, "s")
	})
}

func TestProtectionIsMirroredAndStopsAReversal(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		a.createStream("s", 1)
		b.mirror("m", a, "s")
		w.check(a.client.SetProtected(a.ctx, "s", true))
		b.awaitStream("s", func(info client.StreamInfo) bool { return info.Protected })
		b.promote("m", true)
		a.put("s", 1) // so the stream has diverged, and must be deleted
		_, err := a.reverseFrom(b, &runnelv1.ReverseMirrorRequest{Export: t.TempDir()})
		w.wantError(err, stream.CodeInvalidArgument, "is protected")
		a.put("s", 1) // the reversal has not stopped its writes
		w.check(a.client.SetProtected(a.ctx, "s", false))
		_, err = a.reverseFrom(b, &runnelv1.ReverseMirrorRequest{Export: t.TempDir()})
		w.check(err)
	})
}
