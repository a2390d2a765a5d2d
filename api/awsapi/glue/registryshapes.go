package glue

import (
	"bytes"
	"context"
	"regexp"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/stream"
)

// The shapes of the schema registry.
var (
	registryName = shapes.Matching(1, 255, shape.Regexp(`[a-zA-Z0-9-_$#.]+`, "example", "two words"))
	glueARN      = shapes.Matching(1, 10240,
		shape.Regexp(`arn:aws(-(cn|us-gov|iso(-[bef])?))?:glue:.*`, "arn:aws:glue:us-east-1:000000000000:registry/example", "arn:aws:s3:::example"))
	tagMap = &shape.Shape{
		Kind: shape.Map, Name: "TagsMap", Bounds: shape.Between(0, 50), Key: shapes.Text(1, 128),
		Element: shapes.Text(0, 256),
	}
	registryID = shapes.Structure("RegistryId", shapes.Optional("RegistryName", registryName, "its name"), shapes.Optional("RegistryArn", glueARN, "the registry's ARN, instead of its name"))
	schemaID   = shapes.Structure("SchemaId",
		shapes.Optional("SchemaArn", glueARN, "its ARN"), shapes.Optional("SchemaName", registryName, "the schema's name, instead of its ARN"), shapes.Optional("RegistryName", registryName, "the registry's name, required with SchemaName"))
	definition = shapes.Matching(1, 170_000, &shape.Pattern{
		Text: `.*\S.*`, Match: func(b []byte) bool { return len(bytes.TrimSpace(b)) > 0 }, Good: "{}", Bad: " ",
	})
	dataFormat = shapes.Enum("AVRO", "JSON", "PROTOBUF")
	mode       = shapes.Enum("NONE", "DISABLED", "BACKWARD", "BACKWARD_ALL", "FORWARD", "FORWARD_ALL", "FULL", "FULL_ALL")
	versionID  = shapes.Matching(36, 36,
		shape.Regexp(`[a-f0-9]{8}-[a-f0-9]{4}-[a-f0-9]{4}-[a-f0-9]{4}-[a-f0-9]{12}`, "b7b4a7f0-9c96-4e4a-a687-fb5de9ef0c63", "b7b4a7f0-9c96-4e4a-a687-fb5de9ef0c6g"))
	versionNumber = shapes.Structure("SchemaVersionNumber",
		shapes.Optional("LatestVersion", boolean, "selects the latest version"), shapes.Optional("VersionNumber", shapes.Integer(1, 100_000), "a version number, instead of LatestVersion"))
)

func invalidInput(message string) error {
	return &awsapi.Error{Code: codeInvalidInput, Message: message}
}

var registryPattern = regexp.MustCompile(`^arn:[a-z-]+:glue:([a-z0-9-]+):(\d{12}):(registry|schema)/([^/]+)(?:/([^/]+))?$`)

// namesOf reads the ARN of a registry or a schema of the caller's.
func namesOf(caller stream.Realm, kind, arn string) (registry, schema string, err error) {
	parts := registryPattern.FindStringSubmatch(arn)
	if parts == nil || parts[3] != kind || (parts[5] == "") != (kind == "registry") {
		return "", "", invalidInput("The ARN does not identify a " + kind + ": " + arn)
	}
	if caller != (stream.Realm{Account: parts[2], Region: parts[1]}) {
		return "", "", &awsapi.Error{Code: codeEntityNotFound, Message: "The resource is in another account or region: " + arn}
	}
	return parts[4], parts[5], nil
}

// registryOf is the name that a RegistryId has.
func registryOf(r *awsapi.Request) (name string, err error) {
	caller, id := r.Caller.Realm, r.Inner("RegistryId")
	switch {
	case id.Has("RegistryName") == id.Has("RegistryArn"):
		return "", invalidInput("RegistryId must have either RegistryName or RegistryArn.")
	case id.Has("RegistryName"):
		return id.Text("RegistryName"), nil
	}
	name, _, err = namesOf(caller, "registry", id.Text("RegistryArn"))
	return name, err
}

// schemaOf are the names that a SchemaId has.
func schemaOf(r *awsapi.Request) (registry, name string, err error) {
	caller, id := r.Caller.Realm, r.Inner("SchemaId")
	switch {
	case id.Has("SchemaName") == id.Has("SchemaArn"), id.Has("SchemaArn") && id.Has("RegistryName"):
		return "", "", invalidInput("SchemaId must have either SchemaArn, or SchemaName and RegistryName.")
	case id.Has("SchemaArn"):
		return namesOf(caller, "schema", id.Text("SchemaArn"))
	case !id.Has("RegistryName"):
		return catalog.DefaultRegistry, id.Text("SchemaName"), nil
	}
	return id.Text("RegistryName"), id.Text("SchemaName"), nil
}

// onSchema is like shapes.On, for an operation on the schema that SchemaId names.
func onSchema(handle func(ctx context.Context, r *awsapi.Request, registry, name string) (shape.Reply, error)) func(context.Context, *awsapi.Request) (shape.Reply, error) {
	return func(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
		registry, name, err := schemaOf(r)
		if err != nil {
			return nil, err
		}
		return handle(ctx, r, registry, name)
	}
}

// timeOf is a time as the registry tells it, which is text.
func timeOf(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

func takeTags(r *awsapi.Request, into *map[string]string) error {
	if !r.Has("Tags") {
		return nil
	}
	return take(r, "Tags", into)
}
