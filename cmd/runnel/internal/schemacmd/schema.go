// Package schemacmd holds the "runnel schema" commands.
package schemacmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/catalog/infer"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/stream"
)

var schemas = remote.Resource{Regional: true, ListHint: `Run "runnel schema list" to list the tables.`}

// New returns "runnel schema".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "schema",
		Short:   "Manage table schemas for record format conversion",
		GroupID: "use",
		Long: `Manage table schemas, which delivery streams use to convert records. A schema lists a table's columns with their
Hive types. Tables are named DATABASE.TABLE. Nodes also serve the schemas through the AWS Glue Data Catalog API.`,
		Example: `  runnel schema infer clicks.jsonl > clicks.columns
  runnel schema put web.clicks clicks.columns
  runnel schema get web.clicks
  runnel schema list`,
	}
	cmd.AddCommand(newSchemaPut(std), newSchemaGet(std), newSchemaList(std), newSchemaDelete(std), newSchemaInfer(std))
	return cmd
}

// tableName takes the one argument of a command, a table.
func tableName(cmd *cobra.Command, args []string) error {
	if err := cobra.ExactArgs(1)(cmd, args); err != nil {
		return cli.Usage("specify one table as DATABASE.TABLE")
	}
	_, _, err := splitTable(args[0])
	return err
}

// splitTable takes DATABASE.TABLE apart. A database of another account has its account and
// region before it.
func splitTable(name string) (database, table string, err error) {
	database, table, _ = strings.Cut(name, ".")
	if database == "" || table == "" {
		return "", "", cli.Usage("invalid table name %q: use DATABASE.TABLE", name)
	}
	return database, table, nil
}

// schemaView is a schema as --output json shows it; put takes it back.
type schemaView struct {
	Database      string           `json:"database"`
	Table         string           `json:"table"`
	Columns       []catalog.Column `json:"columns"`
	PartitionKeys []catalog.Column `json:"partitionKeys,omitempty"`
	Location      string           `json:"location,omitempty"`
	Version       string           `json:"version"`
	Updated       string           `json:"updated"`
}

func catalogColumns(columns []client.Column) []catalog.Column {
	return remote.Views(columns, func(c client.Column) catalog.Column { return catalog.Column(c) })
}

func clientColumns(columns []catalog.Column) []client.Column {
	return lists.Map(columns, func(c catalog.Column) client.Column { return client.Column(c) })
}

func viewOfSchema(s client.Schema) schemaView {
	return schemaView{
		Database: s.Database, Table: s.Table, Columns: catalogColumns(s.Columns), PartitionKeys: catalogColumns(s.PartitionKeys),
		Location: s.Location, Version: s.Version, Updated: cli.Moment(s.Updated),
	}
}

func newSchemaPut(std cli.Stdio) *cobra.Command {
	r := remote.New(std, schemas, "table", "json")
	var keys, location string
	r.Settings.Add(config.Setting{Name: "partition-keys", Usage: "partition `COLUMNS`, whose values appear in object names, e.g. \"year int, month int\"", Parse: cli.AnyText(&keys)})
	r.Settings.Add(config.Setting{Name: "location", Usage: "`URL` of the table's files, e.g. s3://lake/clicks/", Parse: cli.AnyText(&location)})
	cmd := &cobra.Command{
		Use:   "put DATABASE.TABLE [FILE|-]",
		Short: "Create a table or replace its columns",
		Long: `Set a table's columns from a file or standard input. The table and its database are created if needed; an existing
table gets a new version.

The input has one column name and type per line, such as "price decimal(10,2)". The column list of a CREATE TABLE
statement, with commas and COMMENT 'text', is also accepted, as is Glue's JSON: [{"Name": "price", "Type":
"decimal(10,2)"}].`,
		Example: `  runnel schema put web.clicks clicks.columns --partition-keys 'year int, month int' --location s3://lake/clicks/
  printf 'id bigint\nname string\n' | runnel schema put shop.customers`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 2 {
				return cli.Usage("specify one table and at most one file")
			}
			return tableName(cmd, args[:1])
		},
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		s := client.Schema{Location: location}
		var err error
		if s.Database, s.Table, err = splitTable(args[0]); err != nil {
			return err
		}
		text, err := feed.ReadText(r.In, feed.FileArgument(args))
		if err != nil {
			return err
		}
		columns, err := catalog.ParseColumns(text)
		if err != nil {
			return err
		}
		s.Columns = clientColumns(columns)
		if keys != "" {
			if columns, err = catalog.ParseColumns(keys); err != nil {
				return cli.Usage("--partition-keys: %w", err)
			}
			s.PartitionKeys = clientColumns(columns)
		}
		if s, err = c.PutSchema(ctx, s); err != nil {
			return err
		}
		return r.Result(viewOfSchema(s), "%s has %s, version %s", args[0], cli.Plural(len(s.Columns), "column"), s.Version)
	})
}

