package export

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"time"

	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/stream"
)

const (
	objectPageBytes   = 4 << 20
	objectPageTimeout = time.Minute
)

// listedObject is the wire form of a tier.Ref, with the names that a manifest uses.
type listedObject struct {
	Name       string `json:"name"`
	Bytes      int64  `json:"bytes"`
	IndexBytes uint32 `json:"index_bytes"`
	Sum        uint32 `json:"sum"`
}

func (p *pin) eachObject(from []byte, each func(k []byte, ref tier.Ref) error) error {
	if p.kind == nil || p.kind.Objects == nil {
		return nil
	}
	return p.kind.Objects.List(p.snap, p.group, from, each)
}

// firstObject returns the first object whose key is at least from, or a nil key.
func (p *pin) firstObject(from []byte) (key []byte, ref tier.Ref, err error) {
	err = p.eachObject(from, func(k []byte, r tier.Ref) error {
		key, ref = bytes.Clone(k), r
		return errPage
	})
	if errors.Is(err, errPage) {
		err = nil
	}
	return key, ref, err
}

func (p *pin) hasObjects() (bool, error) {
	key, _, err := p.firstObject(nil)
	return key != nil, err
}

// needsEnvelopes applies to all of the group's objects, because their rows do not say which are compressed.
func (p *pin) needsEnvelopes(c RowsCall) bool { return c.PlainObjects && p.mayBeCompressed }

// presented returns an object's Ref as the caller sees it.
func (p *pin) presented(c RowsCall, ref tier.Ref) tier.Ref {
	if p.needsEnvelopes(c) {
		return ref.Envelope()
	}
	return ref
}

func (p *pin) objectRows(c RowsCall, each func(k, v []byte) error) error {
	return p.eachObject(c.From, func(k []byte, ref tier.Ref) error {
		v, err := json.Marshal(listedObject(p.presented(c, ref)))
		if err != nil {
			return err
		}
		return each(k, v)
	})
}

// objectPage reads part of an object. The name comes from the pinned rows, so a caller cannot
// reach anything else in the store. The caller verifies the object once it has all parts.
func (svc *Service) objectPage(ctx context.Context, c RowsCall) (HeldRows, error) {
	p, done, err := svc.pins.use(c.PinCall)
	if err != nil {
		return HeldRows{}, err
	}
	key, ref, err := p.firstObject(c.Object)
	done()
	if err != nil {
		return HeldRows{}, readError(err)
	}
	if !bytes.Equal(key, c.Object) || c.ObjectOffset < 0 || c.ObjectOffset >= p.presented(c, ref).Bytes {
		return HeldRows{}, stream.Errorf(stream.CodeInvalidArgument, "group %d has no object with key %.64x and offset %d", c.Group, c.Object, c.ObjectOffset)
	}
	ctx, cancel := context.WithTimeout(ctx, objectPageTimeout)
	defer cancel()
	if p.needsEnvelopes(c) {
		page, err := tier.ReadEnvelope(ctx, svc.objects, ref, c.ObjectOffset, objectPageBytes)
		return HeldRows{Rows: page}, err
	}
	page, err := svc.download(ctx, ref, c.ObjectOffset)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return HeldRows{}, stream.Errorf(stream.CodeCorrupt, "tiered object %s is missing from the object store", ref.Name)
	case err != nil:
		return HeldRows{}, stream.Errorf(stream.CodeUnavailable, "cannot read object %s from tiered storage: %v", ref.Name, err)
	}
	return HeldRows{Rows: page}, nil
}

// download returns a short page if the object is truncated.
func (svc *Service) download(ctx context.Context, ref tier.Ref, offset int64) ([]byte, error) {
	length := min(objectPageBytes, ref.Bytes-offset)
	body, err := svc.objects.OpenRange(ctx, ref.Name, offset, length)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	page := bytes.NewBuffer(make([]byte, 0, length+bytes.MinRead))
	_, err = page.ReadFrom(io.LimitReader(body, length))
	return page.Bytes(), err
}
