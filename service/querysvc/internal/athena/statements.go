package athena

import (
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/querysvc/internal/workgroup"
)

func (a *api) statementOperations() []awsapi.Operation {
	const all, one = " /workgroups/{WorkGroup}/prepared-statements", " /workgroups/{WorkGroup}/prepared-statements/{StatementName}"
	name, sql := shapes.Required("StatementName", shapes.Text(1, 256), "the statement's name"), shapes.Required("QueryStatement", sqlText, "SQL with `?` placeholders")
	notFound := []string{awsapi.CodeResourceNotFound}
	return []awsapi.Operation{{
		Name: "CreatePreparedStatement", Route: "POST" + all, Doc: "Saves a statement for `EXECUTE`. Its SQL is checked when it runs.",
		Input: input(requiredGroup, name, sql, description), Resource: groupARN,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return empty, a.putStatement(ctx, r, func(notFound error) error {
				if notFound == nil {
					return invalid("PreparedStatement %s already exists in workgroup %s.", r.Text(name.Name), groupOf(r))
				}
				return nil
			})
		},
	}, {
		Name: "GetPreparedStatement", Route: "GET" + one, Doc: "Returns a prepared statement.",
		Input: input(requiredGroup, name), Errors: notFound, Resource: groupARN,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			described, err := a.describeStatement(ctx, r, r.Text(name.Name))
			return func(o shape.Out) { o.Struct("PreparedStatement", described) }, err
		},
	}, {
		Name: "BatchGetPreparedStatement", Route: "POST /workgroups/{WorkGroup}/batch-get-prepared-statements", Doc: "Returns several prepared statements.",
		Input: input(requiredGroup, shapes.Required("PreparedStatementNames", shapes.List(name.Shape, 0, maxListItems), "the statements")), Resource: groupARN,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return batch{"PreparedStatementNames", "PreparedStatements", name.Name}.get(r, func(name string) (shape.Reply, error) {
				return a.describeStatement(ctx, r, name)
			})
		},
	}, {
		Name: "ListPreparedStatements", Route: "GET" + all, Doc: "Lists a workgroup's prepared statements.",
		Input: input(requiredGroup, nextToken, maxResults(1, maxListItems)), Resource: groupARN, Handle: paged(a.listStatements),
	}, {
		Name: "UpdatePreparedStatement", Route: "PATCH" + one, Doc: "Replaces a prepared statement.",
		Input: input(requiredGroup, name, sql, description), Errors: notFound, Resource: groupARN,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return empty, a.putStatement(ctx, r, func(notFound error) error { return notFound })
		},
	}, {
		Name: "DeletePreparedStatement", Route: "DELETE" + one, Doc: "Deletes a prepared statement.",
		Input: input(requiredGroup, name), Errors: notFound, Resource: groupARN,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return empty, a.groups.DeleteStatement(ctx, r.Caller.Realm, groupOf(r), r.Text(name.Name))
		},
	}}
}

func (a *api) putStatement(ctx context.Context, r *awsapi.Request, allow func(notFound error) error) error {
	return a.groups.PutStatement(ctx, r.Caller.Realm, groupOf(r), workgroup.Statement{
		Name: r.Text("StatementName"), Description: r.Text("Description"), SQL: r.Text("QueryStatement"), ModifiedMs: a.now().UnixMilli(),
	}, allow)
}

func (a *api) listStatements(ctx context.Context, r *awsapi.Request, page kvdoc.Page) (shape.Reply, string, error) {
	if _, err := a.groups.Get(ctx, r.Caller.Realm, groupOf(r)); err != nil {
		return nil, "", err
	}
	statements, next, err := a.groups.Statements(ctx, r.Caller.Realm, groupOf(r), page)
	return func(o shape.Out) { shapes.WriteList(o, "PreparedStatements", statements, writeStatementSummary) }, next, err
}

func (a *api) describeStatement(ctx context.Context, r *awsapi.Request, name string) (shape.Reply, error) {
	group := groupOf(r)
	s, err := a.groups.Statement(ctx, r.Caller.Realm, group, name)
	return func(o shape.Out) {
		writeStatementSummary(o, s)
		o.Text("WorkGroupName", group)
		o.Text("QueryStatement", s.SQL)
		shapes.WriteText(o, "Description", s.Description)
	}, err
}

func writeStatementSummary(o shape.Out, s *workgroup.Statement) {
	o.Text("StatementName", s.Name)
	o.Time("LastModifiedTime", s.ModifiedMs)
}
