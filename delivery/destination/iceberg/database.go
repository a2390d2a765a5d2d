package iceberg

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/internal/lake/icebergmeta"
)

// database is a catalog in PostgreSQL, as Iceberg's JDBC catalog and pyiceberg's SqlCatalog keep
// it: a row for each table says which file has its metadata. Who changes the table writes another
// file, and then the row, if that still names the file before.
type database struct {
	server *postgres.Server
	name   string // of the catalog; "" if the database has one only
	files  files
}

// ask makes one statement, which is a transaction of its own. Servers that say why it failed have
// changed nothing.
func (c *database) ask(ctx context.Context, statement string, values ...string) (*pgconn.Result, error) {
	conn, err := c.server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer postgres.Close(ctx, conn)
	all := make([][]byte, len(values))
	for i, v := range values {
		all[i] = []byte(v)
	}
	said := conn.ExecParams(ctx, statement, all, nil, nil, nil).Read()
	if errors.As(said.Err, new(*pgconn.PgError)) {
		return nil, &destination.Error{Refused: true, Err: said.Err}
	}
	return said, said.Err
}

// load implements catalog.
func (c *database) load(ctx context.Context, t destination.Table) (*metadata, error) {
	const find = "SELECT catalog_name, metadata_location FROM iceberg_tables WHERE table_namespace = $1 AND table_name = $2 AND ($3 = '' OR catalog_name = $3) LIMIT 2"
	found, err := c.ask(ctx, find, t.Database, t.Name, c.name)
	switch {
	case err != nil:
		return nil, fmt.Errorf("query the catalog: %w", err)
	case len(found.Rows) == 0:
		return nil, errNoTable
	case len(found.Rows) > 1:
		return nil, errors.New("several catalogs in the database have this table; select one with WarehouseLocation")
	}
	file := string(found.Rows[0][1])
	text, err := c.metadata(ctx, file)
	var m *metadata
	if err == nil {
		m, err = icebergmeta.Parse(file, text)
	}
	if err != nil {
		return nil, fmt.Errorf("read the table's metadata: %w", err)
	}
	m.Catalog = string(found.Rows[0][0])
	return m, nil
}

// metadata reads a file of metadata, which may be compressed.
func (c *database) metadata(ctx context.Context, location string) ([]byte, error) {
	text, err := c.files.read(ctx, location)
	if err != nil || !bytes.HasPrefix(text, []byte("\x1f\x8b")) {
		return text, err
	}
	r, err := gzip.NewReader(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	return destination.ReadUpTo(r, maxAnswerBytes)
}

// commit implements catalog.
func (c *database) commit(ctx context.Context, t destination.Table, m *metadata, s *snapshot) error {
	before, err := c.metadata(ctx, m.File)
	if err != nil {
		return fmt.Errorf("read the table's metadata: %w", err)
	}
	text, _, err := withSnapshot(m, before, s, 0)
	if err != nil {
		return fmt.Errorf("read the table's metadata: %w", err)
	}
	location := nextFile(m, s)
	if err := c.files.write(ctx, location, text); err != nil {
		return err
	}
	const change = "UPDATE iceberg_tables SET metadata_location = $1, previous_metadata_location = metadata_location " +
		"WHERE catalog_name = $2 AND table_namespace = $3 AND table_name = $4 AND metadata_location = $5"
	done, err := c.ask(ctx, change, location, m.Catalog, t.Database, t.Name, m.File)
	if err == nil && done.CommandTag.RowsAffected() == 0 {
		err = errConflict
	}
	return err
}

// nextFile returns the location of the metadata file that adds a snapshot.
func nextFile(m *metadata, s *snapshot) string {
	return fmt.Sprintf("%s/%05d-%s.metadata.json", directoryOf(m, "write.metadata.path", "metadata"), versionOf(m.File)+1, uuidOf(s))
}

// versionOf is the number in the name of a file of metadata, -1 if it has none.
func versionOf(file string) int {
	number, _, _ := strings.Cut(path.Base(file), "-")
	if v, err := strconv.Atoi(number); err == nil {
		return v
	}
	return -1
}

// uuidOf has the form that others expect in the name of the file. A snapshot is made anew for every
// try, and so each has a file of its own.
func uuidOf(s *snapshot) string {
	sum := sha256.Sum256([]byte(s.ManifestList))
	sum[6], sum[8] = sum[6]&0x0f|0x80, sum[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
}
