package nodetest

import (
	"strings"
	"testing"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

func TestLeasesWithANumberPrefixAreCopied(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a, b := w.site(1), w.site(1)
		id, err := a.copyNumbers(strings.Repeat("7", 56))
		w.check(err)
		w.check(a.broker().Mirrors().Promote(w.ctx, id))
		checkpoint := a.kinesis("PutRecord", map[string]any{"StreamName": "s", "PartitionKey": "k", "Data": "eA=="}).SequenceNumber
		a.createAppTable()
		a.work(checkpoint)
		w.check(b.tryMirror("m", &runnelv1.MirrorSpec{From: a.grpcAddr(), Streams: []string{"s"}, LeaseTables: []string{"app"}, LeaseEndpoint: a.httpURL()}))
		b.promote("m", false)
		b.awaitFreeLease(checkpoint)
	})
}
