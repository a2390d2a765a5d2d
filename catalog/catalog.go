// Package catalog keeps the schemas of tables: databases, tables with their versions, and
// partitions, in the words of the Glue Data Catalog. It says what is in files that others
// write, and holds no records itself.
//
// A Catalog keeps nothing in memory: all but partitions lies in a Store of documents, each replaced
// only by who has read its latest version, so that any number of nodes may change a catalogue
// at once. A table and all its versions are one document, and each partition is a row in a
// RowStore. Until that is enabled, a table's partitions are spread over a few documents, called
// pages. What an interrupted deletion leaves belongs to the ID of a table that no longer exists, so
// it is never read; Migrate and Sweep remove it.
//
// Names of databases and tables are in lower case, whatever case they are asked for in.
// Errors are *stream.Error.
package catalog

import (
	"context"
	"encoding/json"
	"strings"
	"sync"
	"time"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/catalog/internal/partrows"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/stream"
)

// Document is one that a Store has; with version 0 it is none.
type Document struct {
	Name    string
	Version uint32
	Value   []byte
}

// Store keeps documents.
type Store interface {
	// SetDocument replaces a version of a document, 0 being none, or with no value removes it.
	// stream.CodeFenced says that it has another version, stream.CodeOverloaded that it may do so in
	// a moment, and stream.CodeLimitExceeded that there is no room.
	SetDocument(ctx context.Context, name string, version uint32, value []byte) error
	Document(ctx context.Context, name string) (Document, error)
	// Documents are those whose names begin with a prefix, by name.
	Documents(ctx context.Context, prefix string) ([]Document, error)
}

// Config is what a Catalog needs.
type Config struct {
	Store Store
	Now   func() time.Time
	NewID func() string // a text that no other call returns, of letters and digits
	Rows  RowStore      // if nil, partitions stay in documents
	// RequireFormat, if set, returns an error that names the feature unless the cluster has format version 6.
	RequireFormat func(ctx context.Context, feature string) error
}

// Catalog is used by any number of goroutines.
type Catalog struct {
	cfg Config

	sweeping sync.Mutex
	orphans  map[partrows.ID]time.Time // when Sweep first found these rows without a table
}

// New returns a Catalog.
func New(cfg Config) *Catalog { return &Catalog{cfg: cfg} }

// format is the version of what is in documents; see docs/internals/formats/catalog.md.
const format = 1

// content is what a document says: one of its members.
type content struct {
	Format     int
	Database   *Database   `json:",omitempty"`
	Table      *history    `json:",omitempty"`
	Partitions []Partition `json:",omitempty"`
	Registry   *Registry   `json:",omitempty"`
	Schema     *Schema     `json:",omitempty"`
	Definition *Definition `json:",omitempty"`

	// Statistics accompany Table or Partitions, by statisticsKey.
	Statistics map[string]Statistics `json:",omitempty"`
}

func (c *content) empty() bool {
	return c.Database == nil && c.Table == nil && len(c.Partitions) == 0 && c.Registry == nil && c.Schema == nil && c.Definition == nil
}

// Kinds of documents.
const (
	databases   = "database"
	tables      = "table"
	partitions  = "partitions"
	registries  = "registry"
	schemas     = "schema"
	definitions = "definition"
)

var escape = strings.NewReplacer("%", "%25", "/", "%2F")

// place is the name of a document. That of what holds others, with a slash behind it, is
// where the names of these begin.
func place(kind string, of stream.Realm, names ...string) string {
	return exactly(kind, of, lists.Map(names, lowerName)...)
}

// exactly is place for names whose case counts.
func exactly(kind string, of stream.Realm, names ...string) string {
	var b strings.Builder
	b.WriteString("catalog/" + kind + "/" + of.Account + "/" + of.Region)
	for _, name := range names {
		b.WriteString("/" + escape.Replace(name))
	}
	return b.String()
}

