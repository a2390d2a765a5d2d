package lambda

import (
	"cmp"
	"context"
	"encoding/base64"
	"io"
	"net/http"
	"slices"
	"strconv"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

func (a *API) layers() []awsapi.Operation {
	const root = "/2018-10-31/layers"
	const path = root + "/{LayerName}/versions"
	name := members{shapes.Required("LayerName", shapes.Text(1, 140), "a name or an ARN")}
	number := members{shapes.Required("VersionNumber", shapes.Integer(1, shape.NoMax), "")}
	filters := members{{Name: "CompatibleRuntime", Shape: anyText}, {Name: "CompatibleArchitecture", Shape: architecture}}
	arn := func(r *awsapi.Request) (string, error) {
		ref, err := layerOf(r)
		return ref.ARN(), err
	}
	return []awsapi.Operation{{
		Name: "PublishLayerVersion", Route: "POST " + path, Status: http.StatusCreated, Resource: arn, Handle: shapes.On(layerOf, a.publishLayer), TooLarge: errUploadTooLarge,
		Doc: "Stores a zip file as the next version of a layer.", Notes: []string{"The call " + needsUpload},
		Input: structure("PublishLayerVersionRequest", name, description, members{
			shapes.Required("Content", structure("LayerVersionContentInput", codeSource), ""),
			{Name: "CompatibleRuntimes", Shape: shapes.List(shapes.Text(1, 32), 0, 15)},
			{Name: "CompatibleArchitectures", Shape: shapes.List(architecture, 0, 2)},
			{Name: "LicenseInfo", Shape: shapes.Text(0, 512)},
		}),
		Errors: []string{codeInvalid, codeStorage},
	}, {
		Name: "GetLayerVersion", Route: "GET " + path + "/{VersionNumber}", Resource: arn, Handle: shapes.On(layerOf, a.getLayer),
		Doc:   "Returns a layer version, with a link to its code that is valid for 10 minutes.",
		Input: structure("GetLayerVersionRequest", name, number), Errors: []string{codeInvalid, codeNotFound},
	}, {
		Name: "GetLayerVersionByArn", Action: "lambda:GetLayerVersion", Route: "GET " + root + "?find=LayerVersion", Resource: arn, Handle: shapes.On(layerOf, a.getLayer),
		Doc:   "Is like `GetLayerVersion`.",
		Input: structure("GetLayerVersionByArnRequest", members{shapes.Required("Arn", shapes.Text(1, 256), "")}), Errors: []string{codeInvalid, codeNotFound},
	}, {
		Name: "ListLayerVersions", Route: "GET " + path, Resource: arn, Handle: shapes.On(layerOf, a.listLayerVersions),
		Doc:   "Lists a layer's versions, newest first.",
		Input: structure("ListLayerVersionsRequest", name, filters, paging), Errors: []string{codeInvalid},
	}, {
		Name: "ListLayers", Route: "GET " + root, Resource: awsapi.WholeAccount, Handle: a.listLayers,
		Doc:   "Lists the layers of the caller's account and region, each with its newest matching version.",
		Input: structure("ListLayersRequest", filters, paging, unsupported(texts, "States")), Errors: []string{codeInvalid},
	}, {
		Name: "DeleteLayerVersion", Route: "DELETE " + path + "/{VersionNumber}", Status: http.StatusNoContent, Resource: arn,
		Doc:   "Deletes a layer version, if it exists. Functions that have it keep working.",
		Input: structure("DeleteLayerVersionRequest", name, number), Errors: []string{codeInvalid},
		Handle: shapes.On(layerOf, func(ctx context.Context, _ *awsapi.Request, ref store.LayerRef) (shape.Reply, error) {
			return nil, a.Store.DeleteLayerVersion(ctx, ref)
		}),
	}}
}

// layerOf returns the layer or layer version that a request names.
func layerOf(r *awsapi.Request) (store.LayerRef, error) {
	member := either(takes(r, "Arn"), "Arn", "LayerName")
	ref, err := store.ParseLayerRef(r.Caller.Realm, r.Text(member))
	if member == "LayerName" && ref.Version != 0 {
		err = invalid("LayerName must not include a version.")
	}
	if takes(r, "VersionNumber") {
		ref.Version = r.Int("VersionNumber", 0)
	}
	return ref, cmp.Or(err, store.CheckRealm(r.Caller.Realm, ref.Realm), rejectUnsupported(r.Struct))
}

func (a *API) publishLayer(ctx context.Context, r *awsapi.Request, ref store.LayerRef) (shape.Reply, error) {
	v := &store.LayerVersion{
		LayerCode: store.LayerCode{LayerRef: ref}, Description: r.Text("Description"), License: r.Text("LicenseInfo"),
		Runtimes: shapes.Texts(r.Get("CompatibleRuntimes")), Architectures: shapes.Texts(r.Get("CompatibleArchitectures")),
	}
	err := a.withZip(ctx, r, r.Inner("Content"), func(zip io.Reader) error { return a.Control.PublishLayer(ctx, r.Authorize, v, zip) })
	return a.describeLayer(r, v), err
}

func (a *API) getLayer(ctx context.Context, r *awsapi.Request, ref store.LayerRef) (shape.Reply, error) {
	v, err := a.Store.LayerVersion(ctx, ref)
	if err := cmp.Or(a.checkHost(r), err); err != nil {
		return nil, err
	}
	return a.describeLayer(r, v), nil
}

func (a *API) listLayerVersions(ctx context.Context, r *awsapi.Request, ref store.LayerRef) (shape.Reply, error) {
	before, err := strconv.ParseInt(cmp.Or(r.Text("Marker"), "0"), 10, 64)
	if err != nil {
		return nil, invalid("Marker must be the NextMarker of an earlier response.")
	}
	layer, err := a.Store.Layer(ctx, ref)
	if err != nil {
		return nil, err
	}
	page, more := shapes.Page(layer.Versions, int64(pageSize(r)), func(v store.LayerVersion) bool { return (before == 0 || v.Version < before) && compatible(r, v) })
	return func(o shape.Out) {
		shapes.WriteList(o, "LayerVersions", page, writeLayerVersion)
		if more {
			o.Text("NextMarker", strconv.FormatInt(page[len(page)-1].Version, 10))
		}
	}, nil
}

func (a *API) listLayers(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	layers, next, err := a.Store.Layers(ctx, r.Caller.Realm, r.Text("Marker"), pageSize(r))
	var newest []store.LayerVersion
	for _, layer := range layers {
		if i := slices.IndexFunc(layer.Versions, func(v store.LayerVersion) bool { return compatible(r, v) }); i >= 0 {
			newest = append(newest, layer.Versions[i])
		}
	}
	return func(o shape.Out) {
		shapes.WriteList(o, "Layers", newest, func(o shape.Out, v store.LayerVersion) {
			o.Text("LayerName", v.Name)
			o.Text("LayerArn", v.LayerARN())
			o.Struct("LatestMatchingVersion", func(o shape.Out) { writeLayerVersion(o, v) })
		})
		shapes.WriteText(o, "NextMarker", next)
	}, cmp.Or(rejectUnsupported(r.Struct), err)
}

func compatible(r *awsapi.Request, v store.LayerVersion) bool {
	passes := func(filter string, values []string) bool {
		return !r.Has(filter) || slices.Contains(values, r.Text(filter))
	}
	return passes("CompatibleRuntime", v.Runtimes) && passes("CompatibleArchitecture", v.Architectures)
}

func (a *API) describeLayer(r *awsapi.Request, v *store.LayerVersion) shape.Reply {
	location := a.codeLocation(r.HTTP, "layer", v.ARN(), v.Code)
	return func(o shape.Out) {
		writeLayerVersion(o, *v)
		o.Text("LayerArn", v.LayerARN())
		o.Struct("Content", func(o shape.Out) {
			o.Text("Location", location)
			o.Text("CodeSha256", base64.StdEncoding.EncodeToString(v.Code.SHA256))
			o.Int("CodeSize", v.Code.Bytes)
		})
	}
}

func writeLayerVersion(o shape.Out, v store.LayerVersion) {
	o.Text("LayerVersionArn", v.ARN())
	o.Int("Version", v.Version)
	o.Text("Description", v.Description)
	o.Text("CreatedDate", timestamp(v.CreatedMs))
	shapes.WriteText(o, "LicenseInfo", v.License)
	o.Texts("CompatibleRuntimes", v.Runtimes...)
	o.Texts("CompatibleArchitectures", v.Architectures...)
}
