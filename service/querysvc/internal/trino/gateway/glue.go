package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/auth/sigv4"
	"github.com/runnel-io/runnel/service/internal/awscall"
	"github.com/runnel-io/runnel/service/querysvc/internal/ddl"
	"github.com/runnel-io/runnel/stream"
)

const maxGlueBytes = 8 << 20

// readRights maps the operations that read a table to the right that the default engine needs for the same.
var readRights = map[string]string{
	"GetTable": "GetTable", "GetColumnStatisticsForTable": "GetTable",
	"GetPartitions": "GetPartitions", "GetPartition": "GetPartitions", "BatchGetPartition": "GetPartitions", "GetColumnStatisticsForPartition": "GetPartitions",
}

// document is a JSON object whose members pass unchanged unless they are replaced.
type document map[string]json.RawMessage

func (d document) get(member string, into any) {
	_ = json.Unmarshal(d[member], into) // a missing member leaves the zero value
}

func (d document) text(member string) (text string) {
	d.get(member, &text)
	return text
}

func (d document) inner(member string) (inner document) {
	d.get(member, &inner)
	return inner
}

func encode(value any) json.RawMessage {
	encoded, _ := json.Marshal(value) // only documents, strings and the catalog's types are passed
	return encoded
}

func (r *request) serveGlue(ctx context.Context, operation string) error {
	if err := r.gateway.glueCalls.Acquire(ctx, 1); err != nil {
		return err
	}
	defer r.gateway.glueCalls.Release(1)
	body, err := io.ReadAll(http.MaxBytesReader(r.w, r.http.Body, maxGlueBytes))
	if err != nil {
		return invalid("cannot read Trino's %.100s request: %v", operation, err)
	}
	r.terms.Service = "glue"
	if err := r.verified(r.gateway.verifier.Verify(&r.signature, r.http, sigv4.PayloadOf(body), r.terms)); err != nil {
		return err
	}
	var in document
	if err := json.Unmarshal(body, &in); err != nil {
		return invalid("cannot read Trino's %.100s request: %v", operation, err)
	}
	out, err := r.callGlue(ctx, operation, in)
	if err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", "application/x-amz-json-1.1")
	r.begun = true
	return json.NewEncoder(r.w).Encode(out)
}

func notFound(what any) error {
	return stream.Errorf(stream.CodeNotFound, "%.520s does not exist", what)
}

// subject returns the table that the Glue API takes a request to be about.
func subject(operation string, in document) ddl.Name {
	table := in.text("TableName")
	switch operation {
	case "GetTable", "DeleteTable":
		table = in.text("Name")
	case "CreateTable", "UpdateTable":
		table = in.inner("TableInput").text("Name")
	}
	return ddl.Name{Database: in.text("DatabaseName"), Table: table}
}

func (r *request) callGlue(ctx context.Context, operation string, in document) (document, error) {
	if operation == "GetDatabase" {
		// The engine has looked up the databases of the statement, and gives every new table a location.
		return document{"Database": encode(document{"Name": in["Name"]})}, nil
	}
	name := subject(operation, in)
	var change, exposed bool
	r.locked(func() { change, exposed = r.tables[name] })
	switch right := readRights[operation]; {
	case !exposed && right != "":
		return nil, notFound(name)
	case exposed && name.Database == VirtualDatabase:
		return r.callVirtual(operation, name, in)
	case right != "":
		if err := r.store.May(right, name); err != nil {
			return nil, err
		}
		out, err := r.forward(ctx, operation, in)
		if err != nil {
			return nil, err
		}
		return out, r.adapt(ctx, name, out)
	case change && r.connector == Hive:
		return r.changeHive(ctx, operation, name, in)
	case change && (operation == "CreateTable" || operation == "UpdateTable" || operation == "DeleteTable"):
		if err := r.store.May(operation, name); err != nil {
			return nil, err
		}
		r.locked(func() { r.committing = true })
		out, err := r.forward(context.WithoutCancel(ctx), operation, in)
		r.locked(func() { r.usage.Committed = r.usage.Committed || err == nil })
		return out, err
	}
	return nil, denied("the statement does not allow Trino to call %.100s", operation)
}

func (r *request) changeHive(ctx context.Context, operation string, name ddl.Name, in document) (document, error) {
	switch {
	case operation == "CreateTable", operation == "BatchCreatePartition":
		if err := r.store.May(operation, name); err != nil {
			return nil, err
		}
		// The call is not interrupted, because Close must know whether it took effect.
		out, err := r.forward(context.WithoutCancel(ctx), operation, in)
		if err == nil && operation == "CreateTable" {
			r.locked(func() { r.created = &name })
		}
		return out, err
	case strings.Contains(operation, "Update"), strings.HasPrefix(operation, "DeleteColumnStatistics"):
		// After INSERT, Trino stores row counts by replacing the whole definition. That would need
		// more rights than the default engine's INSERT, and would store what adapt has changed.
		return document{}, nil
	}
	return nil, denied("the statement does not allow Trino to call %.100s", operation)
}

func (r *request) forward(ctx context.Context, operation string, in document) (out document, err error) {
	out = document{}
	err = r.gateway.glue.As("trino", &auth.Caller{Realm: r.store.Realm}).Do(ctx, awscall.Call{API: "AWSGlue", Operation: operation, Input: in}, &out)
	return out, err
}

func (r *request) rejectGlue(err error) {
	e, ok := errors.AsType[*awsapi.Error](err)
	if !ok {
		e = awsapi.ErrorOf(err)
	}
	code := e.Code
	if stream.CodeOf(err) == stream.CodeNotFound {
		code = "EntityNotFoundException"
	}
	r.w.Header().Set("Content-Type", "application/x-amz-json-1.1")
	r.w.WriteHeader(cmp.Or(e.Status, http.StatusBadRequest))
	_, _ = r.w.Write(encode(map[string]string{"__type": code, "Message": e.Message}))
}
