package sqlcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/cmd/runnel/internal/sqltext"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

// appFlags are the flags of app create and app update.
type appFlags struct {
	sqlFlags
	to                  []string
	format, description string
	parallelism         uint32
}

func newAppFlags(r *remote.Remote, cmd *cobra.Command, rowtimeDefault string) *appFlags {
	f := &appFlags{sqlFlags: sqlFlags{Remote: r}}
	f.add(cmd, rowtimeDefault)
	f.AddWait("a started application runs this definition")
	flags := cmd.Flags()
	flags.StringVar(&f.code, "sql", "", "the application's `CODE`, instead of --file")
	flags.StringArrayVar(&f.to, "to", nil, "write an in-application stream to a destination, as `[STREAM=]NAME`; may be given three times")
	flags.StringVar(&f.format, "to-format", "", "`FORMAT` of the records of all outputs: json or csv (default for new outputs: json)")
	flags.StringVar(&f.description, "description", "", "`TEXT` that describes the application")
	flags.Uint32Var(&f.parallelism, "parallelism", 0, "divide the source's shards among this `NUMBER` of input streams, each of which the code must read")
	return f
}

func newAppCreate(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "create NAME", Short: "Create an application", Args: appName,
		Long: `Check the code and create an application. Schemas that are not given are discovered. If the source has no records yet,
declare its JSON members with --column. The code may also be a single query, as for "runnel sql".

A source or destination is the name of a stream or delivery stream, or stream:NAME, delivery:NAME, function:NAME or an
ARN. Without STREAM=, --to writes DESTINATION_SQL_STREAM, or else the last stream that the code creates.`,
		Example: `  runnel app create revenue --source orders --file revenue.sql --to totals --start
  runnel app create large --source orders --sql 'SELECT STREAM * FROM orders WHERE price > 100' --to large-orders
  runnel app create alerts --source orders --column 'price DECIMAL(10,2)' --file alerts.sql \
    --to ALERTS=function:notify --to error_stream=delivery:rejected`,
	}
	f := newAppFlags(remote.New(std, remote.Resource{Regional: true}), cmd, "processing")
	start := cmd.Flags().Bool("start", false, "also start the application, reading new records")
	return f.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if f.code == "" && f.file == "" {
			return cli.Usage("specify the application's code with --file or --sql")
		}
		d := &runnelv1.SqlDefinition{}
		if err := f.define(ctx, c, args[0], d); err != nil {
			return err
		}
		created, err := c.SQL().CreateApplication(ctx, &runnelv1.CreateApplicationRequest{Application: args[0], Definition: d})
		if err != nil {
			return err
		}
		d = created.GetApplication().GetDefinition()
		f.Say("application %s created; its input has the columns %s", args[0], sqltext.Columns(d.GetInput().GetSchema().GetColumns()))
		if *start {
			return startApp(ctx, f.Remote, c, args[0], nil)
		}
		f.Say(`Start it with "runnel app start %s".`, args[0])
		return nil
	})
}

func newAppUpdate(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update NAME", Short: "Change an application's code, input or outputs", Args: appName,
		Long: `Change what the flags specify and keep the rest. A running application continues from its position, and pumps that
did not change keep their open windows. Invalid code changes nothing.

--to replaces all outputs. An empty --to, --preprocessor or --reference removes that part. Every update reloads the
reference table, also one without flags.`,
		Example: "  runnel app update revenue --file revenue.sql\n  runnel app update revenue --column 'coupon VARCHAR(16)'",
	}
	f := newAppFlags(remote.New(std, apps), cmd, "unchanged")
	return f.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		described, err := describeApp(ctx, c, args[0])
		if err != nil {
			return err
		}
		old := described.GetApplication()
		d := proto.CloneOf(old.GetDefinition())
		if err := f.define(ctx, c, args[0], d); err != nil {
			return err
		}
		if proto.Equal(d, old.GetDefinition()) && d.GetReference() == nil {
			f.Say("application %s is unchanged", args[0])
			return nil
		}
		updated, err := c.SQL().UpdateApplication(ctx, &runnelv1.UpdateApplicationRequest{Application: args[0], Version: old.GetVersion(), Definition: d})
		if err != nil {
			return err
		}
		f.Say("application %s updated to version %d", args[0], updated.GetApplication().GetVersion())
		if status := updated.GetApplication().GetStatus(); status == "UPDATING" {
			return waitApp(ctx, f.Remote, c, args[0], status)
		}
		return nil
	})
}

