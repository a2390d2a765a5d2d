package lambda

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

func (a *API) versions() []awsapi.Operation {
	return []awsapi.Operation{{
		Name: "PublishVersion", Route: "POST " + functionPath + "/versions", Status: http.StatusCreated, Handle: named(a.publish),
		Doc: "Stores the code and configuration as a numbered version. If neither was updated since the last version, it returns that version.",
		Input: structure("PublishVersionRequest", byName, revision, description,
			members{{Name: "CodeSha256", Shape: anyText, Doc: "publish only if the code has this hash"}}, unsupported(anyText, "PublishTo")),
		Errors: []string{codeInvalid, codeNotFound, codeConflict, codePrecondition, codeStorage},
	}, {
		Name: "ListVersionsByFunction", Route: "GET " + functionPath + "/versions", Handle: named(a.listVersions),
		Doc:   "Lists `$LATEST` and then the published versions, oldest first.",
		Input: structure("ListVersionsByFunctionRequest", byName, paging), Errors: []string{codeNotFound},
	}}
}

func (a *API) publish(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	version, err := a.Store.Publish(ctx, ref, optionalText(r.Struct, "Description"), func(f *store.Function) (*store.Function, error) {
		if f == nil {
			return nil, ref.NotFound()
		}
		if wanted, hash := r.Text("CodeSha256"), base64.StdEncoding.EncodeToString(f.Code.SHA256); wanted != "" && wanted != hash {
			return nil, invalid("CodeSha256 is %.100s, but the function's code has the hash %s.", wanted, hash)
		}
		return f, control.CheckRevision(r.Text("RevisionId"), f.RevisionID)
	})
	return configuration(version, ""), err
}

func (a *API) listVersions(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	f, err := a.get(ctx, r, ref)
	if err != nil {
		return nil, err
	}
	page, next, err := a.versionsOf(ctx, f, r.Text("Marker"), pageSize(r))
	return func(o shape.Out) {
		shapes.WriteList(o, "Versions", page, func(o shape.Out, f *store.Function) { configuration(f, latestSuffix)(o) })
		shapes.WriteText(o, "NextMarker", next)
	}, err
}

// versionsOf returns a page of the versions of f. In markers, $LATEST is version 0.
func (a *API) versionsOf(ctx context.Context, f *store.Function, marker string, limit int) (page []*store.Function, next string, err error) {
	if len(f.Versions) > 0 {
		page, err = a.Store.Versions(ctx, f.Ref, marker, limit+1)
	}
	if marker == "" {
		page = append([]*store.Function{f}, page...)
	}
	if len(page) > limit {
		page, next = page[:limit], "0"+page[limit-1].Version
	}
	return page, next, err
}

// allVersions returns a page of the versions of all functions. A marker is the last function that was
// listed in full and, if a page has ended within another, ":NAME:" and the marker of its versions.
func (a *API) allVersions(ctx context.Context, r *awsapi.Request) (all []*store.Function, next string, err error) {
	done, within, _ := strings.Cut(r.Text("Marker"), ":")
	begun, marker, _ := strings.Cut(within, ":")
	functions, next, err := a.Store.List(ctx, r.Caller.Realm, done, pageSize(r))
	for _, f := range functions {
		if len(all) == pageSize(r) {
			return all, done, err
		}
		page, rest, err := a.versionsOf(ctx, f, either(f.Name == begun, marker, ""), pageSize(r)-len(all))
		if all = append(all, page...); rest != "" || err != nil {
			return all, done + ":" + f.Name + ":" + rest, err
		}
		done = f.Name
	}
	return all, next, err
}

func pageSize(r *awsapi.Request) int {
	return int(min(r.Int("MaxItems", store.MaxPage), store.MaxPage))
}
