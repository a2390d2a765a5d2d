package rpc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/control"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/engine"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/preview"
	"github.com/runnel-io/runnel/stream"
)

// resamplePause is the wait between looks at an empty source. Sample.Wait would occupy one of the
// node's few discoveries all the time.
const resamplePause = 250 * time.Millisecond

// previewCall is one call of PreviewSql, and the preview's Sink.
type previewCall struct {
	*Server
	*rowBuffer
	req  *runnelv1.PreviewSqlRequest
	out  runnelv1.SqlService_PreviewSqlServer
	may  control.Authorize
	of   stream.Realm
	from control.From

	notes []string // from discovery
}

func (s *Server) PreviewSql(req *runnelv1.PreviewSqlRequest, out runnelv1.SqlService_PreviewSqlServer) error {
	realm, realmErr := s.realm(out.Context(), req)
	from, fromErr := fromOf(req.GetFrom(), app.Now)
	if err := cmp.Or(realmErr, fromErr, checkRowtime(req.GetDefinition())); err != nil {
		return wire.Status(err)
	}
	if from.Position == app.Now { // before discovery, so that a record that it waits for is shown
		from.TimestampMs = s.Manager.Now().UnixMilli()
	}
	err := s.supervise(out.Context(), func(ctx context.Context, may control.Authorize) error {
		return (&previewCall{Server: s, req: req, out: out, may: may, of: realm, from: from}).run(ctx)
	})
	if diagnostic := diagnosticOf(err); diagnostic != nil {
		return out.Send(&runnelv1.PreviewSqlResponse{Event: &runnelv1.PreviewSqlResponse_Error{Error: diagnostic}})
	}
	return wire.Status(err)
}

func (c *previewCall) run(ctx context.Context) error {
	admitted, err := c.Previews.Admit(c.of.Account)
	if err != nil {
		return err
	}
	defer admitted.Close()
	d, err := c.define(ctx)
	if err != nil {
		return err
	}
	if err := c.out.Send(&runnelv1.PreviewSqlResponse{Event: &runnelv1.PreviewSqlResponse_Input{Input: c.inputMessage(c.of, d.Input)}}); err != nil {
		return err
	}
	c.Previews.DropUnneededArrays(ctx, d, preview.CompileAny)
	code, err := c.Previews.Compile(ctx, d, preview.CompileAny)
	if err != nil {
		return err
	}
	defer code.Release()
	names := c.req.GetStreams()
	if len(names) == 0 {
		names = []string{code.Main, engine.ErrorStream}
	}
	streams, err := code.Find(names...)
	if err != nil {
		return err
	}
	started := &runnelv1.SqlStarted{Streams: streamMessages(streams, code.Inputs), Notes: append(c.notes, code.Notes...)}
	if err := c.out.Send(&runnelv1.PreviewSqlResponse{Event: &runnelv1.PreviewSqlResponse_Started{Started: started}}); err != nil {
		return err
	}
	c.rowBuffer = newRowBuffer(streams, c.req.GetMaxRowsPerSecond(), func(rows *runnelv1.SqlRows) error {
		return c.out.Send(&runnelv1.PreviewSqlResponse{Event: &runnelv1.PreviewSqlResponse_Rows{Rows: rows}})
	})
	return admitted.Run(ctx, preview.Spec{
		Definition: d, Code: code, Streams: streams, SinceMs: c.from.TimestampMs, UntilCaughtUp: c.req.GetUntilCaughtUp(), MaxRows: c.req.GetMaxRows(),
		ArrivalTime: c.req.GetDefinition().GetRowtime() != runnelv1.SqlRowtime_SQL_ROWTIME_PROCESSING,
	}, c)
}

// Report implements preview.Sink.
func (c *previewCall) Report(p preview.Progress) error {
	if err := c.flush(true); err != nil {
		return err
	}
	return c.out.Send(&runnelv1.PreviewSqlResponse{Event: &runnelv1.PreviewSqlResponse_Progress{Progress: withLosses(&runnelv1.SqlProgress{
		InputRecords: p.InputRecords, InputBytes: p.InputBytes, OutputRows: p.OutputRows, ErrorRows: p.ErrorRows, LagMs: p.LagMs, StateBytes: p.StateBytes,
	}, p.Losses)}})
}

// define completes, validates and authorizes the request's definition.
func (c *previewCall) define(ctx context.Context) (*app.Definition, error) {
	m := c.req.GetDefinition()
	d := new(definitionOf(c.of, m))
	d.Input = inputOf(c.of, m.GetInput())
	name, err := preview.SourceName(d) // also reports syntax errors before discovery can wait
	if err != nil {
		return nil, err
	}
	if m.GetInput().GetSource() == nil {
		if d.Input.Source, err = c.findSource(ctx, c.of, name); err != nil {
			return nil, err
		}
	}
	if d.Reference != nil && m.GetReference().GetSchema() == nil {
		if d.Reference.Schema, err = c.discover(ctx, d.Reference.Table, control.Sample{Object: &d.Reference.Object}); err != nil {
			return nil, err
		}
	}
	if m.GetInput().GetSchema() == nil {
		_, name := d.Input.Source.Split()
		if d.Input.Schema, err = c.discover(ctx, name, control.Sample{Source: &d.Input.Source, Processor: d.Input.Processor, From: c.from}); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(setColumns(&d.Input.Schema, c.req.GetColumns()), c.Manager.Validate(c.of, d)); err != nil {
		return nil, err
	}
	if err := c.Manager.AuthorizeInputs(ctx, c.may, d); err != nil {
		return nil, err
	}
	return d, c.lookUp(ctx, d.Input.Source)
}

// discover returns a plain schema. A live preview waits for a source's first record.
func (c *previewCall) discover(ctx context.Context, name string, sample control.Sample) (format.Schema, error) {
	sample.Style = format.Plain
	for waiting := false; ; {
		found, err := c.Manager.Discover(ctx, c.may, c.of, sample)
		switch {
		case err != nil:
		case found.Discovery != nil:
			for _, warning := range found.Warnings {
				c.notes = append(c.notes, name+": "+warning)
			}
			return found.Schema, nil
		case len(found.Raw) == 0 && sample.From.Position == app.AtTimestamp:
			sample.From = control.From{} // older records show the schema too
		case len(found.Raw) > 0 || sample.Object != nil || c.req.GetUntilCaughtUp():
			err = invalid("%s: %s", name, validText(found.Problem))
		case !waiting:
			waiting, sample.From.Position = true, app.TrimHorizon
			notice := fmt.Sprintf("%s is empty; waiting for a record from which to discover its schema", name)
			err = c.out.Send(&runnelv1.PreviewSqlResponse{Event: &runnelv1.PreviewSqlResponse_Waiting{Waiting: notice}})
		default:
			err = retry.Wait(ctx, resamplePause)
		}
		if err != nil {
			return format.Schema{}, err
		}
	}
}

func setColumns(s *format.Schema, columns []*runnelv1.SqlColumn) error {
	if len(columns) > format.MaxColumns {
		return invalid("the request changes %d columns; a schema has at most %d", len(columns), format.MaxColumns)
	}
	for _, c := range columns {
		i := slices.IndexFunc(s.Columns, func(old format.Column) bool { return old.Name == c.GetName() })
		if i < 0 {
			i, s.Columns = len(s.Columns), append(s.Columns, s.TakeOptional(c.GetName()))
		}
		s.Columns[i].Inferred = false
		s.Columns[i].Type, s.Columns[i].Mapping = c.GetType(), cmp.Or(c.GetMapping(), s.Columns[i].Mapping)
	}
	return nil
}