// define applies the flags to d, discovers its missing schemas, and checks the result.
func (f *appFlags) define(ctx context.Context, c *client.Client, name string, d *runnelv1.SqlDefinition) error {
	if err := f.UseRegionOf(ctx, c, name); err != nil { // plain names in flags are in the application's region
		return err
	}
	if err := cli.CheckUTF8(append([]string{f.description}, f.to...)...); err != nil {
		return err
	}
	if err := f.apply(ctx, c, d); err != nil {
		return err
	}
	if d.Input.Source == nil {
		return cli.Usage("specify the stream or delivery stream to read with --source")
	}
	if f.given("description") {
		d.Description = f.description
	}
	d.Input.Parallelism = cmp.Or(f.parallelism, d.Input.Parallelism)
	if err := f.applyOutputs(ctx, c, d); err != nil {
		return err
	}
	stored := d.Input.Schema != nil
	if err := f.completeSchemas(ctx, c, d); err != nil {
		return err
	}
	validate := &runnelv1.ValidateSqlRequest{Definition: d, Region: f.Region}
	checked, err := c.SQL().ValidateSql(ctx, validate)
	if len(checked.GetErrors()) > 0 && stored && f.offerNestedMembers(ctx, c, d.Input) {
		checked, err = c.SQL().ValidateSql(ctx, validate)
	}
	if err != nil {
		return err
	}
	if errs := checked.GetErrors(); len(errs) > 0 {
		return f.codeError(d, errs[0])
	}
	if warnings := checked.GetWarnings(); len(warnings) > 0 { // AWS accepts these, but nobody intends them
		return &cli.Failure{Code: cli.ExitUsage, Err: errors.New(strings.Join(warnings, "; ")), Hint: "Correct the code, or set outputs with --to and columns with --column."}
	}
	printNotes(f.Remote, checked.GetNotes()...)
	d.Code = cmp.Or(checked.GetApplicationCode(), d.Code)
	for _, o := range d.Outputs {
		o.Name = cmp.Or(o.Name, checked.GetMainStream())
		if source := sqltext.ResourceName(d.Input.Source); sqltext.ResourceName(o.Destination) == source {
			fmt.Fprintf(f.Err, "warning: the application writes to its own source, %s; unless the code filters those records out, it loops until the disk is full\n", source)
		}
	}
	return nil
}

func (f *appFlags) applyOutputs(ctx context.Context, c *client.Client, d *runnelv1.SqlDefinition) error {
	old := d.Outputs
	if f.given("to") {
		d.Outputs = nil
	}
	for _, to := range f.to {
		if to == "" {
			continue
		}
		name, target, named := strings.Cut(to, "=")
		if !named {
			name, target = "", to
		}
		destination, err := sqlResource(ctx, f.Remote, c, target)
		if err != nil {
			return err
		}
		output := &runnelv1.SqlOutput{Name: name, Destination: destination}
		for _, o := range old {
			if proto.Equal(o.GetDestination(), destination) {
				output.Format = o.GetFormat() // which the destination's readers expect
			}
		}
		d.Outputs = append(d.Outputs, output)
	}
	if !f.given("to-format") {
		return nil
	}
	format, err := sqltext.ParseFormat(f.format)
	if err != nil {
		return cli.Usage("--to-format: %w", err)
	}
	for _, o := range d.Outputs {
		o.Format = format
	}
	return nil
}

func (f *appFlags) completeSchemas(ctx context.Context, c *client.Client, d *runnelv1.SqlDefinition) error {
	if in := d.Input; in.Schema == nil {
		found, err := discover(ctx, f.Remote, c, &runnelv1.DiscoverInputSchemaRequest{Source: in.Source, Preprocessor: in.Preprocessor})
		noSample := found != nil && len(found.GetRawRecords()) == 0 || stream.CodeOf(err) == stream.CodeNotFound
		if err != nil && (!noSample || len(f.columns) == 0) {
			return err
		}
		in.Schema = cmp.Or(found.GetSchema(), &runnelv1.SqlSchema{})
	}
	sqltext.SetColumns(d.Input.Schema, f.columns)
	if d.Reference == nil || d.Reference.Schema != nil {
		return nil
	}
	found, err := discover(ctx, f.Remote, c, &runnelv1.DiscoverInputSchemaRequest{Object: d.Reference.Object})
	d.Reference.Schema = found.GetSchema()
	return err
}

