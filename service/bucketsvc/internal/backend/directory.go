package backend

import (
	"context"
	"io"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/bucketsvc/store"
)

// Directory is the Bucket of a directory, which has no versions.
type Directory struct{ *store.Bucket }

// Open implements Bucket.
func (d Directory) Open(_ context.Context, ref Ref, hint Hint) (*Object, error) {
	file, err := d.Bucket.Open(ref.Key)
	if err != nil {
		return nil, err
	}
	o := &Object{Info: Info{Info: file.Info, TagCount: len(file.Tags)}, Content: fileContent{file}}
	if hint.Part > 0 {
		if o.Part, o.PartCount = locatePart(&file.Info, hint.Part); hint.Part > max(o.PartCount, 1) {
			file.Close()
			return nil, ErrNoPart
		}
	}
	return o, nil
}

func locatePart(o *store.Info, number int) (s Span, count int) {
	s = Span{0, o.Size}
	offset := int64(0)
	for _, run := range o.Parts {
		if number > count {
			s = Span{offset + int64(number-count-1)*run.Size, run.Size}
		}
		count, offset = count+run.Count, offset+int64(run.Count)*run.Size
	}
	return s, count
}

type fileContent struct{ *store.Object }

func (f fileContent) Reader(s Span) (io.Reader, error) {
	return fileSection{io.NewSectionReader(f.Object, s.Offset, s.Length), f.Object, s}, nil
}

// fileSection lets io.Copy use sendfile. A caller uses either Read or WriteTo.
type fileSection struct {
	io.Reader
	object *store.Object
	span   Span
}

func (f fileSection) WriteTo(w io.Writer) (int64, error) {
	return f.object.Send(w, f.span.Offset, f.span.Length)
}

// Put implements Bucket.
func (d Directory) Put(ctx context.Context, key string, body store.Body, a store.Attributes, c store.Condition) (Info, error) {
	info, err := d.Bucket.Put(ctx, key, body, a, c)
	return Info{Info: info}, err
}

// ObjectTags implements Bucket.
func (d Directory) ObjectTags(_ context.Context, ref Ref) (map[string]string, error) {
	o, err := d.Bucket.Open(ref.Key)
	if err != nil {
		return nil, err
	}
	return o.Tags, o.Close()
}

// SetObjectTags implements Bucket.
func (d Directory) SetObjectTags(ctx context.Context, ref Ref, tags map[string]string) error {
	return d.Bucket.SetTags(ctx, ref.Key, tags)
}

// Delete implements Bucket.
func (d Directory) Delete(ctx context.Context, objects ...Deletion) []Deleted {
	files := lists.Map(objects, func(o Deletion) store.Deletion { return store.Deletion{Key: o.Key, ETag: o.ETag} })
	return lists.Map(d.Bucket.Delete(ctx, files...), func(err error) Deleted { return Deleted{Err: err} })
}

// Upload implements Bucket.
func (d Directory) Upload(_ context.Context, key, id string) (store.Upload, error) {
	return d.Bucket.Upload(key, id)
}

// Parts implements Bucket.
func (d Directory) Parts(_ context.Context, u store.Upload, after, limit int) ([]store.Part, bool, error) {
	return d.Bucket.Parts(u, after, limit)
}

// Complete implements Bucket.
func (d Directory) Complete(ctx context.Context, key, id string, c store.Completion) (Info, error) {
	info, err := d.Bucket.Complete(ctx, key, id, c)
	return Info{Info: info}, err
}
