package lambda

import (
	"bytes"
	"context"
	"net/http"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/domain/shapes"
	"github.com/runnel-io/runnel/internal/service/lake"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

const needsUpload = "needs `--function-uploads` and the action `" + control.UploadAction + "`."

var errUploadTooLarge = &awsapi.Error{
	Code: "RequestEntityTooLargeException", Status: http.StatusRequestEntityTooLarge,
	Message: "A ZipFile in the request must be smaller than 12 MiB. Put a larger one, of up to 50 MiB, into a bucket and pass S3Bucket and S3Key.",
}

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
		Doc: "Replaces the given settings.", Notes: []string{"Changing `Runtime`, `Handler` or `Environment` " + needsUpload},
		Input:  structure("UpdateFunctionConfigurationRequest", byName, settings, revision),
		Errors: []string{codeInvalid, codeNotFound, codePrecondition},
	}, {
		Name: "DeleteFunction", Route: "DELETE " + functionPath, Status: http.StatusNoContent, Handle: named(a.delete),
		Doc:   "Deletes a function and its code, but not its event source mappings.",
		Input: structure("DeleteFunctionRequest", qualified), Errors: []string{codeInvalid, codeNotFound},
	}}
}

func (a *API) create(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	c, err := readSettings(r.Struct, ref)
	if c.Tags = shapes.TextMap(r.Get("Tags")); err == nil && len(c.Tags) > 0 {
		err = r.Authorize("lambda:TagResource", ref.ARN())
	}
	if err != nil {
		return nil, err
	}
	return a.upload(ctx, r, ref, r.Inner("Code"), c, a.Control.Create)
}

func (a *API) updateCode(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	return a.upload(ctx, r, ref, r.Struct, control.Change{DryRun: r.Bool("DryRun"), IfRevision: r.Text("RevisionId")}, a.Control.Update)
}

type saveFunc func(context.Context, control.Authorize, store.Ref, control.Change) (*store.Function, error)

// upload saves c together with the code that source holds or names.
func (a *API) upload(ctx context.Context, r *awsapi.Request, ref store.Ref, source shape.Struct, c control.Change, save saveFunc) (shape.Reply, error) {
	if err := a.Control.MayUpload(r.Authorize, ref); err != nil {
		return nil, err
	}
	if architectures := r.Get("Architectures").Items; len(architectures) > 0 && architectures[0].Set {
		c.Architecture = new(string(architectures[0].Bytes))
	}
	switch inline := source.Has("ZipFile"); {
	case inline == source.Has("S3Bucket") || inline == source.Has("S3Key"):
		return nil, invalid("Give the code either as ZipFile, or as S3Bucket and S3Key.")
	case inline:
		c.Zip = bytes.NewReader(source.Get("ZipFile").Bytes)
	default:
		owner := r.Caller.AsOwner()
		buckets := a.Lake.For(owner.Account, func(action, resource string) error { return a.Guard.Authorize(&owner, action, resource) })
		defer buckets.Close()
		object, err := buckets.Open(ctx, lake.Location{Bucket: source.Text("S3Bucket"), Key: source.Text("S3Key")})
		if err != nil && stream.CodeOf(err) == stream.CodeNotFound { // which would say that the function is missing
			return nil, invalid("Cannot read the code: %v", err)
		} else if err != nil {
			return nil, err
		}
		defer object.Close()
		c.Zip = object
	}
	f, err := save(ctx, r.Authorize, ref, c)
	return configuration(f, ""), err
}

func (a *API) updateConfiguration(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	c, err := readSettings(r.Struct, ref)
	if err != nil {
		return nil, err
	}
	c.IfRevision = r.Text("RevisionId")
	f, err := a.Control.Update(ctx, r.Authorize, ref, c)
	return configuration(f, ""), err
}

func readSettings(in shape.Struct, ref store.Ref) (control.Change, error) {
	c := control.Change{
		Runtime: optionalText(in, "Runtime"), Handler: optionalText(in, "Handler"), Role: optionalText(in, "Role"), Description: optionalText(in, "Description"),
		TimeoutSeconds: optionalInt(in, "Timeout"), MemoryMiB: optionalInt(in, "MemorySize"), ScratchMiB: optionalInt(in.Inner("EphemeralStorage"), "Size"),
	}
	if in.Has("Environment") {
		c.Environment = shapes.TextMap(in.Inner("Environment").Get("Variables"))
	}
	if group := in.Inner("LoggingConfig").Text("LogGroup"); group != "" && group != logGroup(ref) {
		return c, invalid(`Runnel does not support a custom LoggingConfig.LogGroup. Read the output with "runnel function logs".`)
	}
	return c, nil
}

func (a *API) delete(ctx context.Context, r *awsapi.Request, ref store.Ref) (shape.Reply, error) {
	if versionSuffix(r) != "" { // a script that prunes versions must not delete the function
		return nil, invalid("The version $LATEST cannot be deleted on its own. Omit the qualifier to delete the function.")
	}
	return nil, a.Control.Delete(ctx, ref)
}
