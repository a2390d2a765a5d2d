package trino

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/trinoclient"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/service/querysvc/internal/dialect/sqltype"
	"github.com/runnel-io/runnel/service/querysvc/internal/executor"
	"github.com/runnel-io/runnel/service/querysvc/internal/resulttext"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/gateway"
	"github.com/runnel-io/runnel/service/querysvc/internal/trino/rewrite"
	"github.com/runnel-io/runnel/stream"
)

// submit runs SQL that is known to use only the session's catalogs.
func (r *run) submit(ctx context.Context, st trinoclient.Statement) (err error) {
	// The node cancels the statement first. This ends it if the node cannot.
	r.settings["query_max_run_time"] = fmt.Sprintf("%.0fs", (r.Timeout + time.Minute).Seconds())
	st.Trace, st.Session, r.stats.Planning = r.ID, r.settings, time.Since(r.began)
	r.stats.WrittenRows, err = r.Client.Run(ctx, st)
	return err
}

func (r *run) submitText(ctx context.Context, text *rewrite.Text, st trinoclient.Statement) error {
	if err := rewrite.Verify(text.SQL, r.session.Catalogs()); err != nil {
		return err
	}
	r.text, st.SQL = text, text.SQL
	return r.submit(ctx, st)
}

// send runs a statement and passes its rows, if it has any for the user, to the sink.
func (r *run) send(ctx context.Context, text *rewrite.Text, kind executor.Kind) error {
	if !kind.Header {
		return r.submitText(ctx, text, trinoclient.Statement{})
	}
	var columns []executor.Column
	var texts []string
	var row []*string
	return r.submitText(ctx, text, trinoclient.Statement{
		Columns: func(described []trinoclient.Column) error {
			for _, c := range described {
				columns = append(columns, resulttext.NewColumn(c.Name, typeOf(c.TypeSignature), true))
			}
			r.sent, texts, row = true, make([]string, len(columns)), make([]*string, len(columns))
			return r.sink.Columns(columns)
		},
		Row: func(values []string) (err error) {
			for i, value := range values {
				if row[i] = nil; value == "null" {
					continue
				}
				if texts[i], err = columns[i].FromTrino(value); err != nil {
					return invalid("cannot return column %.255s; cast it to varchar: %v", columns[i].Name, err)
				}
				row[i] = &texts[i]
			}
			if kind.Substatement == "EXPLAIN" {
				return r.sendLines(r.publicNames(texts[0]))
			}
			return r.sink.Row(row)
		},
	})
}

func (r *run) sendLines(text string) error {
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		if err := r.sink.Row([]*string{&line}); err != nil {
			return err
		}
	}
	return nil
}

// describe returns the columns of a query. A type that Hive lacks keeps Trino's name.
func (r *run) describe(ctx context.Context, query *rewrite.Text) (columns []catalog.Column, err error) {
	query.Wrap("SELECT * FROM (", ") LIMIT 0")
	err = r.submitText(ctx, query, trinoclient.Statement{Columns: func(described []trinoclient.Column) error {
		for _, c := range described {
			kind, _ := ddl.HiveType(c.Type)
			columns = append(columns, catalog.Column{Name: strings.ToLower(c.Name), Type: cmp.Or(kind, c.Type)})
		}
		return nil
	}})
	return columns, err
}

var knownKinds = strings.Split("unknown,boolean,tinyint,smallint,integer,bigint,decimal,real,double,varchar,char,varbinary,json,uuid,"+
	"date,time,time with time zone,timestamp,timestamp with time zone,interval day to second,interval year to month,array,map,row", ",")

// typeOf takes a type that the dialect lacks, such as a geometry, for varchar.
func typeOf(signature trinoclient.Type) *sqltype.Type {
	t := sqltype.Of(sqltype.Kind(strings.ToLower(signature.RawType)))
	if !slices.Contains(knownKinds, string(t.Kind)) {
		return sqltype.Of(sqltype.Varchar)
	}
	for i, argument := range signature.Arguments {
		var field struct {
			trinoclient.Type
			FieldName     struct{ Name string }
			TypeSignature trinoclient.Type
		}
		switch {
		case argument.Kind == "LONG" && i == 0:
			_ = json.Unmarshal(argument.Value, &t.Precision) // the default stays
		case argument.Kind == "LONG":
			_ = json.Unmarshal(argument.Value, &t.Scale)
		case json.Unmarshal(argument.Value, &field) == nil && argument.Kind == "NAMED_TYPE":
			t.Elements, t.Names = append(t.Elements, typeOf(field.TypeSignature)), append(t.Names, field.FieldName.Name)
		default:
			t.Elements = append(t.Elements, typeOf(field.Type))
		}
	}
	return t
}

// publicNames replaces the names of the session's catalogs in a message or plan.
func (r *run) publicNames(text string) string {
	for _, name := range r.session.Catalogs() {
		text = strings.ReplaceAll(text, name, ddl.Catalog)
	}
	return text
}

// explain returns Trino's error in Athena's form, with its position in the user's text.
func (r *run) explain(e *trinoclient.Error) error {
	at := e.ErrorLocation
	message, located := strings.CutPrefix(e.Message, fmt.Sprintf("line %d:%d: ", at.LineNumber, at.ColumnNumber))
	if located && r.text != nil {
		line, column := r.text.Position(at.LineNumber, at.ColumnNumber)
		message = fmt.Sprintf("line %d:%d: %s", line, column, message)
	}
	root := cmp.Or(e.FailureInfo, &trinoclient.Failure{})
	unreachable := false
	for ; root.Cause != nil; root = root.Cause {
		unreachable = unreachable || strings.Contains(root.Message, "Unable to execute HTTP request")
	}
	if e.ErrorType != "USER_ERROR" && !strings.Contains(message, root.Message) {
		message += ": " + root.Message
	}
	code := stream.CodeInvalidArgument
	switch {
	case unreachable:
		code, message = stream.CodeUnavailable, "Trino cannot reach this node under "+gateway.Path+"; check --trino-callback, and that Trino trusts the node's certificate: "+message
	case e.ErrorType == "INSUFFICIENT_RESOURCES":
		code = stream.CodeLimitExceeded
	case e.ErrorType == "INTERNAL_ERROR" && e.ErrorName != "GENERIC_INTERNAL_ERROR" && e.ErrorName != "COMPILER_ERROR":
		code = stream.CodeUnavailable
	}
	return stream.Errorf(code, "%s: %.4000s", e.ErrorName, r.publicNames(message))
}
