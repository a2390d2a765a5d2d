package resourcetypes_test

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/service/stacksvc/internal/provider"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes"
	"github.com/runnel-io/runnel/service/stacksvc/internal/resourcetypes/internal/props"
)

const (
	bucketType = "AWS::S3::Bucket"
	streamType = "AWS::Kinesis::Stream"
)

func TestOnANode(t *testing.T) {
	h := start(t, 1)
	run := func(name string, test func(*testing.T, *harness)) {
		t.Run(name, func(t *testing.T) {
			h.t = t
			h.actAs("*")
			test(t, h)
		})
	}
	run("inputs", testInputsAreCurrent)
	run("auto-delete", testAutoDeleteObjects)
	run("recreated parent", testRecreatedParent)
	run("rollback", testRollbackAfterFailure)
	run("stack tags", testStackTags)
	run("attributes", testAttributes)
}

func testInputsAreCurrent(t *testing.T, h *harness) {
	testenv.Golden(t, "inputs.txt", resourcetypes.Inputs(h.env))
}

func testAutoDeleteObjects(t *testing.T, h *harness) {
	const properties = `{"BucketName": "auto", "Tags": [{"Key": "aws-cdk:auto-delete-objects", "Value": true}]}`
	cleaner := func() *managed { return h.created("Custom::S3AutoDeleteObjects", `{"BucketName": "auto"}`) }
	bucket, stale := h.created(bucketType, properties), cleaner()
	h.must(bucket.delete())
	bucket, current := h.created(bucketType, properties), cleaner()
	for _, key := range []string{"a", "b/c d+e%20&.txt"} {
		h.do(bucketType, "PutObject", object{"Bucket": "auto", "Key": key, "Body": []byte("data")})
	}
	h.must(stale.delete())
	tagged := object(bucket.Properties)
	h.must(bucket.update(tagged, tagged.Omit("Tags"))())
	h.must(current.delete())
	if err := bucket.delete(); !strings.Contains(fmt.Sprint(err), "BucketNotEmpty") {
		t.Fatalf("the objects of a recreated or untagged bucket must stay: %v", err)
	}
	h.must(bucket.update(tagged.Omit("Tags"), tagged)())
	h.must(current.delete())
	h.must(bucket.delete())
}

func testRecreatedParent(t *testing.T, h *harness) {
	deploy := func() (bucket, policy *managed) {
		return h.created(bucketType, `{"BucketName": "parent"}`), h.created("AWS::S3::BucketPolicy", `{"Bucket": "parent", "PolicyDocument":
			{"Statement": [{"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::parent/*"}]}}`)
	}
	bucket, policy := deploy()
	h.must(bucket.delete())
	deploy()
	var warning string
	h.call.Warn = func(message string) { warning = message }
	h.must(policy.delete())
	if h.do(bucketType, "GetBucketPolicy", object{"Bucket": "parent"}) == nil || !strings.Contains(warning, "was not deleted") {
		t.Errorf("the identical policy of another stack must stay; the warning was %q", warning)
	}
}

