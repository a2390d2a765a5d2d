package lambda

import (
	"context"
	"net/http"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

func (a *API) permissions() []awsapi.Operation {
	const path = functionPath + "/policy"
	id := members{shapes.Required("StatementId", matching(1, 100, `[a-zA-Z0-9_.-]+`), "")}
	return []awsapi.Operation{{
		Name: "AddPermission", Route: "POST " + path, Status: http.StatusCreated, Handle: named(a.addPermission),
		Doc: "Adds a statement to the [policy](../../services/functions/permissions.md#function-policies) of a function, a version or an alias.",
		Input: structure("AddPermissionRequest", qualified, id, revision, members{
			shapes.Required("Action", matching(1, 128, `lambda:[*]|lambda:[a-zA-Z]+|[*]`), ""),
			shapes.Required("Principal", matching(1, 2048, `[*]|\d{12}|arn:\S+|[a-z0-9.-]+\.amazon(aws)?\.com`), "a service, an account, the ARN of a user or role, or `*`"),
			{Name: "SourceArn", Shape: matching(1, 2048, `arn:.+`)},
			{Name: "SourceAccount", Shape: matching(12, 12, `\d{12}`)},
		}, unsupported(anyText, "EventSourceToken", "PrincipalOrgID", "FunctionUrlAuthType"), unsupported(boolean, "InvokedViaFunctionUrl")),
		Errors: []string{codeInvalid, codeNotFound, codeConflict, codePrecondition},
	}, {
		Name: "GetPolicy", Route: "GET " + path, Handle: named(a.getPolicy), Doc: "Returns the policy of a function, a version or an alias.",
		Input: structure("GetPolicyRequest", qualified), Errors: []string{codeNotFound},
	}, {
		Name: "RemovePermission", Route: "DELETE " + path + "/{StatementId}", Status: http.StatusNoContent, Doc: "Removes a statement from a policy.",
		Input: structure("RemovePermissionRequest", qualified, id, revision), Errors: []string{codeNotFound, codePrecondition},
		Handle: named(func(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
			return nil, a.Control.RemovePermission(ctx, ref, r.Text("RevisionId"), r.Text("StatementId"))
		}),
	}}
}

func (a *API) addPermission(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	if versionSuffix(r) != "" {
		return nil, invalid("The version $LATEST has no policy of its own. Omit the qualifier.")
	}
	p := store.Permission{
		ID: r.Text("StatementId"), Action: r.Text("Action"), Principal: r.Text("Principal"), SourceARN: r.Text("SourceArn"), SourceAccount: r.Text("SourceAccount"),
	}
	return func(o shape.Out) { o.Text("Statement", p.Statement(ref)) }, a.Control.AddPermission(ctx, ref, r.Text("RevisionId"), p)
}

func (a *API) getPolicy(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	f, err := a.get(ctx, r, ref)
	if err != nil {
		return nil, err
	}
	text := f.Policy(ref.Qualifier)
	if text == "" {
		return nil, stream.Errorf(stream.CodeNotFound, "%s has no policy.", ref.ARN())
	}
	return func(o shape.Out) {
		o.Text("Policy", text)
		o.Text("RevisionId", control.PolicyRevision(text))
	}, nil
}
