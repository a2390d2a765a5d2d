package stacksvc_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/aws/unkept"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/service/stacksvc/internal/plan"
	"github.com/runnel-io/runnel/service/stacksvc/internal/state"
)

func TestNestedTemplateNeedsCapability(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.upload("a", application("shop", 4))
		c.want(c.run("CreateStack", "app", state.RollbackComplete, body, resources("A: Name: a")+nest("${A}")), "CAPABILITY_NAMED_IAM")
	})
}

func TestFaultsAreReportedBeforeCreation(t *testing.T) {
	const mappings = `Resources:
  Queue: {Type: 'AWS::SQS::Queue'}
  First: {Type: 'AWS::Lambda::EventSourceMapping', Properties: {FunctionName: f, EventSourceArn: !GetAtt Queue.Arn}}
  Second: {Type: 'AWS::Lambda::EventSourceMapping', Properties: {FunctionName: f, StartingPosition: LATEST, EventSourceArn: 'arn:aws:dynamodb:::table/t/stream/s'}}`
	const others = `
  Third: {Type: 'AWS::Lambda::EventSourceMapping', Properties: {FunctionName: f, StartingPosition: LATEST, EventSourceArn: 'arn:aws:kinesis:::stream/s', KmsKeyArn: k}}
  Function: {Type: 'AWS::Lambda::Function', Properties: {Role: r, Runtime: ruby3.3, Code: {S3Bucket: b, S3Key: k}}}
  Out: {Type: 'AWS::KinesisFirehose::DeliveryStream', Properties: {S3DestinationConfiguration: {EncryptionConfiguration: {KMSEncryptionConfig: {AWSKMSKeyARN: k}}}}}
  Table: {Type: 'AWS::DynamoDB::Table', Properties: {SSESpecification: {SSEEnabled: true}}}`
	simulate(t, func(c *cluster) {
		c.want(c.call("CreateStack", "app", body, mappings+others),
			"First: Runnel's mappings read only", "Second: Runnel's mappings read only", "filter-encryption", "--function-runtime", "table-encryption", "bucket-encryption")
		c.run("CreateStack", "app", state.CreateComplete, body, mappings, "Tags.member.1.Key", plan.SkipTag, "Tags.member.1.Value", "true")
		c.want(c.call("DescribeStackResource", "app", "LogicalResourceId", "First"), "Skipped: ", "only Kinesis")
	}, func(cfg *node.Config) { cfg.Keys = nil })
}

const secretShop = "Parameters: {P: {Type: String, NoEcho: true, Default: shop}}\n"

func TestNameThatResemblesASecret(t *testing.T) {
	simulate(t, func(c *cluster) {
		const parameter = "  S: {Type: 'AWS::SSM::Parameter', Properties: {Name: shop-token, Type: String, Value: !Ref P}}\n"
		text := secretShop + resources("A: Name: !Ref S") + parameter + "Outputs: {O: {Value: !GetAtt S.Value}}"
		c.want(c.run("CreateStack", "app", state.CreateComplete, body, text), "<OutputValue>****<")
		c.want(c.call("DescribeStackResource", "app", "LogicalResourceId", "S"), ">shop-token<")
	})
}

func TestSecretNameIsMasked(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.run("CreateStack", "app", state.CreateComplete, body, secretShop+resources("A: Name: !Ref P"))
		for _, operation := range []string{"DescribeStackResources", "ListStackResources", "DescribeStackEvents"} {
			c.want(c.call(operation, "app"), "****", "!shop")
		}
	}, func(cfg *node.Config) { cfg.Applications.Unkept.Accepted = unkept.Names() })
}

func TestSecretBesideDynamicReference(t *testing.T) {
	simulate(t, func(c *cluster) {
		c.want(c.json("AmazonSSM", "PutParameter", `{"Name": "host", "Type": "String", "Value": "db"}`), "ok: ")
		text := secretShop + resources("A: Name: a, Value: !Sub '${P}@{{resolve:ssm:host}}'")
		c.want(c.run("CreateStack", "app", state.RollbackComplete, body, text), "secret-properties")
	})
}

func TestLookupsAreLimited(t *testing.T) {
	simulate(t, func(c *cluster) {
		for _, value := range []string{
			"'" + strings.Repeat("{{resolve:ssm:a}}", 1000) + "'", "[" + strings.Repeat("!ImportValue a, ", 1000) + "]",
			"!Sub '" + strings.Repeat("${B}", 10_000) + "'",
		} {
			c.want(c.call("CreateStack", "app", body, resources("A: Value: "+value, "B: Name: b")), "expands to more than")
		}
	})
}

// The URLs depend on a resource, so only the operation can count the templates.
func TestLateNestedTemplatesAreLimited(t *testing.T) {
	simulate(t, func(c *cluster) {
		tree := func(child string) string {
			text := resources("A: Name: !Ref 'AWS::StackName', Value: " + child)
			for i := range 10 {
				text += fmt.Sprintf("  N%d: {Type: 'AWS::CloudFormation::Stack', Properties: {TemplateURL: !Sub 's3://templates/${A.Value}'}}\n", i)
			}
			return text
		}
		c.upload("leaf", resources("A: Name: !Ref 'AWS::StackName'"))
		c.upload("branch", tree("leaf"))
		c.want(c.run("CreateStack", "app", state.RollbackComplete, body, tree("branch")), "at most 100 templates")
		c.wantThings("")
	})
}
