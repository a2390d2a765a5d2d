package definition

import (
	"cmp"
	"maps"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/internal/lake/warehouses"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/service/internal/warehouse/redshiftsql"
)

// Data is a data node: objects in a bucket, a DynamoDB table, or else a table in a database.
type Data struct {
	Type string `json:"type"`

	Location  lake.Location `json:"location,omitzero"`
	Folder    bool          `json:"folder,omitempty"`
	Manifest  bool          `json:"manifest,omitempty"`
	Gzip      bool          `json:"gzip,omitempty"`
	Separator string        `json:"separator,omitempty"` // of TSV; "" for CSV
	Escape    bool          `json:"escape,omitempty"`    // a backslash outside quotes escapes
	MarkNull  bool          `json:"markNull,omitempty"`  // NULL is written as \N
	Columns   []Column      `json:"columns,omitempty"`

	Table  string `json:"table,omitempty"` // quoted, if it is in a database
	Region string `json:"region,omitempty"`

	Database Database `json:"database,omitzero"`
	Create   string   `json:"create,omitempty"`
	Select   string   `json:"select,omitempty"`
	Insert   string   `json:"insert,omitempty"`
	Keys     []string `json:"keys,omitempty"`
}

// Column is a column of a file or a query. Its type is Hive's or Athena's, in lower case.
type Column struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// AttributeType returns DynamoDB's type for the column, or "" if the column's type is unknown.
func (c Column) AttributeType() string {
	switch c.Type {
	case "tinyint", "smallint", "int", "integer", "bigint", "float", "double", "decimal", "numeric":
		return "N"
	case "boolean":
		return "BOOL"
	case "binary", "varbinary":
		return "B"
	case "string", "varchar", "char", "date", "datetime", "timestamp":
		return "S"
	}
	return ""
}

// Database is an entry of --warehouses.
type Database struct {
	Warehouse string `json:"warehouse"`
	Redshift  bool   `json:"redshift,omitempty"` // its SQL is translated
}

var (
	regionPattern = regexp.MustCompile(`^[a-z0-9-]{0,32}$`)
	columnPattern = regexp.MustCompile(`^\s*([^\s,]+)\s+(\w+)(\([\d, ]+\))?\s*$`)
	nullOption    = regexp.MustCompile(`(?i)\bNULL(?:\s+AS)?\s*'([^']*)'`)
	// The login and TLS come from --warehouses. Other parameters could change the meaning of SQL, or hold a password.
	jdbcParameters = regexp.MustCompile(`(?i)^((tcpKeepAlive|ssl|sslmode)=[\w-]+&?)*$`)
)

func (s *scope) data() Data {
	d := Data{Type: s.typeName}
	switch d.Type {
	case BucketNode:
		key, _ := s.oneOf("directoryPath", "filePath", "manifestFilePath")
		d.Location, d.Manifest, d.Gzip = s.location(key), key == "manifestFilePath", s.choice("compression", "none", "gzip") == "gzip"
		if d.Folder = key == "directoryPath"; d.Folder {
			d.Location = d.Location.Folder()
		}
		s.require(d.Folder || d.Location != d.Location.Folder(), "%s must name an object; use directoryPath for a folder", key)
		s.choice("s3EncryptionType", "none")
		for _, format := range s.follow("dataFormat", 0, 1) {
			d.Separator, d.Columns = format.format()
			d.Escape = d.Separator != "" || format.text("escapeChar") != ""
		}
	case TableNode:
		d.Table, d.Region = s.required("tableName"), s.text("region")
		s.require(regionPattern.MatchString(d.Region), "region %.60q is not the name of a region", d.Region)
	default:
		s.sqlTable(&d)
	}
	return d
}

