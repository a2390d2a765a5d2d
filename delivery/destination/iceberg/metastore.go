package iceberg

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
	"github.com/runnel-io/runnel/stream"
)

// Metastore is a catalog that holds the location of each table's metadata file, as Glue does.
type Metastore interface {
	// MetadataLocation fails with stream.CodeNotFound if there is no such table.
	MetadataLocation(ctx context.Context, t destination.Table) (string, error)
	// Replace changes that location atomically. It fails with stream.CodeFenced if the table has changed.
	Replace(ctx context.Context, t destination.Table, old, next string) error
	// Discard tries to delete a file that no table needs.
	Discard(ctx context.Context, location string)
}

// metastoreCatalog implements catalog.
type metastoreCatalog struct {
	store Metastore
	files files
}

func (c *metastoreCatalog) load(ctx context.Context, t destination.Table) (m *metadata, err error) {
	location, err := c.store.MetadataLocation(ctx, t)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil, errNoTable
	}
	if err != nil {
		return nil, err
	}
	text, err := c.read(ctx, location)
	if err == nil {
		m, err = icebergmeta.Parse(location, text)
	}
	if err != nil {
		return nil, fmt.Errorf("read the table's metadata: %w", err)
	}
	return m, nil
}

func (c *metastoreCatalog) read(ctx context.Context, location string) ([]byte, error) {
	file, err := c.files.read(ctx, location)
	if err != nil {
		return nil, err
	}
	return icebergmeta.Expand(file)
}

// metadataFileName keeps a table's author from having delivery delete other objects.
var metadataFileName = regexp.MustCompile(`^(snap-[^/]*\.avro|[^/]*\.metadata\.json)$`)

func (c *metastoreCatalog) commit(ctx context.Context, t destination.Table, m *metadata, s *snapshot) error {
	obsolete, err := c.prepare(ctx, t, m, s)
	if err != nil {
		c.store.Discard(ctx, s.ManifestList)
		return &destination.Error{Refused: true, Err: err}
	}
	// After an error the new files must stay: even a conflict can be with this very change, if it was sent twice.
	if err := c.store.Replace(ctx, t, m.File, nextFile(m, s)); stream.CodeOf(err) == stream.CodeFenced {
		return errConflict
	} else if err != nil {
		return err
	}
	for _, location := range obsolete {
		if name, ok := strings.CutPrefix(location, directoryOf(m, "write.metadata.path", "metadata")+"/"); ok && metadataFileName.MatchString(name) {
			c.store.Discard(ctx, location)
		}
	}
	return nil
}

// prepare writes the next metadata file, unless it is already too late for it.
func (c *metastoreCatalog) prepare(ctx context.Context, t destination.Table, m *metadata, s *snapshot) (obsolete []string, err error) {
	if current, err := c.store.MetadataLocation(ctx, t); err != nil || current != m.File {
		return nil, cmp.Or(err, errConflict)
	}
	text, err := c.read(ctx, m.File)
	if err != nil {
		return nil, err
	}
	keep, _ := strconv.Atoi(m.Properties[icebergmeta.KeepSnapshots]) // all by default
	if text, obsolete, err = withSnapshot(m, text, s, keep); err != nil {
		return nil, err
	}
	if _, err := icebergmeta.Expand(text); err != nil { // queries must still be able to read it
		return nil, fmt.Errorf("write the table's metadata: %w", err)
	}
	return obsolete, c.files.write(ctx, nextFile(m, s), text)
}
