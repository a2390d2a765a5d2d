package sqlcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/feed"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/sqltext"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// sqlFlags are the flags that define a query or an application. They are not settings, so that
// neither a variable nor the configuration file can change an application by accident.
type sqlFlags struct {
	*remote.Remote
	given func(flag string) bool

	code, file, source, schema, preprocessor, rowtime string
	reference, referenceSchema                        string
	columnTexts                                       []string

	columns []*runnelv1.SqlColumn // parsed by apply
}

func (f *sqlFlags) add(cmd *cobra.Command, rowtimeDefault string) {
	flags := cmd.Flags()
	f.given = flags.Changed
	flags.StringVarP(&f.file, "file", "f", "", "read the SQL from this `FILE`; - is standard input")
	flags.StringVar(&f.source, "source", "", "`NAME` of the stream or delivery stream that the code reads as SOURCE_SQL_STREAM_001")
	flags.StringVar(&f.schema, "schema", "", "`FILE` with the source's schema, as printed by \"runnel app discover --output json\"")
	flags.StringArrayVar(&f.columnTexts, "column", nil, "change or add a `COLUMN` of the source's schema, written 'NAME TYPE [JSON path]'; may be repeated")
	flags.StringVar(&f.preprocessor, "preprocessor", "", "`NAME` of a function that transforms records before they are decoded")
	flags.StringVar(&f.reference, "reference", "", "load a reference table from an object, written `TABLE=BUCKET/KEY`; the table's name is case-sensitive")
	flags.StringVar(&f.referenceSchema, "reference-schema", "", "`FILE` with the reference table's schema")
	flags.StringVar(&f.rowtime, "rowtime", "", "`MODE` of ROWTIME: arrival (when the record was stored) or processing (when it is read) (default: "+rowtimeDefault+")")
}

// apply changes d as the given flags say, except for --column, which needs a schema first.
func (f *sqlFlags) apply(ctx context.Context, c *client.Client, d *runnelv1.SqlDefinition) (err error) {
	if err := cli.CheckUTF8(append([]string{f.code, f.source, f.preprocessor, f.reference}, f.columnTexts...)...); err != nil {
		return err
	}
	if f.file != "" {
		if f.code != "" {
			return cli.Usage("give the SQL either directly or with --file, not both")
		}
		if f.code, err = feed.ReadText(f.In, f.file); err != nil {
			return err
		}
		if strings.TrimSpace(f.code) == "" {
			return cli.Usage("%s contains no SQL", feed.Name(f.file))
		}
	}
	d.Code = cmp.Or(f.code, d.Code)
	if f.given("rowtime") {
		if d.Rowtime = runnelv1.SqlRowtime(runnelv1.SqlRowtime_value["SQL_ROWTIME_"+strings.ToUpper(f.rowtime)]); d.Rowtime == 0 {
			return cli.Usage("--rowtime: invalid mode %q; use arrival or processing", f.rowtime)
		}
	}
	for _, text := range f.columnTexts {
		column, err := sqltext.ParseColumn(text)
		if err != nil {
			return cli.Usage("--column: %w", err)
		}
		f.columns = append(f.columns, column)
	}
	d.Input = cmp.Or(d.Input, &runnelv1.SqlInput{})
	if f.given("source") {
		if d.Input.Source, err = sqlResource(ctx, f.Remote, c, f.source); err != nil {
			return err
		}
	}
	if f.given("preprocessor") {
		d.Input.Preprocessor = f.preprocessor
	}
	if f.given("schema") {
		if d.Input.Schema, err = f.readSchema(f.schema); err != nil {
			return err
		}
	}
	return f.applyReference(d)
}

func (f *sqlFlags) applyReference(d *runnelv1.SqlDefinition) (err error) {
	if f.reference != "" {
		table, location, _ := strings.Cut(f.reference, "=")
		if d.Reference = (&runnelv1.SqlReference{Table: table, Object: sqlObject(location)}); table == "" || d.Reference.Object.Key == "" {
			return cli.Usage("--reference: write TABLE=BUCKET/KEY, as in PRODUCTS=shop/products.csv")
		}
	} else if f.given("reference") {
		d.Reference = nil
	}
	if f.given("reference-schema") {
		if d.Reference == nil {
			return cli.Usage("--reference-schema requires --reference")
		}
		d.Reference.Schema, err = f.readSchema(f.referenceSchema)
	}
	return err
}

