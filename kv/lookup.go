package kv

import (
	"cmp"
	"context"
	"errors"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// Limits of a lookup.
const (
	// MaxLookupKeys limits the keys and conditions together.
	MaxLookupKeys = 1000
	// MaxLookupBytes limits the values that one lookup returns.
	MaxLookupBytes    = 8 << 20
	maxLookupKeyBytes = 4 << 20
)

type lookupRequest struct {
	Group     uint32      `json:"group"`
	Partition Partition   `json:"partition"`
	Keys      [][]byte    `json:"keys"`
	Unchanged []Condition `json:"unchanged"`
	Yield     bool        `json:"yield"` // wait for the claims on Keys first
}

type lookupResponse struct {
	Items  []Item          `json:"items"` // without their keys
	Failed *ConditionError `json:"failed"`
}

// Lookup returns the items at keys, in that order, from one linearizable snapshot. If their values
// exceed MaxLookupBytes, it returns only the first ones.
//
// unchanged lists existing items that the caller has read before, such as a cached schema. If one of
// them has changed, Lookup returns a *ConditionError.
func (s *Store) Lookup(ctx context.Context, p Partition, keys [][]byte, unchanged ...Condition) ([]Item, error) {
	return s.lookup(ctx, lookupRequest{Partition: p, Keys: keys, Unchanged: unchanged})
}

func (s *Store) lookup(ctx context.Context, req lookupRequest) ([]Item, error) {
	if err := req.check(); err != nil {
		return nil, err
	}
	exists, err := s.findGroups(ctx)
	if err != nil {
		return nil, err
	}
	var resp lookupResponse
	switch {
	case exists:
		resp, err = follow(ctx, s, req.Partition, func(group uint32) (lookupResponse, error) {
			req.Group = group
			return atLeader(ctx, s, group, callLookup, req)
		})
		if err != nil {
			return nil, err
		}
	case len(req.Unchanged) > 0:
		resp.Failed = &ConditionError{}
	default:
		resp.Items = make([]Item, len(req.Keys))
	}
	if resp.Failed != nil {
		return nil, resp.Failed
	}
	for i := range resp.Items {
		resp.Items[i].Key = req.Keys[i]
	}
	return resp.Items, nil
}

func (req *lookupRequest) check() error {
	size := totalSize(req.Keys)
	for _, c := range req.Unchanged {
		if c.Revision == 0 {
			return invalid("a lookup cannot require that key %.64q is absent; read the key instead", c.Key)
		}
		size += len(c.Key)
	}
	if n := len(req.Keys) + len(req.Unchanged); n > MaxLookupKeys || size > maxLookupKeyBytes {
		return invalid("a lookup is limited to %d keys of %d bytes together; this one has %d of %d", MaxLookupKeys, maxLookupKeyBytes, n, size)
	}
	return cmp.Or(req.Partition.check(), firstError(req.Keys, checkKey))
}

func (s *Store) serveLookup(ctx context.Context, req lookupRequest) (lookupResponse, error) {
	if err := req.check(); err != nil {
		return lookupResponse{}, err
	}
	if req.Yield {
		if err := s.claims.Await(ctx, string(req.Partition), req.Keys); err != nil {
			return lookupResponse{}, err
		}
	}
	return readPartition(ctx, s, req.Group, req.Partition, func(r *replica, from storage.Reader) (lookupResponse, error) {
		if len(req.Keys) <= 1 {
			return req.read(from)
		}
		snapshot := r.disk.NewSnapshot()
		resp, err := req.read(snapshot)
		return resp, errors.Join(err, snapshot.Close())
	})
}

func (req *lookupRequest) read(from storage.Reader) (lookupResponse, error) {
	items := make([]Item, 0, len(req.Keys))
	room := MaxLookupBytes
	for _, k := range req.Keys {
		item, err := readItem(from, req.Group, req.Partition, k)
		if err != nil {
			return lookupResponse{}, err
		}
		if room -= len(item.Value); room < 0 {
			break
		}
		items = append(items, Item{Value: item.Value, Revision: item.Revision})
	}
	// The conditions come last, so they need no snapshot: revisions never repeat, and one that held
	// before the call and holds now has held while the items were read.
	for i, c := range req.Unchanged {
		item, err := readState(from, key.KVItem(req.Group, string(req.Partition), c.Key))
		if err != nil {
			return lookupResponse{}, err
		}
		if item.revision != c.Revision {
			return lookupResponse{Failed: &ConditionError{Index: i, Revision: item.revision}}, nil
		}
	}
	return lookupResponse{Items: items}, nil
}
