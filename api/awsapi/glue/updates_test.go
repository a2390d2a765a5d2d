package glue

import (
	"fmt"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/json11"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/stream"
)

const arnPrefix = "arn:aws:glue:us-east-1:000000000000:"

// expect makes a call whose response must contain each of the parts.
func (c *client) expect(operation, body string, parts ...string) {
	c.t.Helper()
	got := c.do(operation, body)
	for _, part := range parts {
		if !strings.Contains(got, part) {
			c.t.Errorf("%s %s returned %s, want it to contain %s", operation, body, got, part)
		}
	}
}

func TestTags(t *testing.T) {
	c := newClient(t)
	const tags = `"Tags": {"a": "1", "b": "2"}`
	for _, resource := range []struct{ kind, path, create, remove string }{
		{"Database", "database/web", `"DatabaseInput": {"Name": "Web"}`, `{"Name": "web"}`},
		{"Registry", "registry/Shop", `"RegistryName": "Shop"`, `{"RegistryId": {"RegistryName": "Shop"}}`},
		{"Schema", "schema/default-registry/Orders", `"SchemaName": "Orders", "DataFormat": "JSON"`, `{"SchemaId": {"SchemaName": "Orders"}}`},
	} {
		request := func(rest string) string { return `{"ResourceArn": "` + arnPrefix + resource.path + `"` + rest + `}` }
		c.refused("TagResource", request(`, "TagsToAdd": {"a": "1"}`), "EntityNotFoundException", resource.path)
		c.refused("Create"+resource.kind, `{`+resource.create+`, "Tags": {"a": "\u001b[2J"}}`, "InvalidInputException", "control character")
		c.do("Create"+resource.kind, `{`+resource.create+`, `+tags+`}`)
		c.do("TagResource", request(`, "TagsToAdd": {"b": "3", "c": ""}`))
		c.do("UntagResource", request(`, "TagsToRemove": ["a", "unknown"]`))
		c.refused("TagResource", request(`, "TagsToAdd": {"a\n": ""}`), "InvalidInputException", "control character")
		many := make([]string, 49)
		for i := range many {
			many[i] = fmt.Sprintf(`"k%d": ""`, i)
		}
		c.refused("TagResource", request(`, "TagsToAdd": {`+strings.Join(many, ",")+`}`), "InvalidInputException", "51 tags")
		c.expect("GetTags", request(""), `{"Tags":{"b":"3","c":""}}`)
		c.expect("GetTags", strings.Replace(request(""), "000000000000", "", 1), `{"Tags":{"b":"3","c":""}}`)
		c.refused("GetTags", strings.Replace(request(""), "000000000000", "222222222222", 1), "EntityNotFoundException", "another account")
		c.refused("GetTags", strings.Replace(request(""), "us-east-1", "eu-west-1", 1), "EntityNotFoundException", "another account or region")

		c.do("Delete"+resource.kind, resource.remove)
		c.refused("GetTags", request(""), "EntityNotFoundException", resource.path)
		c.do("Create"+resource.kind, `{`+resource.create+`}`)
		c.expect("GetTags", request(""), `{"Tags":{}}`)
	}
	c.refused("GetTags", `{"ResourceArn": "`+arnPrefix+`table/web/clicks"}`, "InvalidInputException", "a database, a registry or a schema")
}

func TestPoliciesSeeTheCanonicalARN(t *testing.T) {
	op := service{}.getTags()
	v, mismatch, err := json11.Decode([]byte(`{"ResourceArn": "arn:aws-cn:glue:us-east-1::database/WEB"}`), op.Input, new(shape.Arena))
	if err != nil || mismatch != "" {
		t.Fatal(mismatch, err)
	}
	caller := auth.Caller{Realm: stream.Realm{Account: "000000000000", Region: "us-east-1"}}
	if got, err := op.Resource(&awsapi.Request{Struct: shape.StructOf(op.Input, v), Caller: caller}); err != nil || got != arnPrefix+"database/web" {
		t.Errorf("the resource is %s, %v", got, err)
	}
}

func TestUpdateDatabase(t *testing.T) {
	c := newClient(t)
	const update = `{"CatalogId": "", "Name": "web", "DatabaseInput": {"Name": "WEB", "Description": "new",
		"CreateTableDefaultPermissions": [{"Principal": {"DataLakePrincipalIdentifier": "p"}, "Permissions": ["ALL"]}]}}`
	c.refused("UpdateDatabase", update, "EntityNotFoundException", "web")
	c.do("CreateDatabase", `{"DatabaseInput": {"Name": "web", "Parameters": {"old": "1"}}, "Tags": {"a": "1"}}`)
	c.do("UpdateDatabase", update)
	c.refused("UpdateDatabase", strings.Replace(update, "WEB", "other", 1), "InvalidInputException", "cannot be renamed")
	const want = `{"CatalogId":"000000000000","CreateTableDefaultPermissions":[{"Permissions":["ALL"],"Principal":{"DataLakePrincipalIdentifier":"p"}}],` +
		`"CreateTime":1.5,"Description":"new","Name":"web"}`
	c.expect("GetDatabase", `{"Name": "web"}`, want)
	c.expect("GetDatabases", `{}`, want)
	c.expect("GetTags", `{"ResourceArn": "`+arnPrefix+`database/web"}`, `{"a":"1"}`)
}