func sqlObject(location string) *runnelv1.SqlObject {
	bucket, key, _ := strings.Cut(strings.TrimPrefix(location, "s3://"), "/")
	return &runnelv1.SqlObject{Bucket: bucket, Key: key}
}

func (f *sqlFlags) readSchema(file string) (*runnelv1.SqlSchema, error) {
	text, err := feed.ReadText(f.In, file)
	if err != nil {
		return nil, err
	}
	schema, err := sqltext.ParseSchema(text)
	if err != nil {
		return nil, &cli.Failure{Code: cli.ExitUsage, Err: fmt.Errorf("%s: %w", feed.Name(file), err), Hint: `"runnel app discover SOURCE --output json" prints a schema that you can edit.`}
	}
	return schema, nil
}

// sqlResource parses NAME, KIND:NAME or an ARN. A bare name must exist, which catches typing errors.
func sqlResource(ctx context.Context, r *remote.Remote, c *client.Client, text string) (_ *runnelv1.SqlResource, err error) {
	kind, name, explicit := strings.Cut(text, ":")
	switch arn := strings.Split(text, ":"); {
	case !explicit:
		kind, name, err = findSQLResource(ctx, r, c, text)
	case kind == "arn" && len(arn) > 2:
		kind, name = arn[2], text
	case kind != "function" && kind != "lambda":
		name, err = r.FullName(ctx, c, name)
	}
	if err != nil {
		return nil, err
	}
	switch kind {
	case "stream", "kinesis":
		return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Stream{Stream: name}}, nil
	case "delivery", "firehose":
		return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_DeliveryStream{DeliveryStream: name}}, nil
	case "function", "lambda":
		return &runnelv1.SqlResource{Kind: &runnelv1.SqlResource_Function{Function: name}}, nil
	}
	return nil, cli.Usage("invalid source or destination %q; write NAME, stream:NAME, delivery:NAME, function:NAME or an ARN", text)
}

func findSQLResource(ctx context.Context, r *remote.Remote, c *client.Client, name string) (kind, full string, err error) {
	if full, err = r.FullName(ctx, c, name); err != nil {
		return "", "", err
	}
	hint := fmt.Sprintf(`Create it with "runnel stream create", or write stream:%s, delivery:%[1]s or function:%[1]s to skip this check.`+
		"\nThe check does not find one that the access key may neither list nor describe.", name)
	for _, kind := range []string{"stream", "delivery"} {
		found, err := c.Regions(ctx, remote.PlainName(full), kind == "delivery")
		if err != nil || slices.Contains(found.Matches, full) {
			return kind, full, err
		}
		if len(found.Matches) > 0 {
			realm, _ := found.Home.Split(found.Matches[0])
			hint = fmt.Sprintf("One of that name exists in %s of account %s. Select that region with --region %[1]s.", realm.Region, realm.Account)
		}
	}
	return "", "", &cli.Failure{Code: cli.ExitNotFound, Err: fmt.Errorf("no stream or delivery stream named %q was found", full), Hint: hint}
}

// printNotes prints remarks about a schema or a result on standard error.
func printNotes(r *remote.Remote, notes ...string) {
	for _, note := range notes {
		fmt.Fprintln(r.Err, "--", termsafe.Line(note))
	}
}

// codeError shows an error in its line of code, and the columns that the code can use.
func (f *sqlFlags) codeError(d *runnelv1.SqlDefinition, diagnostic *runnelv1.SqlDiagnostic) error {
	message, hint := sqltext.Message(diagnostic), sqltext.Excerpt(d.GetCode(), diagnostic)
	if f.file != "" {
		message = feed.Name(f.file) + ": " + message
	}
	if in := d.GetInput(); in.GetSchema() != nil && in.GetSource() != nil {
		hint += fmt.Sprintf("\nThe columns of %s are %s.", sqltext.ResourceName(in.GetSource()), sqltext.Columns(in.GetSchema().GetColumns()))
		if optional := in.GetSchema().GetOptionalColumns(); len(optional) > 0 {
			hint += fmt.Sprintf("\nThe code can also name %s.", sqltext.Columns(optional))
		}
	} else if strings.HasPrefix(diagnostic.GetMessage(), "LIMIT ") {
		hint += "\nTo print only the first rows, use --limit."
	}
	return &cli.Failure{Code: cli.ExitUsage, Err: errors.New(message), Hint: strings.TrimPrefix(hint, "\n")}
}
