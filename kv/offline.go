package kv

import (
	"math"

	"github.com/runnel-io/runnel/storage"
)

// ReadOffline returns all items that a group has of a partition, from a store that no node runs on.
// Groups other than the one that GroupOf returns may have an outdated copy.
func ReadOffline(from storage.Reader, group uint32, p Partition) ([]Item, error) {
	page, err := readPage(from, group, p, Query{MaxItems: math.MaxInt, MaxBytes: math.MaxInt})
	return page.Items, err
}
