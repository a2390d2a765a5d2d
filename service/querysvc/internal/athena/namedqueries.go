package athena

import (
	"context"

	"github.com/google/uuid"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/querysvc/internal/workgroup"
	"github.com/runnel-io/runnel/stream"
)

func (a *api) groupOfNamedQuery(ctx context.Context, realm stream.Realm, id string) (string, error) {
	q, err := a.groups.NamedQuery(ctx, realm, id)
	if err != nil {
		return "", err
	}
	return q.WorkGroup, nil
}

func (a *api) namedQueryOperations() []awsapi.Operation {
	id := shapes.Required("NamedQueryId", identifier, "the named query")
	name, sql := shapes.Required("Name", identifier, "a title, which need not be unique"), shapes.Required("QueryString", sqlText, "the SQL text")
	owner := ownerARN(id.Name, a.groupOfNamedQuery)
	return []awsapi.Operation{{
		Name: "CreateNamedQuery", Route: "POST /named-queries", Doc: "Saves SQL text in a workgroup.",
		Input:    input(name, description, shapes.Required("Database", shapes.Text(1, 255), "the database that the text is for"), sql, requestToken, optionalGroup),
		Resource: groupARN, Handle: a.createNamedQuery,
	}, {
		Name: "GetNamedQuery", Route: "GET /named-queries/{NamedQueryId}", Doc: "Returns a named query.",
		Input: input(id), Resource: owner,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			q, err := a.groups.NamedQuery(ctx, r.Caller.Realm, r.Text(id.Name))
			return func(o shape.Out) { o.Struct("NamedQuery", describeNamedQuery(q)) }, err
		},
	}, {
		Name: "BatchGetNamedQuery", Route: "POST /batch-get-named-queries", Doc: "Returns several named queries. Each is authorized on its own workgroup.",
		Input: input(shapes.Required("NamedQueryIds", shapes.List(identifier, 1, maxListItems), "the named queries")), AnyCaller: true, Handle: a.batchGetNamedQueries,
	}, {
		Name: "ListNamedQueries", Route: "GET /named-queries", Doc: "Lists the IDs of a workgroup's named queries.",
		Input: input(optionalGroup, nextToken, maxResults(0, maxListItems)), Resource: groupARN, Handle: paged(a.listNamedQueries),
	}, {
		Name: "UpdateNamedQuery", Route: "PATCH /named-queries/{NamedQueryId}", Doc: "Changes a named query.",
		Input: input(id, name, description, sql), Resource: owner,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return empty, a.groups.UpdateNamedQuery(ctx, r.Caller.Realm, r.Text(id.Name), func(q *workgroup.NamedQuery) {
				q.Name, q.SQL = r.Text(name.Name), r.Text(sql.Name)
				shapes.ReadText(r.Struct, "Description", &q.Description)
			})
		},
	}, {
		Name: "DeleteNamedQuery", Route: "DELETE /named-queries/{NamedQueryId}", Doc: "Deletes a named query.",
		Input: input(id), Resource: owner,
		Handle: func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
			return empty, a.groups.DeleteNamedQuery(ctx, r.Caller.Realm, r.Text(id.Name))
		},
	}}
}

func (a *api) createNamedQuery(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	q := workgroup.NamedQuery{
		ID: uuid.NewString(), WorkGroup: groupOf(r), Name: r.Text("Name"), Description: r.Text("Description"), Database: r.Text("Database"), SQL: r.Text("QueryString"),
	}
	if token := r.Text(requestToken.Name); token != "" {
		// A repeated request gets the same ID. An ID must never move to another workgroup, because it
		// is authorized before it is used.
		q.ID = uuid.NewSHA1(uuid.Nil, []byte(q.WorkGroup+"/"+token)).String()
	}
	return func(o shape.Out) { o.Text("NamedQueryId", q.ID) }, a.groups.CreateNamedQuery(ctx, r.Caller.Realm, q)
}

func (a *api) batchGetNamedQueries(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	return batch{"NamedQueryIds", "NamedQueries", "NamedQueryId"}.get(r, func(id string) (shape.Reply, error) {
		q, err := a.groups.NamedQuery(ctx, r.Caller.Realm, id)
		if err != nil {
			return nil, err
		}
		return describeNamedQuery(q), r.Authorize("athena:BatchGetNamedQuery", workgroup.ARN(r.Caller.Realm, q.WorkGroup))
	})
}

func (a *api) listNamedQueries(ctx context.Context, r *awsapi.Request, page kvdoc.Page) (shape.Reply, string, error) {
	if _, err := a.groups.Get(ctx, r.Caller.Realm, groupOf(r)); err != nil {
		return nil, "", err
	}
	ids, next, err := a.groups.NamedQueryIDs(ctx, r.Caller.Realm, groupOf(r), page)
	return func(o shape.Out) { o.Texts("NamedQueryIds", ids...) }, next, err
}

func describeNamedQuery(q *workgroup.NamedQuery) shape.Reply {
	return func(o shape.Out) {
		o.Text("NamedQueryId", q.ID)
		o.Text("WorkGroup", q.WorkGroup)
		o.Text("Name", q.Name)
		shapes.WriteText(o, "Description", q.Description)
		o.Text("Database", q.Database)
		o.Text("QueryString", q.SQL)
	}
}
