package lambda

import (
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

type members = []shape.Member

var (
	anyText   = &shape.Shape{Kind: shape.String}
	boolean   = &shape.Shape{Kind: shape.Boolean}
	integer   = &shape.Shape{Kind: shape.Integer}
	texts     = &shape.Shape{Kind: shape.List, Element: anyText}
	anyObject = structure("Object")
	tagMap    = &shape.Shape{Kind: shape.Map, Key: shapes.Text(1, 128), Element: shapes.Text(0, 256)}

	architecture = shapes.Enum("x86_64", "arm64")
	description  = members{{Name: "Description", Shape: shapes.Text(0, 256)}}

	byName    = members{{Name: "FunctionName", Shape: shapes.Text(1, 256), Required: true, Doc: "a name, an ARN or a partial ARN"}}
	qualified = members{byName[0], {Name: "Qualifier", Shape: shapes.Text(1, 128), Doc: "a version or an alias"}}
	revision  = members{{Name: "RevisionId", Shape: anyText, Doc: "act only if this is the current revision"}}
	paging    = members{{Name: "Marker", Shape: shapes.Text(0, 256)}, {Name: "MaxItems", Shape: shapes.Integer(1, 10000), Doc: "a page has at most 50"}}

	codeSource = slices.Concat(members{
		{Name: "ZipFile", Shape: &shape.Shape{Kind: shape.Blob}, Doc: "up to 50 MiB"},
		{Name: "S3Bucket", Shape: shapes.Text(3, 63)},
		{Name: "S3Key", Shape: shapes.Text(1, 1024), Doc: "a zip file of up to 50 MiB, which is copied; needs `s3:GetObject`"},
		{Name: "S3ObjectStorageMode", Shape: shapes.Enum("COPY")},
		{Name: "S3ObjectVersion", Shape: anyText, Doc: "only `null`"},
	}, unsupported(anyText, "ImageUri", "SourceKMSKeyArn"))

	codeOptions = slices.Concat(members{{
		Name: "Architectures", Shape: shapes.List(architecture, 1, 1),
		Doc: "only reported; code runs on the node's architecture",
	}, {Name: "Publish", Shape: boolean, Doc: "also publish a version"}}, unsupported(anyText, "PublishTo"))

	// Package control checks the limits, so that gRPC has the same.
	settings = slices.Concat(members{
		{Name: "Runtime", Shape: anyText, Doc: "see [runtimes](../../services/functions/runtimes.md)"},
		{Name: "Handler", Shape: anyText},
		{Name: "Role", Shape: shapes.Text(0, 2048), Doc: "the [execution role](../../services/functions/permissions.md#execution-roles)"},
		description[0],
		{Name: "Timeout", Shape: integer, Doc: "1 to 900 seconds; default 3"},
		{Name: "MemorySize", Shape: integer, Doc: "128 to 10,240 MiB; default 128"},
		nested("Environment", members{{Name: "Variables", Shape: &shape.Shape{Kind: shape.Map, Key: anyText, Element: anyText}, Doc: "4 KiB in total"}}),
		nested("EphemeralStorage", members{{Name: "Size", Shape: integer, Required: true, Doc: "512 to 10,240 MiB; default 512"}}),
		{Name: "Layers", Shape: shapes.List(shapes.Text(1, 256), 0, 5), Doc: "ARNs of layer versions; needs `lambda:GetLayerVersion`"},
		nested("LoggingConfig", members{
			{Name: "LogFormat", Shape: shapes.Enum("JSON", "Text")},
			{Name: "LogGroup", Shape: matching(0, 512, `[.\-_/#A-Za-z0-9]*`), Doc: "default `/aws/lambda/NAME`"},
			{Name: "ApplicationLogLevel", Shape: matching(0, 5, `(TRACE|DEBUG|INFO|WARN|ERROR|FATAL)?`), Doc: "only with `JSON`; default `INFO`"},
			{Name: "SystemLogLevel", Shape: matching(0, 5, `(DEBUG|INFO|WARN)?`), Doc: "only with `JSON`; default `INFO`"},
		}),
		nested("DeadLetterConfig", members{{Name: "TargetArn", Shape: shapes.Text(0, 512), Doc: "an SQS queue or SNS topic for failed `Event` invocations"}}),
		nested("TracingConfig", members{{Name: "Mode", Shape: shapes.Enum("Active", "PassThrough"), Doc: "only reported"}}),
		nested("SnapStart", members{{Name: "ApplyOn", Shape: shapes.Enum("PublishedVersions", "None"), Doc: "only reported"}}),
		nested("VpcConfig", members{
			{Name: "SubnetIds", Shape: shapes.List(shapes.Text(0, 256), 0, 16), Doc: "only reported; a function uses the node's network"},
			{Name: "SecurityGroupIds", Shape: shapes.List(shapes.Text(0, 256), 0, 5), Doc: "only reported"},
			{Name: "Ipv6AllowedForDualStack", Shape: boolean, Doc: "only reported"},
		}),
	}, unsupported(anyText, "KMSKeyArn"), unsupported(&shape.Shape{Kind: shape.List, Element: anyObject}, "FileSystemConfigs"),
		unsupported(anyObject, "ImageConfig", "CapacityProviderConfig", "DurableConfig", "RuntimeConfig", "AcceleratorConfig"))
)

func structure(name string, parts ...members) *shape.Shape {
	return shapes.Structure(name, slices.Concat(parts...)...)
}

func matching(least, most int64, pattern string) *shape.Shape {
	return shapes.Matching(least, most, shapes.Pattern(pattern, pattern))
}

func nested(name string, parts ...members) shape.Member {
	return shape.Member{Name: name, Shape: structure(name, parts...)}
}

func unsupported(s *shape.Shape, names ...string) members {
	return lists.Map(names, func(name string) shape.Member { return shapes.Unsupported(name, s) })
}

func optionalText(in shape.Struct, name string) *string {
	if !in.Has(name) {
		return nil
	}
	return new(in.Text(name))
}

func optionalInt(in shape.Struct, name string) *int {
	if !in.Has(name) {
		return nil
	}
	return new(int(in.Int(name, 0)))
}
