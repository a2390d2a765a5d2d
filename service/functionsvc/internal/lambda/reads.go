package lambda

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

const latestSuffix = ":" + store.Latest

func (a *API) reads() []awsapi.Operation {
	return []awsapi.Operation{
		a.read("GetFunction", functionPath, "Returns a function's configuration, a link to its code that is valid for 10 minutes and, with `lambda:ListTags`, its tags.", qualified, a.describe),
		a.read("GetFunctionConfiguration", functionPath+"/configuration", "Returns a function's configuration.", qualified,
			func(r *awsapi.Request, f *store.Function) shape.Reply { return configuration(f, versionSuffix(r)) }),
		a.read("GetFunctionCodeSigningConfig", "/2020-06-30/functions/{FunctionName}/code-signing-config", "Reports that a function does not use code signing, which Runnel does not support.", byName,
			func(_ *awsapi.Request, f *store.Function) shape.Reply {
				return func(o shape.Out) { o.Text("FunctionName", f.Name) }
			}),
		{
			Name: "ListFunctions", Route: "GET " + functionsPath, Resource: awsapi.WholeAccount, Handle: a.list, Errors: []string{codeInvalid},
			Doc:   "Lists the uploaded functions of the caller's account and region, ordered by name.",
			Notes: []string{"`Environment` is included only if the caller may call `GetFunctionConfiguration` for that function."},
			Input: structure("ListFunctionsRequest", paging, members{{Name: "FunctionVersion", Shape: shapes.Enum("ALL")}}, unsupported(anyText, "MasterRegion")),
		},
	}
}

// read returns an operation that describes one function.
func (a *API) read(name, path, doc string, input members, reply func(*awsapi.Request, *store.Function) shape.Reply) awsapi.Operation {
	return awsapi.Operation{
		Name: name, Route: "GET " + path, Doc: doc, Input: structure(name+"Request", input), Errors: []string{codeNotFound},
		Handle: named(func(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
			f, err := a.get(ctx, r, ref)
			if err != nil {
				return nil, err
			}
			return reply(r, f), nil
		}),
	}
}

func (a *API) get(ctx context.Context, r *awsapi.Request, ref store.Ref) (*store.Function, error) {
	if err := a.checkHost(r); err != nil {
		return nil, err
	}
	return a.Store.Get(ctx, ref)
}

// checkHost keeps variables and code from a web page that has rebound its DNS name to this node. Such
// a page sends GET without Origin and can choose its User-Agent, so the check applies to all clients.
func (a *API) checkHost(r *awsapi.Request) error {
	if a.Guard.Decides() || !a.Origins.MayBeRebound(r.HTTP) {
		return nil
	}
	return &awsapi.Error{Code: awsapi.CodeAccessDenied, Message: fmt.Sprintf(
		"Without --auth strict or TLS, functions cannot be read through the host name %.200q. Use the node's IP address, or add the URL to --cors-origin.", r.HTTP.Host)}
}

func (a *API) describe(r *awsapi.Request, f *store.Function) shape.Reply {
	location, tagsErr := a.codeLocation(r.HTTP, "function", f.At(f.Version).ARN(), f.Code), r.Authorize("lambda:ListTags", f.Unqualified().ARN())
	return func(o shape.Out) {
		o.Struct("Configuration", configuration(f, versionSuffix(r)))
		o.Struct("Code", func(o shape.Out) {
			o.Text("RepositoryType", "S3")
			o.Text("Location", location)
		})
		if f.Concurrency != nil {
			o.Struct("Concurrency", reservedConcurrency(f.Concurrency))
		}
		if tagsErr != nil {
			e := awsapi.ErrorOf(tagsErr)
			o.Struct("TagsError", errorDetail(e.Code, e.Message))
		} else if len(f.Tags) > 0 {
			shapes.WriteMap(o, "Tags", f.Tags)
		}
	}
}

func (a *API) list(ctx context.Context, r *awsapi.Request) (_ shape.Reply, err error) {
	if err := cmp.Or(a.checkHost(r), rejectUnsupported(r.Struct)); err != nil {
		return nil, err
	}
	var all []*store.Function
	var next, suffix string
	if r.Has("FunctionVersion") {
		all, next, err = a.allVersions(ctx, r)
		suffix = latestSuffix
	} else {
		all, next, err = a.Store.List(ctx, r.Caller.Realm, r.Text("Marker"), pageSize(r))
	}
	for _, f := range all {
		if f.Environment != nil && r.Authorize("lambda:GetFunctionConfiguration", f.ARN()) != nil {
			f.Environment, f.Variables = nil, nil
		}
	}
	return func(o shape.Out) {
		shapes.WriteList(o, "Functions", all, func(o shape.Out, f *store.Function) { configuration(f, suffix)(o) })
		shapes.WriteText(o, "NextMarker", next)
	}, err
}

// versionSuffix returns latestSuffix if the request names that version, and otherwise "".
func versionSuffix(r *awsapi.Request) string {
	if r.HTTP.URL.Query().Get("Qualifier") == store.Latest || strings.HasSuffix(r.Text("FunctionName"), latestSuffix) {
		return latestSuffix
	}
	return ""
}

// configuration writes a FunctionConfiguration. arnSuffix is appended to an unqualified ARN.
func configuration(f *store.Function, arnSuffix string) shape.Reply {
	return func(o shape.Out) {
		o.Text("FunctionName", f.Name)
		o.Text("FunctionArn", f.ARN()+either(f.Qualifier == "", arnSuffix, ""))
		o.Text("Runtime", f.Runtime)
		o.Text("Role", f.Role)
		o.Text("Handler", f.Handler)
		o.Text("Description", f.Description)
		o.Int("Timeout", int64(f.TimeoutSeconds))
		o.Int("MemorySize", int64(f.MemoryMiB))
		o.Struct("EphemeralStorage", func(o shape.Out) { o.Int("Size", int64(f.ScratchMiB)) })
		o.Int("CodeSize", f.Code.Bytes)
		o.Text("CodeSha256", base64.StdEncoding.EncodeToString(f.Code.SHA256))
		o.Text("LastModified", timestamp(f.ModifiedMs))
		o.Text("RevisionId", f.RevisionID)
		o.Text("Version", f.VersionName())
		o.Text("PackageType", "Zip")
		o.Texts("Architectures", f.Architecture)
		writeOptions(o, f)
		o.Text("LastUpdateStatus", "Successful")
		if f.EnvironmentLost() {
			o.Text("State", "Inactive")
			o.Text("StateReasonCode", "InvalidConfiguration")
			o.Text("StateReason", f.LostReason())
			o.Struct("Environment", func(o shape.Out) { o.Struct("Error", errorDetail("InvalidConfiguration", f.LostReason())) })
			return
		}
		o.Text("State", "Active")
		if f.Environment != nil {
			o.Struct("Environment", func(o shape.Out) { shapes.WriteMap(o, "Variables", f.Environment) })
		}
	}
}

func timestamp(ms int64) string {
	return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000-0700")
}

func errorDetail(code, message string) shape.Reply {
	return func(o shape.Out) {
		o.Text("ErrorCode", code)
		o.Text("Message", message)
	}
}
