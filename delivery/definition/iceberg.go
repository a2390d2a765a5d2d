package definition

import "regexp"

// Iceberg are tables of Apache Iceberg, which the catalog of the nodes has.
type Iceberg struct {
	Common
	Catalog    string         `json:"catalog,omitempty"`   // an ARN; told, not used
	Warehouse  string         `json:"warehouse,omitempty"` // that the catalog is asked for
	Tables     []IcebergTable `json:"tables,omitempty"`    // a single one is for records that name none
	AppendOnly bool           `json:"appendOnly,omitempty"`
}

// IcebergTable is a table.
type IcebergTable struct {
	Database string   `json:"database"` // the levels of a namespace, with dots between them
	Name     string   `json:"name"`
	Keys     []string `json:"keys,omitempty"` // told, not used: rows are only added
}

var icebergName = regexp.MustCompile(`^[a-zA-Z0-9._]+$`)

func (i *Iceberg) check(string) error {
	for _, t := range i.Tables {
		if !icebergName.MatchString(t.Database) || !icebergName.MatchString(t.Name) {
			return invalid("invalid database name %.100q or table name %.100q: use only letters, digits, dots and underscores", t.Database, t.Name)
		}
	}
	return i.checkCommon(maxBufferMiB, maxBufferSec)
}
