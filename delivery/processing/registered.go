package processing

import (
	"bytes"
	"compress/zlib"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"

	"github.com/runnel-io/runnel/catalog/schema"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

// Version is a version of a schema.
type Version struct {
	ID         string
	Format     schema.Format
	Definition string
}

// Schemas are those of a registry.
type Schemas interface {
	// Versions are the ids of all versions of the schema with that ARN.
	Versions(ctx context.Context, schemaARN string) ([]string, error)
	// Version finds a version by its id, "" being the latest. stream.CodeNotFound says that the schema
	// has none.
	Version(ctx context.Context, schemaARN, id string) (Version, error)
}

// Reader makes JSON objects of records that follow a schema. They have the form of the registry's
// serializers, which names a version, or they are the plain text of the latest. Any goroutine may
// use it.
type Reader struct {
	schema  string
	schemas Schemas

	mu    sync.Mutex
	known map[string]schema.Schema // by the id of the version
}

// NewReader makes a Reader by the schema with that ARN.
func NewReader(schemaARN string, s Schemas) *Reader {
	return &Reader{schema: schemaARN, schemas: s, known: map[string]schema.Schema{}}
}

// maxKnown is how many versions are remembered.
const maxKnown = 100

// Codes of records that are set aside.
const (
	codeVersion = "SchemaVersionNotFoundException"
	codeSchema  = "InvalidRecordException"
)

// Stage is a destination.Stage.
func (r *Reader) Stage(ctx context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		p := pass{reader: r}
		for one, err := range in {
			if err == nil {
				err = ctx.Err() // validating one record can take a second
			}
			if err == nil {
				var fault *destination.Failure
				if fault, err = p.read(ctx, &one); fault != nil {
					fail(*fault)
					continue
				}
			}
			if !yield(one, err) || err != nil {
				return
			}
		}
	}
}

// pass is one way through the records of a batch. However many versions they name that are not there,
// the registry is asked once.
type pass struct {
	reader *Reader
	growth growth
	latest schema.Schema   // nil until a record names no version
	there  map[string]bool // versions that the schema has; nil until a record names one that is not known
}

// read replaces the data of a record by a JSON object, or tells why it is unfit.
func (p *pass) read(ctx context.Context, one *destination.Record) (fault *destination.Failure, err error) {
	data := one.Data
	if err := p.growth.admit(len(data)); err != nil {
		return unfit(one, codeSchema, err.Error()), nil
	}
	id, packed, named := cutHeader(data)
	by, err := p.version(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("load the schema %s: %w", p.reader.schema, err)
	}
	if named {
		if by == nil {
			return unfit(one, codeVersion, "The schema has no version "+id+", which the record refers to."), nil
		}
		if data, err = unpack(packed); err != nil {
			return unfit(one, codeSchema, err.Error()), nil
		}
	}
	if data, err = by.Row(data); err != nil {
		return unfit(one, codeSchema, err.Error()), nil
	}
	p.growth.bytes += int64(len(data))
	one.Data = data
	return nil, nil
}

func unfit(r *destination.Record, code, message string) *destination.Failure {
	f := failure(r.ID, code, message)
	return &f
}

// version finds that of an id, the latest without one. It is nil if there is none of that id.
func (p *pass) version(ctx context.Context, id string) (s schema.Schema, err error) {
	if id == "" {
		if p.latest == nil {
			p.latest, err = p.reader.version(ctx, "")
		}
		return p.latest, err
	}
	if s := p.reader.remembered(id); s != nil {
		return s, nil
	}
	if p.there == nil { // all records of the batch are older than this list
		all, err := p.reader.schemas.Versions(ctx, p.reader.schema)
		if err != nil {
			return nil, err
		}
		p.there = make(map[string]bool, len(all))
		for _, one := range all {
			p.there[one] = true
		}
	}
	if !p.there[id] {
		return nil, nil
	}
	s, err = p.reader.version(ctx, id)
	if stream.CodeOf(err) == stream.CodeNotFound { // its registration broke off
		p.there[id] = false
		return nil, nil
	}
	return s, err
}

func (r *Reader) remembered(id string) schema.Schema {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.known[id]
}

func (r *Reader) version(ctx context.Context, id string) (schema.Schema, error) {
	v, err := r.schemas.Version(ctx, r.schema, id)
	if err != nil {
		return nil, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s := r.known[v.ID]; s != nil {
		return s, nil
	}
	s, err := schema.Parse(v.Format, v.Definition)
	if err != nil {
		return nil, err
	}
	if len(r.known) == maxKnown {
		clear(r.known)
	}
	r.known[v.ID] = s
	return s, nil
}

// The form of the registry's serializers: a byte for the form, one for the compression, the id of a
// version, and the record. JSON begins with no such byte.
const (
	formByte    = 3
	plainByte   = 0
	zlibByte    = 5
	headerBytes = 2 + 16
)

// cutHeader finds the id of the version that a record names. What it has beside that begins with
// the compression.
func cutHeader(data []byte) (id string, packed []byte, named bool) {
	if len(data) < headerBytes || data[0] != formByte {
		return "", nil, false
	}
	h := hex.EncodeToString(data[2:headerBytes])
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:], data[1:], true
}

// How large a record may become, and how many times larger: many small ones that become large would
// take longer than a batch may.
const (
	maxUnpacked      = 16 << 20
	maxUnpackedTimes = 100
	alwaysUnpacked   = 4 << 10
)

func unpack(packed []byte) ([]byte, error) {
	data := packed[headerBytes-1:]
	switch packed[0] {
	case plainByte:
		return data, nil
	case zlibByte:
		z, err := zlib.NewReader(bytes.NewReader(data))
		if err != nil {
			return nil, fmt.Errorf("cannot decompress the record: %w", err)
		}
		out, err := destination.ReadUpTo(z, min(maxUnpacked, alwaysUnpacked+maxUnpackedTimes*int64(len(data))))
		if err != nil {
			return nil, fmt.Errorf("cannot decompress the record: %w", err)
		}
		return out, nil
	}
	return nil, errors.New("the record uses an unknown compression")
}
