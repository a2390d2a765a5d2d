package store

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

// usage is what an account stores, in all regions together. A shared zip file counts once.
type usage struct {
	Functions     int   `json:"Functions"`
	CodeBytes     int64 `json:"CodeBytes"`
	LayerVersions int   `json:"LayerVersions,omitempty"`
}

// sharing counts the functions, versions and layer versions that use a zip file. A file with one user has none.
type sharing struct {
	Users int `json:"Users"`
}

// ledger collects what one transaction changes about an account's usage and its zip files.
type ledger struct {
	usage
	codes    map[string]Code
	users    map[string]int // the change, by Code.ID
	uploaded Code           // comes from Upload, if it is set
}

// use adds users to zip files or, if n is negative, removes them.
func (l *ledger) use(n int, codes ...Code) {
	if l.codes == nil {
		l.codes, l.users = map[string]Code{}, map[string]int{}
	}
	for _, c := range codes {
		l.codes[c.ID] = c
		if l.users[c.ID] += n; l.users[c.ID] == 0 || c.ID == "" {
			delete(l.users, c.ID)
		}
	}
}

// book adds a ledger to txn, and deletes the zip files that lose their last user. Every change of a
// sharing row also writes the usage row, so the condition on that row covers them all.
func (s *Store) book(ctx context.Context, txn *kv.Txn, account string, l *ledger) error {
	if len(l.users) == 0 {
		return nil
	}
	key := []byte("usage/" + account)
	used, err := kvdoc.Get[usage](ctx, s.docs, key, txn)
	if err != nil {
		return err
	}
	for id := range l.users {
		if err := s.bookUsers(ctx, txn, l, l.codes[id]); err != nil {
			return err
		}
	}
	used = cmp.Or(used, &usage{})
	used.Functions += l.Functions
	used.LayerVersions += l.LayerVersions
	used.CodeBytes += l.CodeBytes + l.uploaded.Bytes
	kvdoc.Put(txn, key, used)
	switch most := s.limit; {
	case l.uploaded.ID == "":
		return nil
	case used.Functions > most.Functions || used.LayerVersions > most.LayerVersions || used.CodeBytes > most.CodeBytes:
		return stream.Errorf(stream.CodeLimitExceeded, "An account can store %d functions and %d layer versions, with %d MiB of zipped code in total. Delete a function or a version first.",
			most.Functions, most.LayerVersions, most.CodeBytes>>20)
	}
	return s.uploads.In(txn).Delete(ctx, stream.Realm{}, l.uploaded.ID)
}

func (s *Store) bookUsers(ctx context.Context, txn *kv.Txn, l *ledger, c Code) error {
	key, users := []byte("sharing/"+c.ID), l.users[c.ID]
	if c.ID != l.uploaded.ID {
		shared, err := kvdoc.Get[sharing](ctx, s.docs, key, nil)
		if err != nil {
			return err
		}
		users += cmp.Or(shared, &sharing{1}).Users
	}
	if users > 1 {
		kvdoc.Put(txn, key, sharing{users})
		return nil
	}
	txn.Delete = append(txn.Delete, key)
	if users == 0 {
		txn.Delete = append(txn.Delete, c.chunkKeys()...)
		l.CodeBytes -= c.Bytes
	}
	return nil
}
