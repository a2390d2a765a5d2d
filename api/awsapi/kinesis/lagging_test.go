package kinesis

import (
	"context"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/stream"
)

// lagging is a broker whose metadata predates an increase of the record size limit.
type lagging struct {
	*fake
	barrier error
}

func (l lagging) Latest(_ context.Context, name string) (broker.StreamInfo, error) {
	info, _ := l.find(name)
	info.MaxRecordBytes = 2 << 20
	return info, l.barrier
}

func TestOldSizeLimitRejectsNoRecord(t *testing.T) {
	check := func(bytes int, barrier error) error {
		s := service{broker: lagging{new(fake), barrier}}
		return s.checkSize(t.Context(), "orders", []broker.PutRecord{{Data: make([]byte, bytes)}}, func(int) string { return "data" })
	}
	if err := check(1500<<10, nil); err != nil {
		t.Errorf("a record within the new limit: %v", err)
	}
	if err := check(3<<20, nil); err == nil {
		t.Error("a record above the new limit is accepted")
	}
	noLeader := stream.Errorf(stream.CodeUnavailable, "no leader")
	if err := check(1500<<10, noLeader); stream.CodeOf(err) != stream.CodeUnavailable {
		t.Errorf("a record above the old limit, which cannot be confirmed: %v", err)
	}
	if err := check(1000, noLeader); err != nil {
		t.Errorf("a small record needs the metadata leader: %v", err)
	}
}
