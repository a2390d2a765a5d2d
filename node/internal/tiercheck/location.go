package tiercheck

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/stream"
)

// locationFile holds locationHeader and the location that the node last started with.
const (
	locationFile   = "tier-location"
	locationHeader = "runnel tier location 1\n"
)

// Location returns an error with stream.CodeInvalidArgument if starting with remote, which is nil
// without --tier-to, would cut the node off from its records. Otherwise it remembers the location.
// evicted returns a sample of the objects whose records are no longer on local disk.
//
// An unchanged location is not contacted, so a node can restart while the store is down.
func Location(ctx context.Context, local *storage.Store, remote tier.Store, location string, evicted func() ([]tier.Ref, error)) error {
	previous, err := readLocation(local)
	if err != nil || previous == location {
		return err
	}
	if previous != "" {
		sample, err := evicted()
		if err != nil {
			return err
		}
		if err := reachable(ctx, remote, sample, previous, location); err != nil {
			return err
		}
	}
	return Remember(local, location)
}

// Remember records the location that Location compares with at the next start.
func Remember(local *storage.Store, location string) error {
	return local.WriteFile(locationFile, []byte(locationHeader+location))
}

func readLocation(local *storage.Store) (string, error) {
	b, err := local.ReadFile(locationFile)
	if errors.Is(err, storage.ErrNotFound) {
		return "", nil
	}
	location, ok := strings.CutPrefix(string(b), locationHeader)
	if err == nil && !ok {
		err = fmt.Errorf("%w: file %s has an unrecognized format", storage.ErrCorrupt, locationFile)
	}
	return location, err
}

// reachable is content with one object of the sample, because the cluster may have deleted the others
// while this node was down.
func reachable(ctx context.Context, remote tier.Store, sample []tier.Ref, previous, location string) (err error) {
	if len(sample) == 0 {
		return nil
	}
	if remote == nil {
		return stream.Errorf(stream.CodeInvalidArgument,
			"--tier-to is not set, but some records exist only in tiered storage at %q; start the node with --tier-to again", previous)
	}
	for _, ref := range sample {
		if err = tier.Check(ctx, remote, ref); stream.CodeOf(err) != stream.CodeCorrupt {
			break
		}
	}
	if err == nil {
		return nil
	}
	return stream.Errorf(stream.CodeInvalidArgument,
		"--tier-to has changed from %q to %q, where the tiered records cannot be read; use the previous location, or copy all its objects first (%v)", previous, location, err)
}
