package sam

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

func parse(t testing.TB, text string) (template object) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &template); err != nil {
		t.Fatal(err)
	}
	return template
}

func sample(t testing.TB, name string) object {
	t.Helper()
	text, err := os.ReadFile("testdata/" + name + ".yaml")
	if err != nil {
		t.Fatal(err)
	}
	return parse(t, string(text))
}

// oneFunction returns a template with a function F, which has the given properties besides the required ones.
func oneFunction(t testing.TB, properties string) object {
	return parse(t, `
Parameters: {Key: {Default: one}, Secret: {NoEcho: true}}
Globals: {Function: {Runtime: python3.13, Handler: index.handler, CodeUri: src/}}
Resources:
  FTaken: {Type: AWS::S3::Bucket}
  F: {Type: AWS::Serverless::Function, Properties: {`+properties+`}}`)
}

func defaults(template object) map[string]string {
	values := map[string]string{"AWS::Region": "us-east-1", "AWS::Partition": "aws"}
	declared, _ := template["Parameters"].(object)
	for name := range declared {
		if value := lookup(declared, name, "Default"); value != nil {
			values[name] = fmt.Sprint(value)
		}
	}
	return values
}

func mustExpand(t *testing.T, template object) object {
	t.Helper()
	expanded, _, problems := Expand(template, defaults(template))
	if problems != nil {
		t.Fatal(problems)
	}
	return expanded
}

func TestExpand(t *testing.T) {
	expanded := mustExpand(t, sample(t, "functions"))
	for path, want := range map[string]string{
		"Globals":                                          `null`,
		"Resources.Consumer.Properties.Code":               `{"S3Bucket":"code","S3Key":"a%20b/app.zip","S3ObjectVersion":"7"}`,
		"Resources.Consumer.Properties.Environment":        `{"Variables":{"LEVEL":"debug","TABLE":{"Ref":"Totals"}}}`,
		"Resources.ConsumerOrders.Properties.FunctionName": `{"Ref":"ConsumerAliasblueD1"}`,
		"Resources.ConsumerRole.Condition":                 `"Blue"`,
		"Resources.Inline.Properties.Layers":               `null`,
		"Resources.Inline.Properties.Role":                 `{"Fn::If":["HasRole",{"Ref":"OwnRole"},{"Fn::GetAtt":["InlineRole","Arn"]}]}`,
		"Resources.Reports.DependsOn":                      `["AccessPolicyDestination0","AccessPolicyDestination1","AccessPolicyDestination2"]`,
		// Stored stacks depend on these hashes.
		"Outputs.Version.Value": `{"Fn::GetAtt":["ConsumerVersion6be3cb9082","Version"]}`,
		"Outputs.Names.Value":   `{"Fn::Sub":"${ConsumerAliasblueD1} ${Shared833083f71a} ${!Shared} ${Consumer.Arn}"}`,
	} {
		if got := string(encode(lookup(expanded, strings.Split(path, ".")...))); got != want {
			t.Errorf("%s = %s, want %s", path, got, want)
		}
	}
}

func TestLocalCode(t *testing.T) {
	if code := lookup(mustExpand(t, oneFunction(t, "")), "Resources", "F", "Properties", "Code"); code != "src/" {
		t.Errorf("Code = %v, want the path", code)
	}
}

func TestNewVersions(t *testing.T) {
	version := func(properties, key string) any {
		template := oneFunction(t, "AutoPublishAlias: live, CodeUri: {Bucket: b, Key: {Fn::Sub: '${Key}.zip'}}, "+properties)
		template["Parameters"] = object{"Key": object{"Default": key}}
		return lookup(mustExpand(t, template), "Resources", "FAliaslive")
	}
	for _, c := range []struct {
		before, after, key string
		publishes          bool
	}{
		{"", "", "one", false},
		{"", "", "two", true},
		{"", "MemorySize: 256", "one", true},
		{"", "Timeout: 9", "one", false},
		{"AutoPublishAliasAllProperties: true", "AutoPublishAliasAllProperties: true, Timeout: 9", "one", true},
		{"AutoPublishCodeSha256: a", "AutoPublishCodeSha256: b", "one", true},
	} {
		if reflect.DeepEqual(version(c.before, "one"), version(c.after, c.key)) == c.publishes {
			t.Errorf("want %+v", c)
		}
	}
}

