package lambda

import (
	"context"
	"io"
	"net/http"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

const needsUpload = "needs `--function-uploads` and the action `" + control.UploadAction + "`."

func (a *API) changes() []awsapi.Operation {
	return []awsapi.Operation{{
		Name: "CreateFunction", Route: "POST " + functionsPath, Status: http.StatusCreated, Handle: named(a.create), TooLarge: errUploadTooLarge,
		Doc: "Creates a function from a zip file. It is active when the call returns.", Notes: []string{"The call " + needsUpload},
		Input: structure("CreateFunctionRequest", byName, members{
			{Name: "Code", Shape: structure("FunctionCode", codeSource), Required: true},
			{Name: "PackageType", Shape: shapes.Enum("Zip")},
			{Name: "Tags", Shape: tagMap, Doc: "needs `lambda:TagResource`"},
		}, settings, codeOptions, unsupported(anyText, "CodeSigningConfigArn"), unsupported(anyObject, "TenancyConfig")),
		Errors: []string{codeInvalid, codeConflict, codeStorage},
	}, {
		Name: "UpdateFunctionCode", Route: "PUT " + functionPath + "/code", Handle: named(a.updateCode), TooLarge: errUploadTooLarge,
		Doc: "Replaces a function's code. Running invocations finish with the old code.", Notes: []string{"The call " + needsUpload},
		Input:  structure("UpdateFunctionCodeRequest", byName, codeSource, codeOptions, revision, members{{Name: "DryRun", Shape: boolean}}),
		Errors: []string{codeInvalid, codeNotFound, codePrecondition, codeStorage},
	}, {
		Name: "UpdateFunctionConfiguration", Route: "PUT " + functionPath + "/configuration", Handle: named(a.updateConfiguration),
		Doc: "Replaces the given settings.", Notes: []string{"Changing `Runtime`, `Handler`, `Layers` or `Environment` " + needsUpload},
		Input:  structure("UpdateFunctionConfigurationRequest", byName, settings, revision),
		Errors: []string{codeInvalid, codeNotFound, codePrecondition},
	}, {
		Name: "DeleteFunction", Route: "DELETE " + functionPath, Status: http.StatusNoContent, Handle: named(a.delete),
		Doc:   "Deletes a version that no alias names or, without a qualifier, a function with its versions and aliases. Event source mappings remain.",
		Input: structure("DeleteFunctionRequest", qualified), Errors: []string{codeInvalid, codeNotFound, codeConflict},
	}}
}

func (a *API) create(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	c, err := readSettings(r, ref)
	if c.Tags = shapes.TextMap(r.Get("Tags")); err == nil && len(c.Tags) > 0 {
		err = r.Authorize("lambda:TagResource", ref.ARN())
	}
	if err != nil {
		return nil, err
	}
	f, err := a.upload(ctx, r, ref, r.Inner("Code"), c, a.Control.Create)
	if err == nil {
		f.Ref = ref // the ARN is unqualified even with Publish
	}
	return configuration(f, ""), err
}

func (a *API) updateCode(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	f, err := a.upload(ctx, r, ref, r.Struct, control.Change{DryRun: r.Bool("DryRun"), IfRevision: r.Text("RevisionId")}, a.Control.Update)
	return configuration(f, ""), err
}

type saveFunc func(context.Context, control.Authorize, store.Ref, control.Change) (*store.Function, error)

// upload saves c together with the code that source holds or names.
func (a *API) upload(ctx context.Context, r *awsapi.Request, ref store.Ref, source shape.Struct, c control.Change, save saveFunc) (f *store.Function, err error) {
	if err := a.Control.MayUpload(r.Authorize, ref.Account, ref.ARN()); err != nil {
		return nil, err
	}
	if architectures := r.Get("Architectures").Items; len(architectures) > 0 && architectures[0].Set {
		c.Architecture = new(string(architectures[0].Bytes))
	}
	err = a.withZip(ctx, r, source, func(zip io.Reader) (err error) {
		c.Zip, c.Publish = zip, r.Bool("Publish")
		f, err = save(ctx, r.Authorize, ref, c)
		return err
	})
	return f, err
}

func (a *API) updateConfiguration(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	c, err := readSettings(r, ref)
	if err != nil {
		return nil, err
	}
	c.IfRevision = r.Text("RevisionId")
	f, err := a.Control.Update(ctx, r.Authorize, ref, c)
	return configuration(f, ""), err
}

func (a *API) delete(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	if versionSuffix(r) != "" { // a script that prunes versions must not delete the function
		return nil, invalid("The version $LATEST cannot be deleted on its own. Omit the qualifier to delete the function.")
	}
	return nil, a.Control.Delete(ctx, ref)
}
