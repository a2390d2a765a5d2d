package sam

import (
	"maps"
	"net/url"
	"strings"
)

// The properties of a function. Globals may set the first two groups.
const (
	functionCopied = `Architectures CodeSigningConfigArn Description Environment
		EphemeralStorage FileSystemConfigs Handler KmsKeyArn Layers LoggingConfig MemorySize
		RecursiveLoop ReservedConcurrentExecutions Runtime RuntimeManagementConfig SnapStart
		Timeout VpcConfig`
	functionTranslated = `AssumeRolePolicyDocument AutoPublishAlias AutoPublishAliasAllProperties CodeUri DeadLetterQueue
		DeploymentPreference EventInvokeConfig FunctionUrlConfig PermissionsBoundary PropagateTags
		ProvisionedConcurrencyConfig RolePath SourceKMSKeyArn Tags Tracing VersionDeletionPolicy`
	functionOwnCopied     = "FunctionName ImageConfig PackageType"
	functionOwnTranslated = "AutoPublishCodeSha256 Events ImageUri InlineCode Policies Role VersionDescription"
)

// function is an AWS::Serverless::Function that is being expanded.
type function struct {
	*source
	aliasID string // "" without AutoPublishAlias
	role    role
}

func expandFunction(s *source) {
	f, in := &function{source: s, role: role{seen: map[string]bool{}}}, s.properties
	in.allow(functionCopied, functionTranslated, functionOwnCopied, functionOwnTranslated)
	out := in.pick(functionCopied + " " + functionOwnCopied)
	out["Code"], out["Tags"] = f.code(), f.markedTags()

	f.role.attach(managedPolicyARN("AWSLambdaBasicExecutionRole"))
	if tracing := in.get("Tracing"); !tracing.absent() && tracing.resolved() != "Disabled" {
		out["TracingConfig"] = object{"Mode": tracing.value}
		f.role.attach(managedPolicyARN("AWSXrayWriteOnlyAccess"))
	}
	if network, _ := out["VpcConfig"].(object); len(network) > 0 {
		f.role.attach(managedPolicyARN("AWSLambdaVPCAccessExecutionRole"))
	}
	set(out, "DeadLetterConfig", f.deadLetterConfig())
	f.addAlias(out)
	f.addInvokeConfig()
	for name, event := range in.get("Events").members() {
		f.addEvent(f.id+name, event)
	}
	f.addUnsupportedSettings()
	out["Role"] = f.addDefault(in.get("Role"), arnOf(f.id+"Role"), f.addRole)
	f.addMain(f.id, "AWS::Lambda::Function", out)
}

func (f *function) code() any {
	in := f.properties
	if in.get("PackageType").oneOf("Zip Image") == "Image" {
		return object{"ImageUri": in.require("ImageUri").value}
	}
	in.require("Runtime")
	in.require("Handler")
	var code any = object{"ZipFile": in.get("InlineCode").value}
	if in.get("InlineCode").value == nil { // inline code overrides CodeUri, which may come from Globals
		code = codeLocation(in.require("CodeUri"))
	}
	if location, ok := code.(object); ok {
		maps.Copy(location, in.pick("SourceKMSKeyArn"))
	} else if key := in.get("SourceKMSKeyArn"); !key.absent() {
		key.fail("cannot be combined with a local CodeUri")
	}
	return code
}

// codeLocation translates a CodeUri or ContentUri. A local path stays a string.
func codeLocation(uri node) any {
	if uri.value == nil {
		return nil
	}
	text, ok := uri.value.(string)
	if !ok {
		uri.allow("Bucket Key Version")
		location := object{"S3Bucket": uri.require("Bucket").value, "S3Key": uri.require("Key").value}
		set(location, "S3ObjectVersion", uri.get("Version").value)
		return location
	}
	scheme, rest, ok := strings.Cut(text, "://")
	if !ok {
		return text
	}
	rest, rawQuery, _ := strings.Cut(rest, "?") // the key is not URL-encoded
	bucket, key, _ := strings.Cut(rest, "/")
	query, err := url.ParseQuery(rawQuery)
	if scheme != "s3" || bucket == "" || key == "" || err != nil {
		uri.fail("must have the form s3://BUCKET/KEY")
	}
	location := object{"S3Bucket": bucket, "S3Key": strings.TrimLeft(key, "/")}
	if version := query.Get("versionId"); version != "" {
		location["S3ObjectVersion"] = version
	}
	return location
}

// withTags adds the function's tags to the properties of another resource, if PropagateTags is set.
func (f *function) withTags(properties object) object {
	if f.properties.get("PropagateTags").isTrue() {
		set(properties, "Tags", f.tags())
	}
	return properties
}
