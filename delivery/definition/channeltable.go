package definition

import (
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/delivery/processing"
)

// ChannelTable is a table of the nodes' catalog of Iceberg, which stands for one of S3 Tables. It is
// made with the channel.
type ChannelTable struct {
	BucketARN   string   `json:"bucketARN"` // of the table bucket
	Namespace   string   `json:"namespace"`
	Name        string   `json:"name"`
	Compression string   `json:"compression"`     // of its files
	Hours       []string `json:"hours,omitempty"` // columns by whose hours it is partitioned
	Schema      string   `json:"schema"`          // that records follow, an ARN
}

var tableName = regexp.MustCompile(`^[0-9a-z_]{1,255}$`)

func (t *ChannelTable) check(f processing.Format) error {
	switch {
	case t.Warehouse() == "" || t.Schema == "":
		return invalid("a table destination needs a table bucket and a record schema")
	case !tableName.MatchString(t.Namespace) || !tableName.MatchString(t.Name):
		return invalid("invalid namespace %.100q or table name %.100q: use only lower-case letters, digits and underscores", t.Namespace, t.Name)
	case !slices.Contains([]string{"NONE", "ZSTD", "SNAPPY"}, t.Compression):
		return invalid("CompressionType %.50s is not supported for this destination.", t.Compression)
	case f != processing.JSON && f != processing.Registered:
		return invalid("RecordFormatType %.50s is not supported for this destination.", f)
	}
	return nil
}

// Warehouse is what the catalog is asked for: the name of the table bucket.
func (t *ChannelTable) Warehouse() string {
	_, name, _ := strings.Cut(t.BucketARN, ":bucket/")
	return name
}

// Iceberg is the table as a destination.
func (t *ChannelTable) Iceberg() *Iceberg {
	return &Iceberg{Warehouse: t.Warehouse(), Tables: []IcebergTable{{Database: t.Namespace, Name: t.Name}}}
}
