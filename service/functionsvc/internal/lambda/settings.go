package lambda

import (
	"cmp"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
)

// readSettings turns defaults into zero values, so that naming them needs no newer format version.
func readSettings(r *awsapi.Request, ref store.Ref) (c control.Change, err error) {
	in := r.Struct
	c = control.Change{
		Caller:  &r.Caller,
		Runtime: optionalText(in, "Runtime"), Handler: optionalText(in, "Handler"), Role: optionalText(in, "Role"), Description: optionalText(in, "Description"),
		TimeoutSeconds: optionalInt(in, "Timeout"), MemoryMiB: optionalInt(in, "MemorySize"), ScratchMiB: optionalInt(in.Inner("EphemeralStorage"), "Size"),
	}
	if in.Has("Environment") {
		c.Environment = shapes.TextMap(in.Inner("Environment").Get("Variables"))
	}
	if in.Has("Layers") {
		c.Layers = new(shapes.Texts(in.Get("Layers")))
	}
	if in.Has("DeadLetterConfig") {
		c.DeadLetterARN = new(in.Inner("DeadLetterConfig").Text("TargetArn"))
	}
	if in.Has("TracingConfig") {
		c.Tracing = new(in.Inner("TracingConfig").Text("Mode") == "Active")
	}
	if in.Has("SnapStart") {
		c.SnapStart = new(in.Inner("SnapStart").Text("ApplyOn") == "PublishedVersions")
	}
	if vpc := in.Inner("VpcConfig"); in.Has("VpcConfig") {
		c.VPC = &store.VPC{Subnets: shapes.Texts(vpc.Get("SubnetIds")), SecurityGroups: shapes.Texts(vpc.Get("SecurityGroupIds")), IPv6: vpc.Bool("Ipv6AllowedForDualStack")}
	}
	if in.Has("LoggingConfig") {
		c.Logging, err = readLogging(in.Inner("LoggingConfig"), ref)
	}
	return c, err
}

func defaultLogGroup(ref store.Ref) string { return "/aws/lambda/" + ref.Name }

func readLogging(in shape.Struct, ref store.Ref) (*store.Logging, error) {
	l := &store.Logging{JSON: in.Text("LogFormat") == "JSON"}
	if group := in.Text("LogGroup"); group != defaultLogGroup(ref) {
		l.Group = group
	}
	if application, system := in.Text("ApplicationLogLevel"), in.Text("SystemLogLevel"); l.JSON {
		l.ApplicationLevel, l.SystemLevel = cmp.Or(application, "INFO"), cmp.Or(system, "INFO")
	} else if application != "" || system != "" {
		return nil, invalid("ApplicationLogLevel and SystemLogLevel need the LogFormat JSON.")
	}
	return l, nil
}

func writeOptions(o shape.Out, f *store.Function) {
	o.Struct("TracingConfig", func(o shape.Out) { o.Text("Mode", either(f.Tracing, "Active", "PassThrough")) })
	o.Struct("SnapStart", func(o shape.Out) {
		o.Text("ApplyOn", either(f.SnapStart, "PublishedVersions", "None"))
		o.Text("OptimizationStatus", "Off")
	})
	o.Struct("LoggingConfig", func(o shape.Out) {
		o.Text("LogFormat", either(f.Logging.JSON, "JSON", "Text"))
		o.Text("LogGroup", cmp.Or(f.Logging.Group, defaultLogGroup(f.Ref)))
		shapes.WriteText(o, "ApplicationLogLevel", f.Logging.ApplicationLevel)
		shapes.WriteText(o, "SystemLogLevel", f.Logging.SystemLevel)
	})
	if vpc := f.VPC; vpc.Subnets != nil || vpc.SecurityGroups != nil || vpc.IPv6 {
		o.Struct("VpcConfig", func(o shape.Out) {
			o.Texts("SubnetIds", vpc.Subnets...)
			o.Texts("SecurityGroupIds", vpc.SecurityGroups...)
			o.Bool("Ipv6AllowedForDualStack", vpc.IPv6)
		})
	}
	if f.DeadLetterARN != "" {
		o.Struct("DeadLetterConfig", func(o shape.Out) { o.Text("TargetArn", f.DeadLetterARN) })
	}
	if f.Layers != nil {
		shapes.WriteList(o, "Layers", f.Layers, func(o shape.Out, l store.LayerCode) {
			o.Text("Arn", l.ARN())
			o.Int("CodeSize", l.Code.Bytes)
		})
	}
}

func either(condition bool, then, otherwise string) string {
	if condition {
		return then
	}
	return otherwise
}