// offerNestedMembers samples the source again for the optional columns of an inferred schema, which an
// application does not store. It reports whether there are any.
func (f *appFlags) offerNestedMembers(ctx context.Context, c *client.Client, in *runnelv1.SqlInput) bool {
	if !slices.ContainsFunc(in.Schema.GetColumns(), (*runnelv1.SqlColumn).GetInferred) {
		return false
	}
	found, err := c.SQL().DiscoverInputSchema(ctx, &runnelv1.DiscoverInputSchemaRequest{
		Source: in.Source, Preprocessor: in.Preprocessor, WideTypes: true, Region: f.Region,
	})
	if err != nil {
		return false // the error in the code is the one to report
	}
	in.Schema.OptionalColumns = slices.DeleteFunc(found.GetSchema().GetOptionalColumns(), func(offered *runnelv1.SqlColumn) bool {
		return slices.ContainsFunc(in.Schema.Columns, func(old *runnelv1.SqlColumn) bool { return old.GetName() == offered.GetName() })
	})
	return len(in.Schema.OptionalColumns) > 0
}

// discover returns an error if no schema was found, and then also the response.
func discover(ctx context.Context, r *remote.Remote, c *client.Client, req *runnelv1.DiscoverInputSchemaRequest) (*runnelv1.DiscoverInputSchemaResponse, error) {
	req.WideTypes, req.Region = true, r.Region
	found, err := c.SQL().DiscoverInputSchema(ctx, req)
	if err != nil || found.GetSchema() != nil {
		printNotes(r, found.GetSchema().GetWarnings()...)
		return found, err
	}
	hint := `Put a sample record first, or declare the columns with --column or --schema of "runnel app create".`
	if raw := found.GetRawRecords(); len(raw) > 0 {
		hint = fmt.Sprintf("The data begins with %.100q.\nRecords that are neither JSON nor CSV need a --preprocessor.", raw[0])
	}
	return found, &cli.Failure{Code: cli.ExitFailed, Err: fmt.Errorf("%s: %s", cmp.Or(sqltext.ResourceName(req.GetSource()), req.GetObject().GetKey()), found.GetProblem()), Hint: hint}
}

func newAppDiscover(std cli.Stdio) *cobra.Command {
	r := remote.New(std, remote.Cluster, "table", "json")
	cmd := &cobra.Command{
		Use: "discover SOURCE", Short: "Infer the schema of a stream, a delivery stream or an object",
		Long: `Infer a schema from a sample of JSON or CSV records, and show the first rows. --output json prints a file for --schema,
in the format of the AWS API. Text and integer columns get the widest types, so that later records fit.`,
		Example: "  runnel app discover orders\n  runnel app discover s3://shop/products.csv --output json > products.json",
		Args:    cli.OneArg("specify one stream, delivery stream or s3://BUCKET/KEY"),
	}
	req := &runnelv1.DiscoverInputSchemaRequest{}
	cmd.Flags().StringVar(&req.Preprocessor, "preprocessor", "", "`NAME` of a function that transforms records before they are decoded")
	from := cmd.Flags().String("from", "", "`PLACE` to sample from: horizon, latest, a time, or a duration ago (default: recent records)")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) (err error) {
		if req.From, err = sqlPosition(*from); err != nil {
			return err
		}
		if strings.HasPrefix(args[0], "s3://") {
			req.Object = sqlObject(args[0])
		} else if req.Source, err = sqlResource(ctx, r, c, args[0]); err != nil {
			return err
		}
		found, err := discover(ctx, r, c, req)
		if err != nil {
			return err
		}
		schema, rows := found.GetSchema(), found.GetRows()
		if r.JSON() {
			if len(schema.GetHeader()) > 0 {
				printNotes(r, "a schema file cannot mark a header, so with this file the header is read like any other line")
			}
			for _, column := range schema.GetOptionalColumns() {
				printNotes(r, fmt.Sprintf("the file omits the column %q %s %s; add it if the code needs it", column.GetName(), column.GetType(), column.GetMapping()))
			}
			return cli.PrintJSON(std.Out, sqltext.FileOf(schema))
		}
		t := cli.NewTable(std.Out, "COLUMN", "TYPE", "FROM "+sqltext.FormatName(schema.GetFormat()))
		for i, column := range schema.GetColumns() {
			t.Row(column.GetName(), column.GetType(), cmp.Or(column.GetMapping(), fmt.Sprint("field ", i+1)))
		}
		for _, column := range schema.GetOptionalColumns() {
			t.Row(column.GetName(), column.GetType(), column.GetMapping()+" (only if the code names it)")
		}
		t.Row()
		if err := t.Flush(); err != nil {
			return err
		}
		return sqltext.NewPrinter(std.Out, "table", schema.GetColumns(), false).Print(rows[:min(5, len(rows))])
	})
}
