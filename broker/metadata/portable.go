package metadata

import (
	"bytes"
	"fmt"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// Rows tells the rows of the metadata in r from a key on that a backup takes, in
// order. Which nodes there are and where they are is not the data's business;
// the keys of tokens are not told, nor what definition leaves out of those of delivery streams.
func Rows(r storage.Reader, from []byte, definition func([]byte) ([]byte, error), each func(k, v []byte) error) error {
	lo, hi := key.MetaBounds()
	if bytes.Compare(from, lo) > 0 {
		lo = from
	}
	return scan(r, lo, hi, func(k, v []byte) error {
		v, taken, err := portable(k, v, definition)
		if err != nil || !taken {
			return err
		}
		return each(k, v)
	})
}

func portable(k, v []byte, definition func([]byte) ([]byte, error)) (out []byte, taken bool, err error) {
	if _, err := key.ParseMetaNode(k); err == nil {
		return nil, false, nil
	}
	if _, err := key.ParseMetaGroup(k); err == nil {
		return nil, false, nil
	}
	if _, err := key.ParseMetaAccessKey(k); err == nil {
		return nil, false, nil // who holds a backup must not hold the keys
	}
	if name, err := key.ParseMetaDelivery(k); err == nil {
		v, err = portableDelivery(name, v, definition)
		return v, true, err
	}
	switch name, _ := key.ParseMetaState(k); name {
	case authRow:
		v, err = portableAuth(v)
		return v, true, err
	case freezeRow:
		return nil, false, nil
	case systemRow:
		sys, err := decodeSystem(v)
		if err != nil {
			return nil, false, err
		}
		sys.keys.Current.Secret, sys.keys.Previous = [32]byte{}, stream.TokenKey{}
		return sys.encode(), true, nil
	}
	return v, true, nil
}

func portableDelivery(name string, v []byte, definition func([]byte) ([]byte, error)) ([]byte, error) {
	d, err := decodeDelivery(name, v)
	if err != nil {
		return nil, err
	}
	all := []*[]byte{&d.Definition, &d.Previous}
	for i := range d.Older {
		all = append(all, &d.Older[i].Definition)
	}
	for _, b := range all {
		if len(*b) == 0 {
			continue
		}
		if *b, err = definition(*b); err != nil {
			return nil, fmt.Errorf("delivery stream %q: %w", name, err)
		}
	}
	return encode(d.fields), nil
}

// DeliveryIDs returns the IDs of the delivery streams and channels stored in r.
func DeliveryIDs(r storage.Reader) (ids []uint64, err error) {
	lo, hi := key.MetaDeliveryBounds()
	err = scan(r, lo, hi, func(k, v []byte) error {
		name, err := key.ParseMetaDelivery(k)
		if err != nil {
			return err
		}
		d, err := decodeDelivery(name, v)
		if err == nil {
			ids = append(ids, d.ID)
		}
		return err
	})
	return ids, err
}

// Restored is a row that a backup has taken as it stands in a new cluster: with an
// identity and a token key of its own, and no nodes yet.
func Restored(k, v []byte, cluster [16]byte, tokens [32]byte) ([]byte, error) {
	switch name, _ := key.ParseMetaState(k); name {
	case systemRow:
		sys, err := decodeSystem(v)
		if err != nil {
			return nil, err
		}
		sys.cluster = cluster
		sys.keys = stream.Keyring{Current: stream.TokenKey{ID: sys.keys.Current.ID + 1, Secret: tokens}}
		return sys.encode(), nil
	case clusterRow:
		t := &Topology{}
		if err := t.decode(v); err != nil {
			return nil, err
		}
		return (&Topology{Version: t.Version}).encode(), t.Readable()
	}
	return v, nil
}
