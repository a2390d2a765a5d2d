package store

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const (
	// chunkBytes is part of the stored format. Each chunk has its own transaction, so that an upload
	// does not delay the other users of the Raft group.
	chunkBytes = 1 << 20
	// uploadLife is the age at which an upload that no function has adopted counts as abandoned.
	uploadLife = 15 * time.Minute
)

// ErrCodeReplaced means that the function was updated or deleted after its definition was read.
var ErrCodeReplaced = errors.New("the function's code was replaced while it was being read")

var errUploadEnded error = stream.Errorf(stream.CodeUnavailable, "The upload took too long and was discarded. Try again.")

// upload owns the chunks of code that belongs to no function yet. Writing, adopting and discarding
// the chunks are all conditional on it, so every chunk has exactly one owner whatever the clocks say.
type upload struct {
	Code      Code  `json:"Code"`
	StartedMs int64 `json:"StartedMs"`
}

var uploads = resource.Definition[upload]{
	Partition: functions.Partition, Kind: "upload", Layout: resource.Layout[upload]{Global: true},
	NotFound: func(stream.Realm, string) error { return errUploadEnded },
}

// NewCode reads and describes a zip file, and gives it a new ID.
func NewCode(zip io.Reader) (Code, error) {
	sum := sha256.New()
	n, err := io.Copy(sum, zip)
	return Code{ID: rand.Text(), Bytes: n, SHA256: sum.Sum(nil)}, err
}

func (c Code) uploadKey() []byte { return []byte(uploads.Kind + "/" + c.ID) }

func (c Code) chunkKeys() (keys [][]byte) {
	for i := range (c.Bytes + chunkBytes - 1) / chunkBytes {
		keys = append(keys, fmt.Appendf(nil, "code/%s/%04d", c.ID, i))
	}
	return keys
}

// Upload stores the zip file that c describes. The caller then passes c to Update or to Discard.
// If the node stops before that, a later Upload deletes the file.
func (s *Store) Upload(ctx context.Context, c Code, zip io.Reader) error {
	if err := s.discardAbandoned(ctx); err != nil {
		return err
	}
	var begin kv.Txn
	kvdoc.Put(&begin, c.uploadKey(), upload{c, s.now().UnixMilli()})
	revision, err := s.docs.Store.Commit(ctx, s.docs.Name, begin)
	for keys, left := c.chunkKeys(), c.Bytes; len(keys) > 0 && err == nil; keys = keys[1:] {
		chunk := make([]byte, min(left, chunkBytes))
		if _, err := io.ReadFull(zip, chunk); err != nil {
			return err
		}
		_, err = s.docs.Store.Commit(ctx, s.docs.Name, kv.Txn{
			If:  []kv.Condition{{Key: c.uploadKey(), Revision: revision}},
			Put: []kv.Put{{Key: keys[0], Value: chunk}},
		})
		left -= chunkBytes
	}
	if _, ended := errors.AsType[*kv.ConditionError](err); ended {
		return errUploadEnded
	}
	return err
}

// Discard deletes uploaded code unless a function has adopted it. It is therefore safe after an
// Update whose outcome is unknown.
func (s *Store) Discard(ctx context.Context, c Code) error {
	_, err := s.uploads.Change(ctx, stream.Realm{}, c.ID, func(_ *upload, txn *kv.Txn) (*upload, error) {
		txn.Delete = c.chunkKeys()
		return nil, nil
	})
	return err
}

func (s *Store) discardAbandoned(ctx context.Context) error {
	all, err := s.uploads.All(ctx, stream.Realm{})
	for _, u := range all {
		if err == nil && s.now().Sub(time.UnixMilli(u.StartedMs)).Abs() > uploadLife {
			err = s.Discard(ctx, u.Code)
		}
	}
	return err
}

// CopyCode writes a zip file to w, one chunk at a time. It withholds the last chunk if the file
// fails its checksum.
func (s *Store) CopyCode(ctx context.Context, w io.Writer, c Code) error {
	sum, keys := sha256.New(), c.chunkKeys()
	for i, key := range keys {
		chunk, err := s.docs.Store.Get(ctx, s.docs.Name, key)
		if err != nil {
			return err
		} else if chunk.Revision == 0 {
			return stream.Errorf(stream.CodeUnavailable, "%w; try again", ErrCodeReplaced)
		}
		sum.Write(chunk.Value)
		if i == len(keys)-1 && !bytes.Equal(sum.Sum(nil), c.SHA256) {
			return stream.Errorf(stream.CodeCorrupt, "The function's stored code fails its checksum. Upload it again.")
		}
		if _, err := w.Write(chunk.Value); err != nil {
			return err
		}
	}
	return nil
}
