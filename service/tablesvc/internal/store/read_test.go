package store

import (
	"context"
	"errors"
	"testing"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

func TestAnEndedRequestExaminesNoMoreItems(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s, q := New(Config{}).Session(stream.Realm{}), &Query{Table: goldenTable()}
	rows := []kv.Item{{Value: goldenItem.Encode(rowHeader(0, 0)), Revision: 1}}
	var page Page
	if err := s.examine(ctx, q, rows, &page); err != nil {
		t.Fatal(err)
	}
	cancel()
	if err := s.examine(ctx, q, rows, &page); !errors.Is(err, context.Canceled) || page.Examined != 1 {
		t.Errorf("examined %d items, with error %v", page.Examined, err)
	}
}