func TestPartitionIndexes(t *testing.T) {
	c := newClient(t)
	c.do("CreateDatabase", `{"DatabaseInput": {"Name": "web"}}`)
	c.refused("GetPartitionIndexes", `{"DatabaseName": "web", "TableName": "bare"}`, "EntityNotFoundException", "bare")
	c.do("CreateTable", `{"DatabaseName": "web", "TableInput": {"Name": "bare", "TableType": "", "StorageDescriptor": {"InputFormat": "", "OutputFormat": ""}}}`)
	c.expect("GetPartitionIndexes", `{"DatabaseName": "web", "TableName": "bare"}`, `{"PartitionIndexDescriptorList":[]}`)

	create := func(indexes string) string {
		return `{"DatabaseName": "web", ` + input1 + `, "PartitionIndexes": [` + indexes + `]}`
	}
	const index = `{"IndexName": "i", "Keys": ["month", "year"]}`
	c.refused("CreateTable", create(`{"IndexName": "i", "Keys": ["id"]}`), "InvalidInputException", "PartitionKeys")
	c.refused("CreateTable", create(index+","+index), "InvalidInputException", "more than once")
	c.do("CreateTable", create(index))
	c.do("UpdateTable", `{"DatabaseName": "web", `+input1+`}`)
	c.refused("UpdateTable", `{"DatabaseName": "web", "TableInput": {"Name": "clicks"}}`, "InvalidInputException", "index i uses month")
	c.expect("GetPartitionIndexes", `{"DatabaseName": "web", "TableName": "clicks"}`,
		`[{"IndexName":"i","IndexStatus":"ACTIVE","Keys":[{"Name":"month","Type":"string"},{"Name":"year","Type":"int"}]}]`)
}

func TestUpdateRegistry(t *testing.T) {
	c := newClient(t)
	const id = `"RegistryId": {"RegistryArn": "` + arnPrefix + `registry/shop"}`
	c.refused("UpdateRegistry", `{`+id+`, "Description": "new"}`, "EntityNotFoundException", "shop")
	c.do("CreateRegistry", `{"RegistryName": "shop", "Description": "old"}`)
	c.expect("UpdateRegistry", `{`+id+`, "Description": "new"}`, `"RegistryName":"shop"`)
	c.expect("GetRegistry", `{`+id+`}`, `"Description":"new"`)
}

func TestUpdateSchema(t *testing.T) {
	c := newClient(t)
	request := func(rest string) string { return `{"SchemaId": {"SchemaName": "s"}` + rest + `}` }
	version := func(avroType string) string { return request(`, "SchemaDefinition": "\"` + avroType + `\""`) }
	c.refused("UpdateSchema", request(`, "Description": ""`), "EntityNotFoundException", "SchemaName: s")
	c.do("CreateSchema", `{"SchemaName": "s", "DataFormat": "AVRO", "Compatibility": "NONE", "Description": "kept", "SchemaDefinition": "\"string\""}`)
	c.do("RegisterSchemaVersion", version("int"))

	c.do("UpdateSchema", request(`, "Compatibility": "BACKWARD_ALL", "SchemaVersionNumber": {"VersionNumber": 1}`))
	c.refused("RegisterSchemaVersion", version("long"), "InvalidInputException", "with version 1")
	c.refused("UpdateSchema", request(`, "SchemaVersionNumber": {"VersionNumber": 3}`), "EntityNotFoundException", "version is not found")
	c.do("UpdateSchema", request(`, "SchemaVersionNumber": {"LatestVersion": true}`))
	c.refused("RegisterSchemaVersion", version("boolean"), "InvalidInputException", "with version 2")
	c.do("RegisterSchemaVersion", version("long"))
	c.expect("GetSchema", request(""), `"Compatibility":"BACKWARD_ALL"`, `"Description":"kept"`, `"SchemaCheckpoint":2`)
	c.do("UpdateSchema", request(`, "Description": "new"`))
	c.expect("GetSchema", request(""), `"Compatibility":"BACKWARD_ALL"`, `"Description":"new"`, `"SchemaCheckpoint":2`)
}

// The keys of parameters are the user's text, and must be escaped like any other.
func TestParameterKeysAreEscaped(t *testing.T) {
	c := newClient(t)
	c.do("CreateDatabase", `{"DatabaseInput": {"Name": "web", "Parameters": {"a\"b\\": "1"}}}`)
	c.expect("GetDatabase", `{"Name": "web"}`, `"a\"b\\":"1"`)
}