func testRollbackAfterFailure(t *testing.T, h *harness) {
	fails := func(err error, want string) {
		if t.Helper(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	gone, longer := h.created(streamType, `{}`), object{"RetentionPeriodHours": "48"}
	h.do(streamType, "DeleteStream", object{"StreamName": gone.Ref})
	fails(gone.update(nil, longer)(), "outside the stack")
	h.must(gone.update(longer, nil)())

	invalid := h.declare(streamType, object{"Name": "no spaces"})
	fails(invalid.create(), "Validation")
	h.must(invalid.delete())
	for _, allowed := range []string{"s3:*", "kinesis:Describe*"} {
		h.actAs(allowed)
		for _, name := range []string{streamType, "AWS::KMS::Key", "AWS::SQS::Queue"} {
			denied := h.declare(name, nil)
			fails(denied.create(), "not authorized")
			h.must(denied.delete())
		}
	}
}

func testStackTags(t *testing.T, h *harness) {
	h.call.Tags = map[string]string{"old": "1", "own": "stack"}
	m := h.created(streamType, `{"Tags": [{"Key": "own", "Value": "resource"}]}`)
	h.do(streamType, "AddTagsToStream", object{"StreamName": m.Ref, "Tags": object{"outside": "1"}})
	h.call.PreviousTags, h.call.Tags = h.call.Tags, map[string]string{"new": "1", "own": "stack"}
	h.must(m.update(m.Properties, m.Properties)())
	want := props.Tags{"new": "1", "outside": "1", "own": "resource", "runnel-stack-resource": m.Token}.Pairs("Key", "Value")
	if got := h.do(streamType, "ListTagsForStream", object{"StreamName": m.Ref})["Tags"]; !props.Contains(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func testAttributes(t *testing.T, h *harness) {
	h.call.StackName = "aws-" + strings.Repeat("Long", 30)
	for _, c := range [][3]string{
		{bucketType, `{}`, "-resource-"},
		{"AWS::SSM::Parameter", `{"Type": "String", "Value": 34}`, "Value:34"},
		{"AWS::SQS::Queue", `{"FifoQueue": "true"}`, ".fifo"},
		{"AWS::Glue::Database", `{"DatabaseInput": {}}`, "-resource-"},
		{"AWS::Glue::Schema", `{"Name": "s", "DataFormat": "JSON", "Compatibility": "NONE"}`, "default-registry/s"},
		{"AWS::Glue::SchemaVersion", `{"Schema": {"RegistryName": "default-registry", "SchemaName": "s"}, "SchemaDefinition": "{}"}`, "-"},
		{"AWS::Redshift::Cluster", `{"DBName": "dev", "MasterUsername": "u", "Port": 5439}`, "Endpoint.Address:127.0.0.1 "},
		{"AWS::EC2::Subnet", `{"VpcId": "vpc-1"}`, "VpcId:vpc-1"},
		{"AWS::ECR::Repository", `{"RepositoryName": "r"}`, "arn:aws:ecr:eu-west-1:000000000000:repository/r"},
	} {
		if m := h.created(c[0], c[1]); !strings.Contains(fmt.Sprint(m.Ref, m.Attributes), c[2]) {
			t.Errorf("%s: got %s and %v, want %s", c[0], m.Ref, m.Attributes, c[2])
		}
	}
}

func TestCheckWithoutANode(t *testing.T) {
	all := resourcetypes.All(nil, appconfig.Stacks{})
	page, err := os.ReadFile("../../../../docs/reference/resource-types.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, kind := range all {
		if err := props.Error(kind.Check(object{"Misspelled": "x"})); !strings.Contains(fmt.Sprint(err), "Misspelled") {
			t.Errorf("%s ignores an unknown property: %v", name, err)
		}
		if !strings.Contains(string(page), name[strings.LastIndex(name, ":")+1:]+"`") {
			t.Errorf("docs/reference/resource-types.md does not mention %s", name)
		}
	}
	for _, c := range [][3]string{
		{streamType, `{"ShardCount": "secret"}`, "[ShardCount] the value must be an integer true"},
		{streamType, `{"Tags": [{"Value": "secret"}]}`, "[Tags 0 Key] the property is required true"},
		{"AWS::KinesisFirehose::DeliveryStream", `{"S3DestinationConfiguration": {"BufferingHints": {"Size": 1}}}`, "BufferingHints Size] the property is unknown"},
		{"AWS::Lambda::Function", `{"Code": {"ImageUri": "secret"}}`, "[Code ImageUri] the property is not supported"},
		{"AWS::KinesisAnalyticsV2::Application", `{"RuntimeEnvironment": "FLINK-1_20"}`, "the supported values are SQL-1_0"},
		{bucketType, `{"VersioningConfiguration": {"Status": "Enabled"}}`, "--accept-unkept bucket-versioning false"},
	} {
		if got := fmt.Sprint(all[c[0]].Check(props.Decode(c[1]))); !strings.Contains(got, c[2]) || strings.Contains(got, "secret") {
			t.Errorf("%s %s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
	unknown := provider.Unknown{}
	if got := all[streamType].Check(object{"ShardCount": unknown, "Tags": []any{unknown}, "StreamEncryption": unknown}); got != nil {
		t.Errorf("unknown values are rejected: %v", got)
	}
}

func TestReplaces(t *testing.T) {
	all := resourcetypes.All(nil, appconfig.Stacks{})
	for _, c := range []struct {
		name, property string
		before, after  any
		want           bool
	}{
		{streamType, "Name", nil, "a", true},
		{streamType, "Name", "a", provider.Unknown{}, true},
		{streamType, "Name", "1", json.Number("1"), false},
		{"AWS::Glue::Table", "TableInput", object{"Name": "a"}, object{"Name": "b"}, true},
		{"AWS::Lambda::Permission", "SourceArn", "a", "b", true},
		{"AWS::IAM::Policy", "PolicyName", "a", "b", false},
		{"AWS::EC2::VPC", "EnableDnsSupport", true, false, false},
	} {
		if got := all[c.name].Replaces(c.property, c.before, c.after); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

// FuzzCheck gives every type arbitrary properties.
func FuzzCheck(f *testing.F) {
	all := resourcetypes.All(nil, appconfig.Stacks{})
	f.Add(`{"Name": [], "DatabaseName": {}, "DatabaseInput": {"Name": [null]}, "Tags": [null, 1], "Code": "x", "ClusterIdentifier": {}}`)
	f.Add(`{"name": "a", "Name": "b", "Threshold": "NaN", "PolicyDocument": [1e999], "Users": {"a": [[]]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		properties := props.Decode(text)
		for name, kind := range all {
			if kind.Check(properties); props.JSON(properties) != props.JSON(props.Decode(text)) {
				t.Fatalf("%s modifies its properties", name)
			}
			for property, v := range properties {
				if kind.Replaces(property, v, v) {
					t.Fatalf("%s is replaced although %s has not changed", name, property)
				}
			}
		}
	})
}