func TestPlaceholders(t *testing.T) {
	for _, c := range [][3]string{
		{"Events: {E: {Type: Api}}", "ServerlessRestApi", "AWS::Serverless::Api"},
		{"Events: {Taken: {Type: S3}}", "FTakenEvent", "AWS::Serverless::S3Event"},
		{"Events: {E: {Type: SQS}}", "FE", "AWS::Serverless::SQSEvent"},
		{"Events: {E: {Type: Schedule}}", "FE", "AWS::Events::Rule"},
		{"Policies: [TextractPolicy: {}]", "FRolePolicy0", "AWS::Serverless::TextractPolicy"},
		{"FunctionUrlConfig: {AuthType: NONE}", "FUrl", "AWS::Lambda::Url"},
		{"DeploymentPreference: {Type: Canary10Percent5Minutes}", "FDeploymentGroup", "AWS::CodeDeploy::DeploymentGroup"},
	} {
		expanded, origins, problems := Expand(oneFunction(t, c[0]), nil)
		if got := lookup(expanded, "Resources", c[1], "Type"); got != c[2] || origins[c[1]] != "F" || problems != nil {
			t.Errorf("%v: type %v, origins %v, problems %v", c, got, origins, problems)
		}
	}
}

func TestProblems(t *testing.T) {
	for _, c := range [][2]string{
		{"Timeuot: 3", "Timeuot is not a supported property"},
		{"CodeUri: 's3://bucket'", "CodeUri must have the form"},
		{"Events: [a]", "Events must be a mapping"},
		{"Events: {E: {Type: Kinesys}}", "Events.E.Type is not a type of event"},
		{"Events: {E: {Type: Kinesis, Properties: {Stream: s}}}", "Events.E.Properties.StartingPosition is required"},
		{"Events: {Taken: {Type: Kinesis, Properties: {Stream: s, StartingPosition: LATEST}}}", "F generates the logical ID FTaken"},
		{"Policies: [S3ReadPolicy: {}]", "Policies.0.S3ReadPolicy.BucketName is required"},
		{"DeadLetterQueue: {Type: S3, TargetArn: a}", "DeadLetterQueue.Type must be one of SQS, SNS"},
		{"AutoPublishAlias: {Ref: Secret}", "AutoPublishAlias must be a string"},
		{"AutoPublishAlias: live, InlineCode: {Ref: Secret}", "AutoPublishAlias cannot detect"},
	} {
		_, _, problems := Expand(oneFunction(t, c[0]), nil)
		if len(problems) != 1 || problems[0].Path[1] != "F" || !strings.HasPrefix(problems[0].Message, c[1]) {
			t.Errorf("%v: %v", c, problems)
		}
	}
}

func TestSizeLimit(t *testing.T) {
	template := oneFunction(t, "")
	lookup(template, "Globals", "Function").(object)["Description"] = strings.Repeat("x", 500_000)
	for i := range 500 {
		template["Resources"].(object)[fmt.Sprint("F", i)] = object{"Type": serverless + "Function"}
	}
	_, origins, problems := Expand(template, nil)
	if len(problems) != 1 || !strings.Contains(problems[0].Message, "larger than 8 MiB") || len(origins) > 50 {
		t.Errorf("%d resources, problems %v", len(origins), problems)
	}
}

// checkPure checks that Expand is deterministic and does not modify its input.
func checkPure(t *testing.T, template object) {
	before := encode(template)
	first, _, _ := Expand(template, defaults(template))
	second, _, problems := Expand(template, defaults(template))
	if !bytes.Equal(before, encode(template)) || problems == nil && !reflect.DeepEqual(first, second) {
		t.Fatalf("modified its input, or gave two results: %s", before)
	}
}

func TestWrongTypes(t *testing.T) {
	template := sample(t, "functions")
	var visit func(any)
	visit = func(value any) {
		members, _ := value.(object)
		for name, member := range members {
			for _, members[name] = range (list{nil, list{true}, ref("Stage")}) {
				checkPure(t, template)
			}
			members[name] = member
			visit(member)
		}
	}
	visit(template)
}

func FuzzExpand(f *testing.F) {
	f.Add(encode(sample(f, "functions")))
	f.Add(encode(sample(f, "policies")))
	f.Add(encode(oneFunction(f, "Events: {A: {Type: Api}, B: {Type: Api}}")))
	f.Fuzz(func(t *testing.T, text []byte) {
		var template object
		if json.Unmarshal(text, &template) == nil {
			checkPure(t, template)
		}
	})
}
