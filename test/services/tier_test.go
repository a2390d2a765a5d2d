//go:build faults

package services

import (
	"context"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// tiering is a workload without clients of its own: the nodes move the records of all the others to
// tiered storage. After Drain no record is local, so the other checks read what was uploaded.
type tiering struct{ nodes processes.Cluster }

func (w tiering) sum(metric string) (sum float64, err error) {
	for _, n := range w.nodes {
		value, failed := n.Metric(metric)
		sum, err = sum+value, errors.Join(err, failed)
	}
	return sum, err
}

// AwaitProgress waits for another upload.
func (w tiering) AwaitProgress(ctx context.Context) error {
	before, err := w.sum("runnel_tier_written_bytes_total")
	if err != nil {
		return err
	}
	return testenv.Poll(ctx, func() error {
		if now, err := w.sum("runnel_tier_written_bytes_total"); err != nil || now == before {
			return errors.Join(err, errors.New("nothing more is uploaded"))
		}
		return nil
	})
}

// Drain waits until all records are evicted. The other workloads must have stopped.
func (w tiering) Drain(ctx context.Context) error {
	return testenv.Poll(ctx, func() error {
		if local, err := w.sum("runnel_tier_local_bytes"); err != nil || local > 0 {
			return errors.Join(err, fmt.Errorf("%.0f bytes are local", local))
		}
		return nil
	})
}

// Check requires that objects have been read, and that none was missing or corrupt.
func (w tiering) Check(context.Context) error {
	read, err := w.sum("runnel_tier_read_bytes_total")
	if err != nil {
		return err
	}
	damaged, err := w.sum("runnel_tier_damaged_reads_total")
	switch {
	case damaged > 0:
		return fmt.Errorf("%.0f reads found an object missing or corrupt", damaged)
	case read == 0:
		return errors.New("no object was read")
	}
	return err
}

func (w tiering) String() string {
	evicted, _ := w.sum("runnel_tier_evicted_bytes")
	return fmt.Sprintf("%.0f bytes evicted by each node", evicted/float64(len(w.nodes)))
}