func (s *scope) format() (separator string, columns []Column) {
	s.choice("escapeChar", `\`)
	s.choice("recordSeparator", "\n", `\n`)
	if s.typeName == "TSV" {
		separator = strings.ReplaceAll(s.choice("columnSeparator", "\t", `\t`, ",", ";", "|"), `\t`, "\t")
	}
	for _, text := range s.list("column") {
		parts := columnPattern.FindStringSubmatch(text)
		if s.require(parts != nil, "column %.60q is not NAME TYPE", text); parts != nil {
			columns = append(columns, Column{parts[1], strings.ToLower(parts[2])})
		}
	}
	return separator, columns
}

func (s *scope) sqlTable(d *Data) {
	if key, _ := s.oneOf("database", "connectionString"); key == "connectionString" {
		d.Database = s.database()
	}
	for _, database := range s.follow("database", 0, 1) {
		d.Database = database.database()
	}
	name := s.required("table", "tableName")
	if schema := s.text("schemaName"); schema != "" {
		name = schema + "." + name
	}
	names, err := copycommand.Parse(name, strings.Join(s.list("primaryKeys"), ","), "")
	if s.require(err == nil, "%.100q is not TABLE or SCHEMA.TABLE, or primaryKeys are not names of columns", name); err != nil {
		return
	}
	if len(names.Table) == 1 && d.Type == "RedshiftDataNode" {
		names.Table = []string{"public", names.Table[0]}
	}
	d.Database.Redshift = d.Database.Redshift || d.Type == "RedshiftDataNode"
	d.Table, d.Keys = copycommand.Quote(names.Table...), names.Columns
	d.Create, d.Select, d.Insert = s.text("createTableSql"), s.statement("selectQuery"), s.statement("insertQuery")
	if d.Keys == nil { // the translation for Redshift leaves no key in the database
		d.Keys = redshiftsql.PrimaryKey(d.Create, names.Table[len(names.Table)-1])
	}
	s.require(redshiftsql.FitsTransaction(d.Create), "createTableSql must be able to run inside a transaction")
}

// statement returns a field that holds one statement of SQL, without its semicolon.
func (s *scope) statement(key string) string {
	text := s.text(key)
	if text == "" {
		return ""
	}
	all, err := redshiftsql.Split(text)
	s.check(key, err)
	s.require(len(all) == 1, "%s must be one statement", key)
	return cmp.Or(all...).Text
}

// database finds the operator's server that an object means. The node never connects to an address from a definition.
func (s *scope) database() Database {
	key, name := s.oneOf("clusterId", "rdsInstanceId", "connectionString")
	redshift, database, address := s.typeName == "RedshiftDatabase", s.text("databaseName"), new(url.URL)
	if key == "connectionString" {
		u, err := url.Parse(strings.TrimPrefix(name, "jdbc:"))
		if err != nil || u.Scheme != "postgresql" && u.Scheme != "redshift" || u.User != nil || !jdbcParameters.MatchString(u.RawQuery) || strings.Contains(u.Path, ";") {
			s.require(false, "connectionString must be jdbc:postgresql://HOST:PORT/DATABASE or the same with redshift, without a login or settings")
			return Database{}
		}
		redshift, database, address = redshift || u.Scheme == "redshift", cmp.Or(strings.Trim(u.Path, "/"), database), u
		name, _, _ = strings.Cut(u.Hostname(), ".") // AWS's host names begin with the identifier
	}
	atAddress := func(w warehouses.Server) bool {
		return strings.EqualFold(w.Host, address.Hostname()) && w.Port == cmp.Or(address.Port(), "5432") && w.Login.Database == database
	}
	user := s.text("username")
	for _, matches := range []func(warehouses.Server) bool{
		func(w warehouses.Server) bool { return atAddress(w) && w.Login.User == user },
		atAddress,
		func(w warehouses.Server) bool { return strings.EqualFold(w.Name, name) },
		func(w warehouses.Server) bool { return redshift && w.Name == "default" }, // as in stacks
	} {
		if i := slices.IndexFunc(s.servers, matches); i >= 0 {
			w := s.servers[i]
			s.require(database == "" || database == w.Login.Database, "the database of warehouse %s is not %.100q; see --warehouses", w.Name, database)
			return Database{w.Name, redshift}
		}
	}
	s.require(false, "%s matches no warehouse of this account; start the nodes with --warehouses %.100s=postgres://USER:PASSWORD@HOST:PORT/DATABASE", key, name)
	return Database{}
}

// needsNullMark reports whether NULL must be written to CSV as \N, because a RedshiftCopyActivity of the
// pipeline can load the file, through any data node, and would take an empty field for empty text.
func (s *scope) needsNullMark(written Data) bool {
	var needed, misread bool
	places := s.withCopies(written)
	for _, id := range slices.Sorted(maps.Keys(s.objects)) {
		load := s.scope(id, s.runtime) // its problems are reported when it is evaluated itself
		reads := func(node *scope) bool {
			input := node.data()
			// A manifest can name any object that has been written before the load.
			return slices.ContainsFunc(places, input.reaches) || input.Manifest && s.waitsFor(id, s.ID)
		}
		if load.typeName != RedshiftCopyActivity || !slices.ContainsFunc(load.follow("input", 1, 1), reads) {
			continue
		}
		options, mark := strings.Join(load.list("commandOptions"), " "), `\N`
		if match := nullOption.FindStringSubmatch(options); match != nil {
			mark = strings.ReplaceAll(match[1], `\\`, `\`)
		}
		needed = needed || mark != "" && !strings.Contains(strings.ToUpper(options), "EMPTYASNULL")
		misread = misread || mark != `\N`
	}
	s.require(!needed || !misread, `NULL is written as \N, but a %s reads the output with another NULL AS; remove that option`, RedshiftCopyActivity)
	return needed
}

// withCopies returns written, and the outputs to which the pipeline copies its objects unchanged.
func (s *scope) withCopies(written Data) []Data {
	places := []Data{written}
	for _, id := range s.Activities { // dependencies come first, so a copy of a copy is found too
		activity := s.scope(id, s.runtime)
		if activity.typeName == ShellActivity || activity.typeName == SQLActivity {
			continue
		}
		for _, input := range activity.follow("input", 1, 1) {
			for _, output := range activity.follow("output", 1, 1) {
				if from, to := input.data(), output.data(); slices.ContainsFunc(places, from.reaches) && from.CopiesUnchanged(to) {
					places = append(places, from.copyOf(places, to))
				}
			}
		}
	}
	return places
}

// copyOf returns the part of an output to which an unchanged copy from d takes the objects in places.
// The rest of a folder may have unrelated files.
func (d Data) copyOf(places []Data, to Data) Data {
	reached := slices.DeleteFunc(slices.Clone(places), func(place Data) bool { return !d.reaches(place) })
	relative, inside := strings.CutPrefix(reached[0].Location.Key, d.Location.Key)
	switch {
	case to.Folder && !d.Folder:
		to.Location, to.Folder = to.Location.Join(path.Base(d.Location.Key)), false
	case to.Folder && inside && len(reached) == 1:
		to.Location, to.Folder = to.Location.Join(relative), reached[0].Folder
	}
	return to
}

// reaches reports whether reading d, whose path counts as a prefix, can reach the objects of an output.
func (d Data) reaches(output Data) bool {
	from, to := d.Location, output.Location
	return from.Bucket == to.Bucket && (strings.HasPrefix(to.Key, from.Key) || output.Folder && strings.HasPrefix(from.Key, to.Key))
}

// CopiesUnchanged reports whether a copy from d to a bucket copies objects without parsing their rows.
func (d Data) CopiesUnchanged(to Data) bool {
	return d.Type == to.Type && d.Separator == to.Separator && d.Escape == to.Escape && d.Gzip == to.Gzip && (to.Folder || !d.Folder)
}