// rowsID identifies the rows of the table in a document.
func rowsID(document string, table *history) partrows.ID {
	account, _, _ := strings.Cut(strings.TrimPrefix(document, allTables), "/")
	return partrows.ID{Account: account, Table: table.ID}
}

// ARN is that of a table, without one of a database, and without that of the whole catalogue.
func ARN(of stream.Realm, database, table string) string {
	arn := awsarn.New("glue", of, "")
	switch {
	case database == "":
		return arn + "catalog"
	case table == "":
		return arn + "database/" + lowerName(database)
	}
	return arn + "table/" + lowerName(database) + "/" + lowerName(table)
}

func decode(d *Document) (*content, error) {
	c := &content{Format: format}
	if d.Version == 0 {
		return c, nil
	}
	if err := json.Unmarshal(d.Value, c); err != nil {
		return nil, stream.Wrap(stream.CodeCorrupt, err, "read the catalog document "+d.Name)
	}
	if c.Format != format {
		return nil, stream.Errorf(stream.CodeUnavailable, "catalog document %s has format %d, written by a newer version of Runnel; upgrade this node", d.Name, c.Format)
	}
	return c, nil
}

func (c *Catalog) read(ctx context.Context, name string) (*content, error) {
	d, err := c.cfg.Store.Document(ctx, name)
	if err != nil {
		return nil, err
	}
	return decode(&d)
}

// below calls do with what each document says whose name begins with a prefix.
func (c *Catalog) below(ctx context.Context, prefix string, do func(*content)) error {
	all, err := c.cfg.Store.Documents(ctx, prefix)
	if err != nil {
		return err
	}
	for i := range all {
		one, err := decode(&all[i])
		if err != nil {
			return err
		}
		do(one)
	}
	return nil
}

// change replaces a document by what edit makes of it, again if somebody else was faster.
// One that is empty then is removed.
func (c *Catalog) change(ctx context.Context, name string, edit func(*content) error) error {
	for {
		d, err := c.cfg.Store.Document(ctx, name)
		if err != nil {
			return err
		}
		now, err := decode(&d)
		if err != nil {
			return err
		}
		if err := edit(now); err != nil {
			return err
		}
		if err := c.checkFormat(ctx, now); err != nil {
			return err
		}
		var value []byte
		if !now.empty() {
			if value, err = json.Marshal(now); err != nil {
				return stream.Wrap(stream.CodeInternal, err, "write a catalog document")
			}
		} else if d.Version == 0 {
			return nil
		}
		if err = c.set(ctx, name, d.Version, value); stream.CodeOf(err) != stream.CodeFenced || ctx.Err() != nil {
			return err
		}
	}
}

const (
	patience = 3 * time.Second
	pause    = 100 * time.Millisecond
)

// set waits for a moment if the store wants fewer changes a second.
func (c *Catalog) set(ctx context.Context, name string, version uint32, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := c.cfg.Store.SetDocument(ctx, name, version, value)
		if stream.CodeOf(err) != stream.CodeOverloaded {
			return err
		}
		if !retry.Sleep(ctx, pause) {
			return err
		}
	}
}

// remove removes all documents whose names begin with a prefix.
func (c *Catalog) remove(ctx context.Context, prefix string) error {
	all, err := c.cfg.Store.Documents(ctx, prefix)
	if err != nil {
		return err
	}
	for _, d := range all {
		if err := c.removeDocument(ctx, d.Name); err != nil {
			return err
		}
	}
	return nil
}

// removeDocument removes a document and, if it is a table, the rows of its partitions.
func (c *Catalog) removeDocument(ctx context.Context, name string) error {
	var table *history
	err := c.change(ctx, name, func(now *content) error {
		table, *now = now.Table, content{}
		return nil
	})
	if err == nil && table != nil {
		_ = c.dropRows(ctx, rowsID(name, table)) // the table is gone either way, and Sweep tries again
	}
	return err
}