func newSchemaGet(std cli.Stdio) *cobra.Command {
	r := remote.New(std, schemas, "table", "json")
	var version string
	r.Settings.Add(config.Setting{Name: "table-version", Usage: "table `VERSION` to show (default: the latest)", Parse: cli.AnyText(&version)})
	cmd := &cobra.Command{
		Use: "get DATABASE.TABLE", Short: "Show the columns of a table", Args: tableName,
		Example: `  runnel schema get web.clicks
  runnel schema get web.clicks --table-version 0 --output json`,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		database, table, err := splitTable(args[0])
		if err != nil {
			return err
		}
		s, err := c.Schema(ctx, database, table, version)
		if err != nil {
			return err
		}
		if r.JSON() {
			return cli.PrintJSON(r.Out, viewOfSchema(s))
		}
		t := cli.NewTable(r.Out, "COLUMN", "TYPE", "COMMENT")
		for _, c := range s.Columns {
			t.Row(c.Name, c.Type, c.Comment)
		}
		for _, c := range s.PartitionKeys {
			t.Row(c.Name, c.Type, strings.TrimSpace("(partition key) "+c.Comment))
		}
		return t.Flush()
	})
}

func newSchemaList(std cli.Stdio) *cobra.Command {
	r := remote.New(std, schemas, "table", "json")
	cmd := &cobra.Command{
		Use: "list [DATABASE]", Short: "List the tables of one database or of all databases",
		Example: "  runnel schema list", Args: cobra.MaximumNArgs(1),
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		all, err := c.Schemas(ctx, append(args, "")[0])
		if err != nil {
			return err
		}
		none := `There are no tables. Create one with "runnel schema put DATABASE.TABLE FILE".`
		return remote.List(r, remote.Views(all, viewOfSchema), none, []string{"TABLE", "COLUMNS", "VERSION", "LOCATION", "UPDATED"}, func(t *cli.Table, v schemaView) {
			t.Row(v.Database+"."+v.Table, len(v.Columns), v.Version, v.Location, v.Updated)
		})
	})
}

func newSchemaDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, schemas)
	cmd := &cobra.Command{
		Use: "delete DATABASE.TABLE", Short: "Delete a table with its versions and partitions, but not its files",
		Example: "  runnel schema delete web.clicks", Args: tableName,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		database, table, err := splitTable(args[0])
		if err != nil {
			return err
		}
		return r.Done(c.DeleteSchema(ctx, database, table), "table %s deleted", args[0])
	})
}

func newSchemaInfer(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Cluster, "table", "json")
	var from string
	var limit int
	r.Settings.Add(config.Setting{Name: "from", Usage: "read records from the start of `STREAM` instead of from a file", Parse: cli.AnyText(&from)})
	r.Settings.Add(config.Setting{Name: "limit", Usage: "maximum number of `RECORDS` to read with --from", Default: "10000", Parse: config.Int(&limit, 1, 1<<31-1)})
	cmd := &cobra.Command{
		Use:   "infer [FILE|-]",
		Short: "Infer columns from JSON records",
		Long: `Read JSON objects and print columns that fit all of them, in the format that "runnel schema put" accepts. Review the
result: numbers that never have a fraction become bigint, and timestamps and fields of mixed types become string.`,
		Example: `  runnel schema infer clicks.jsonl
  runnel schema infer --from orders --limit 1000 | runnel schema put shop.orders`,
		Args: cobra.MaximumNArgs(1),
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if from != "" && len(args) > 0 {
			return cli.Usage("specify a file or --from, not both")
		}
		var s infer.Schema
		var records int
		var err error
		if from != "" {
			if from, err = r.FullName(ctx, c, from); err != nil {
				return err
			}
			records, err = inferStream(ctx, c, from, limit, &s)
			err = remote.ExplainStream(ctx, c, from, err)
		} else {
			records, err = inferFile(r, append(args, "-")[0], &s)
		}
		if err != nil {
			return err
		}
		if len(s.Columns()) == 0 {
			return cli.Usage("cannot infer columns: no fields found in %s", cli.Plural(records, "record"))
		}
		if r.JSON() {
			return cli.PrintJSON(r.Out, s.Columns())
		}
		t := cli.NewTable(r.Out)
		for _, c := range s.Columns() {
			t.Row(quoteColumn(c.Name), c.Type)
		}
		return t.Flush()
	})
}

// quoteColumn has a name read as one that would be read as more.
func quoteColumn(name string) string {
	if strings.ContainsAny(name, " \t\n,<>()'-") {
		return "`" + name + "`"
	}
	return name
}

func inferFile(r *remote.Remote, name string, s *infer.Schema) (records int, err error) {
	input, _, err := feed.Open(name, r.In)
	if err != nil {
		return 0, err
	}
	defer input.Close()
	for scanner := feed.NewScanner(input, feed.JSON, stream.MaxRecordBytes); ; records++ {
		record, err := scanner.Next()
		if errors.Is(err, io.EOF) {
			return records, nil
		}
		if err = cmp.Or(err, record.Err); err != nil {
			return records, cli.Usage("%w", err)
		}
		if _, err := s.Read(bytes.NewReader(record.Text)); err != nil {
			return records, cli.Usage("line %d: %w", record.Line, cmp.Or(errors.Unwrap(err), err)) // without Read's own numbering
		}
	}
}

func inferStream(ctx context.Context, c *client.Client, name string, limit int, s *infer.Schema) (records int, err error) {
	f, err := c.Follow(ctx, name, client.Horizon(), client.UntilCaughtUp())
	if err != nil {
		return 0, err
	}
	defer f.Close()
	for {
		b, err := f.Next(ctx)
		if errors.Is(err, io.EOF) {
			return records, nil
		}
		if err != nil {
			return records, err
		}
		for r := range b.Records() {
			if _, err := s.Read(strings.NewReader(string(r.Data))); err != nil {
				return records, cli.Usage("sequence number %s: %w", r.Sequence, err)
			}
			if records++; records == limit {
				return records, nil
			}
		}
	}
}
