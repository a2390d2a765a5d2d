package lambda

import (
	"slices"

	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/internal/domain/shapes"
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

	byName    = members{{Name: "FunctionName", Shape: shapes.Text(1, 256), Required: true, Doc: "a name, an ARN or a partial ARN"}}
	qualified = members{byName[0], {Name: "Qualifier", Shape: shapes.Text(1, 128), Doc: "only `$LATEST` exists"}}
	revision  = members{{Name: "RevisionId", Shape: anyText, Doc: "update only if the function has this revision"}}
	paging    = members{{Name: "Marker", Shape: shapes.Text(0, 256)}, {Name: "MaxItems", Shape: shapes.Integer(1, 10000), Doc: "a page has at most 50"}}

	codeSource = slices.Concat(members{
		{Name: "ZipFile", Shape: &shape.Shape{Kind: shape.Blob}, Doc: "just under 12 MiB at most"},
		{Name: "S3Bucket", Shape: shapes.Text(3, 63)},
		{Name: "S3Key", Shape: shapes.Text(1, 1024), Doc: "a zip file of up to 50 MiB, which is copied; needs `s3:GetObject`"},
		{Name: "S3ObjectStorageMode", Shape: shapes.Enum("COPY")},
	}, unsupported(anyText, "S3ObjectVersion", "ImageUri", "SourceKMSKeyArn"))

	codeOptions = slices.Concat(members{{
		Name: "Architectures", Shape: shapes.List(shapes.Enum("x86_64", "arm64"), 1, 1),
		Doc: "only reported; code runs on the node's architecture",
	}}, unsupported(boolean, "Publish"), unsupported(anyText, "PublishTo"))

	// Package control checks the limits, so that gRPC has the same.
	settings = slices.Concat(members{
		{Name: "Runtime", Shape: anyText, Doc: "see [runtimes](runtimes.md)"},
		{Name: "Handler", Shape: anyText},
		{Name: "Role", Shape: shapes.Text(0, 2048), Doc: "only reported; a function gets no credentials"},
		{Name: "Description", Shape: shapes.Text(0, 256)},
		{Name: "Timeout", Shape: integer, Doc: "1 to 900 seconds; default 3"},
		{Name: "MemorySize", Shape: integer, Doc: "128 to 10,240 MiB; default 128"},
		nested("Environment", members{{Name: "Variables", Shape: &shape.Shape{Kind: shape.Map, Key: anyText, Element: anyText}, Doc: "4 KiB in total"}}),
		nested("EphemeralStorage", members{{Name: "Size", Shape: integer, Required: true, Doc: "512 to 10,240 MiB; default 512"}}),
		nested("LoggingConfig", members{{Name: "LogFormat", Shape: shapes.Enum("Text")}, {Name: "LogGroup", Shape: anyText, Doc: "only `/aws/lambda/NAME`"}},
			unsupported(anyText, "ApplicationLogLevel", "SystemLogLevel")),
		nested("TracingConfig", members{{Name: "Mode", Shape: shapes.Enum("PassThrough")}}),
		nested("SnapStart", members{{Name: "ApplyOn", Shape: shapes.Enum("None")}}),
		nested("VpcConfig", unsupported(texts, "SubnetIds", "SecurityGroupIds"), unsupported(boolean, "Ipv6AllowedForDualStack")),
		nested("DeadLetterConfig", unsupported(anyText, "TargetArn")),
	}, unsupported(anyText, "KMSKeyArn"), unsupported(texts, "Layers"), unsupported(&shape.Shape{Kind: shape.List, Element: anyObject}, "FileSystemConfigs"),
		unsupported(anyObject, "ImageConfig", "CapacityProviderConfig", "DurableConfig", "RuntimeConfig", "AcceleratorConfig"))
)

func structure(name string, parts ...members) *shape.Shape {
	return shapes.Structure(name, slices.Concat(parts...)...)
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
