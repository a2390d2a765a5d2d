package shardgroup

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// trustedTimeKey is where a node stores the last time that it trusts for a group, while its clock is
// in doubt.
func trustedTimeKey(group uint32) []byte { return key.Node(fmt.Sprintf("clock-believed-%d", group)) }

const trustedTimeVersion = 1

// TrustedTime returns the time saved by storeTrustedTime, in milliseconds, or 0.
func (svc *Service) TrustedTime(group uint32) (int64, error) {
	v, closer, err := svc.cluster.Store().Get(trustedTimeKey(group))
	if errors.Is(err, storage.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer closer.Close()
	if len(v) != 9 || v[0] != trustedTimeVersion {
		return 0, fmt.Errorf("trusted-time row %x of group %d does not have version %d", v, group, trustedTimeVersion)
	}
	return int64(binary.BigEndian.Uint64(v[1:])), nil
}

// storeTrustedTime saves the time durably. 0 means that the clock is not in doubt.
func (svc *Service) storeTrustedTime(group uint32, ms int64) error {
	batch := svc.cluster.Store().NewBatch()
	defer batch.Close()
	if ms == 0 {
		batch.Delete(trustedTimeKey(group))
	} else {
		batch.Set(trustedTimeKey(group), binary.BigEndian.AppendUint64([]byte{trustedTimeVersion}, uint64(ms)))
	}
	return batch.Commit(true)
}
