package letterstore

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"strconv"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// Put implements destination.Store. An existing object stays, and putting it again succeeds even at
// a cap. Otherwise Put fails with stream.CodeLimitExceeded while a cap is reached. An object that begins
// below the caps is stored whole, so a batch can never be too large to be dead-lettered.
func (a *Archive) Put(ctx context.Context, o destination.Object) error {
	if err := a.put(ctx, o); err != nil {
		return err
	}
	// The caller's next step is a checkpoint. A backup with that checkpoint must have this object.
	return a.store.cfg.AwaitBackup(ctx)
}

func (a *Archive) put(ctx context.Context, o destination.Object) error {
	if err := a.store.writers.Acquire(ctx, 1); err != nil {
		return err
	}
	defer a.store.writers.Release(1)
	if _, revision, err := a.head(ctx, o.Name); err != nil || revision != 0 {
		return err
	}
	if err := a.checkCaps(ctx); err != nil {
		return err
	}
	u, err := a.newUpload(ctx)
	if err != nil {
		return err
	}
	defer u.abort()
	if err := o.Write(u); err != nil {
		return err
	}
	return u.finish(o.Name)
}

func (a *Archive) checkCaps(ctx context.Context) error {
	if a.retrying {
		return nil
	}
	usage, err := a.store.Usage(ctx, a.owner)
	if err == nil && usage.Problem() != "" {
		return stream.Errorf(stream.CodeLimitExceeded, "delivery waits because %s; %s", usage.Problem(), usage.Remedy(a.name))
	}
	return err
}

// upload writes the parts of an object. An object of several parts has a row in uploadRows until it is
// finished. Every transaction requires that row, so no part can be added after a sweep has removed the others.
type upload struct {
	ctx     context.Context
	archive *Archive
	key     *envelope.Key // nil for no encryption
	head    head
	pending []byte // the content of the next part
	marker  kv.Condition
}

func (a *Archive) newUpload(ctx context.Context) (u *upload, err error) {
	u = &upload{ctx: ctx, archive: a, head: head{Format: headFormat, Upload: rand.Text(), Bytes: objectBytes}}
	u.marker.Key = rowKey(uploadRows, a.owner.Key(), u.head.Upload)
	if a.retrying {
		u.head.Key = a.opened.Load()
	}
	if u.head.Key == nil {
		u.head.Key, err = a.key(ctx)
		if err != nil && a.retrying && stream.CodeOf(err) == stream.CodeNotFound { // dead letters outlive their source
			err = nil
		}
	}
	if u.head.Key != nil && err == nil {
		u.key, err = a.store.cfg.Keys.Get(ctx, *u.head.Key)
	}
	return u, err
}

func (u *upload) Write(p []byte) (written int, err error) {
	for written < len(p) {
		if len(u.pending) == partBytes {
			if err := u.flush(); err != nil {
				return written, err
			}
		}
		n := min(len(p)-written, partBytes-len(u.pending))
		u.pending, written = append(u.pending, p[written:written+n]...), written+n
	}
	return written, nil
}

// nextPart turns the pending content into a row, and counts it in the head.
func (u *upload) nextPart() kv.Put {
	row := kv.Put{Key: partKey(u.archive.owner.Key(), u.head.Upload, u.head.Parts), Value: s2.EncodeSnappy(nil, u.pending)}
	if u.key != nil {
		row.Value = u.key.Seal(row.Value, row.Key)
	}
	u.head.Parts++
	u.head.Bytes += int64(len(row.Value))
	u.head.Records += int64(bytes.Count(u.pending, []byte{'\n'}))
	u.pending = u.pending[:0]
	return row
}

var errSwept = stream.Errorf(stream.CodeUnavailable, "the unfinished object was removed, because it took too long or its delivery stream was deleted")

// flush stores a part that is not the last.
func (u *upload) flush() error {
	t, first := kv.Txn{If: []kv.Condition{u.marker}, Put: []kv.Put{u.nextPart()}}, u.marker.Revision == 0
	if first {
		t.Put = append(t.Put, kv.Put{Key: u.marker.Key, Value: strconv.AppendInt(nil, time.Now().UnixMilli(), 10)})
	}
	revision, held, err := u.archive.store.commit(u.ctx, t)
	switch {
	case err != nil:
		return err
	case !held:
		return errSwept
	case first:
		u.marker.Revision = revision
	}
	return nil
}

// finish stores the last part and the head, unless another node has stored the object meanwhile.
func (u *upload) finish(name string) error {
	a, last := u.archive, u.nextPart()
	value, err := json.Marshal(u.head)
	if err != nil {
		return err
	}
	_, held, err := a.store.commit(u.ctx, kv.Txn{
		If:     []kv.Condition{{Key: a.headKey(name)}, u.marker},
		Delete: [][]byte{u.marker.Key},
		Put:    []kv.Put{last, {Key: a.headKey(name), Value: value}, {Key: rowKey(usageRows, a.owner.Key(), usageAccount), Value: []byte(a.owner.Account)}},
		Add:    u.head.count(a.owner, 1),
	})
	if held {
		u.marker.Revision = 0
	}
	if held || err != nil {
		return err
	}
	if _, revision, err := a.head(u.ctx, name); err != nil || revision != 0 {
		return err
	}
	return errSwept
}

// abort removes the parts of an unfinished object. If it cannot, Sweep does.
func (u *upload) abort() {
	if u.marker.Revision != 0 {
		_ = u.archive.store.dropUpload(u.ctx, u.marker, u.archive.owner.Key(), u.head.Upload)
	}
}

// dropUpload changes nothing if the upload has finished, because finishing deletes the marker.
func (s *Store) dropUpload(ctx context.Context, marker kv.Condition, owner, upload string) error {
	_, _, err := s.commit(ctx, kv.Txn{If: []kv.Condition{marker}, DeleteRanges: []kv.Range{partRange(owner, upload)}, Delete: [][]byte{marker.Key}})
	return err
}
