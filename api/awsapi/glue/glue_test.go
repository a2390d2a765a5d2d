package glue

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/apitest"
	"github.com/runnel-io/runnel/catalog"
	"github.com/runnel-io/runnel/internal/lake/crawler"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// shelf is a store for one test. One that is shut must not be called.
type shelf struct {
	t    *testing.T
	shut bool
	all  map[string]catalog.Document
}

func (s *shelf) SetDocument(_ context.Context, name string, version uint32, value []byte) error {
	if s.all[name].Version != version {
		return stream.Errorf(stream.CodeFenced, "another version")
	}
	if delete(s.all, name); len(value) > 0 {
		s.all[name] = catalog.Document{Name: name, Version: version + 1, Value: value}
	}
	return nil
}

func (s *shelf) Document(_ context.Context, name string) (catalog.Document, error) {
	if s.shut {
		s.t.Error("the store was called")
	}
	return s.all[name], nil
}

func (s *shelf) Documents(_ context.Context, prefix string) (all []catalog.Document, err error) {
	for name, d := range s.all {
		if strings.HasPrefix(name, prefix) {
			all = append(all, d)
		}
	}
	slices.SortFunc(all, func(a, b catalog.Document) int { return strings.Compare(a.Name, b.Name) })
	return all, nil
}

type client struct {
	t *testing.T
	h *awsapi.Handler
	s *shelf
}

func serviceOn(s *shelf) awsapi.Service {
	id := "i"
	newID := func() string { id += "d"; return id }
	// The crawlers are here for their shapes. test/clients/test_crawlers.py calls them.
	return ServiceWithCrawlers(catalog.New(catalog.Config{Store: s, Now: func() time.Time { return time.UnixMilli(1500) }, NewID: newID}), &crawler.Store{})
}

func newClient(t *testing.T) *client {
	s := &shelf{t: t, all: map[string]catalog.Document{}}
	return &client{t, awsapi.New(awsapi.Config{Services: []awsapi.Service{serviceOn(s)}}), s}
}

func (c *client) send(operation string, body []byte) (status int, answer map[string]any) {
	c.t.Helper()
	r := httptest.NewRequest("POST", "/", bytes.NewReader(body))
	r.Header.Set("Content-Type", "application/x-amz-json-1.1")
	r.Header.Set("X-Amz-Target", "AWSGlue."+operation)
	r.Header.Set("X-Amz-Date", "20261104T000000Z")
	r.Header.Set("Authorization", "AWS4-HMAC-SHA256 Credential=A/20261104/us-east-1/glue/aws4_request, SignedHeaders=host, Signature=0")
	w := httptest.NewRecorder()
	c.h.ServeHTTP(w, r)
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
		c.t.Fatalf("%s answered %d %q: %v", operation, w.Code, w.Body, err)
	}
	return w.Code, answer
}

// do makes a call that must succeed, and tells what it answers.
func (c *client) do(operation, body string) string {
	c.t.Helper()
	status, answer := c.send(operation, []byte(body))
	b, err := json.Marshal(answer)
	if status != 200 || err != nil {
		c.t.Fatalf("%s %s: %d %v", operation, body, status, answer)
	}
	return string(b)
}

func (c *client) refused(operation, body, code, words string) {
	c.t.Helper()
	status, answer := c.send(operation, []byte(body))
	message, _ := answer["message"].(string)
	if status != 400 || answer["__type"] != code || !strings.Contains(message, words) {
		c.t.Errorf("%s %s: %d %v, want %s with %q", operation, body, status, answer, code, words)
	}
}

func TestMalformed(t *testing.T) {
	c := newClient(t)
	c.s.shut = true
	total := 0
	for _, op := range serviceOn(c.s).Operations {
		for _, one := range apitest.Cases(op) {
			total++
			if status, answer := c.send(op.Name, one.Body); status != 400 || answer["__type"] != one.Code || answer[one.Member] != one.Message {
				t.Errorf("%s: %.300s\n got %d %v\nwant %s %s", one.Name, one.Body, status, answer, one.Code, one.Message)
			}
		}
	}
	if total < 500 {
		t.Errorf("only %d cases", total)
	}
}

const input1 = `"TableInput": {"Name": "Clicks", "TableType": "EXTERNAL_TABLE", "LastAccessTime": 12, "Parameters": {"classification": "parquet"},
	"PartitionKeys": [{"Name": "year", "Type": "int"}, {"Name": "month", "Type": "string"}],
	"StorageDescriptor": {"Location": "s3://lake/", "Columns": [{"Name": "id", "Type": "bigint", "Comment": "of the user", "Parameters": {}}],
		"SortColumns": [{"Column": "id", "SortOrder": 1}], "SerdeInfo": {"SerializationLibrary": "parquet"}}}`

func TestTable(t *testing.T) {
	c := newClient(t)
	c.refused("CreateTable", `{"DatabaseName": "web", `+input1+`}`, "EntityNotFoundException", "Database web not found.")
	c.do("CreateDatabase", `{"DatabaseInput": {"Name": "web"}}`)
	c.refused("CreateDatabase", `{"DatabaseInput": {"Name": "web"}}`, "AlreadyExistsException", "")
	c.do("CreateTable", `{"CatalogId": "000000000000", "DatabaseName": "web", `+input1+`}`)
	want := `{"Table":{"CatalogId":"000000000000","CreateTime":1.5,"DatabaseName":"web","LastAccessTime":12,"Name":"clicks","Parameters":{"classification":"parquet"},` +
		`"PartitionKeys":[{"Name":"year","Type":"int"},{"Name":"month","Type":"string"}],"Retention":0,` +
		`"StorageDescriptor":{"Columns":[{"Comment":"of the user","Name":"id","Type":"bigint"}],"Compressed":false,"Location":"s3://lake/","NumberOfBuckets":0,` +
		`"SerdeInfo":{"SerializationLibrary":"parquet"},"SortColumns":[{"Column":"id","SortOrder":1}],"StoredAsSubDirectories":false},` +
		`"TableType":"EXTERNAL_TABLE","UpdateTime":1.5,"VersionId":"0"}}`
	if got := c.do("GetTable", `{"DatabaseName": "WEB", "Name": "CLICKS"}`); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	c.refused("UpdateTable", `{"DatabaseName": "web", "VersionId": "7", `+input1+`}`, "ConcurrentModificationException", "")
	c.do("UpdateTable", `{"DatabaseName": "web", "VersionId": "0", `+input1+`}`)
	first := c.do("GetTableVersions", `{"DatabaseName": "web", "TableName": "clicks", "MaxResults": 1}`)
	if !strings.HasPrefix(first, `{"NextToken":"MQ","TableVersions":[{"Table":`) || !strings.HasSuffix(first, `"VersionId":"1"}]}`) {
		t.Errorf("first page %s", first)
	}
	if rest := c.do("GetTableVersions", `{"DatabaseName": "web", "TableName": "clicks", "NextToken": "MQ"}`); !strings.HasSuffix(rest, `"VersionId":"0"}]}`) {
		t.Errorf("the rest %s", rest)
	}
	c.refused("GetTable", `{"CatalogId": "222222222222", "DatabaseName": "web", "Name": "clicks"}`, "EntityNotFoundException", "222222222222")
	c.do("DeleteTable", `{"DatabaseName": "web", "Name": "clicks"}`)
	c.refused("GetTable", `{"DatabaseName": "web", "Name": "clicks"}`, "EntityNotFoundException", "Table clicks not found.")
	c.do("DeleteDatabase", `{"Name": "web"}`)
	c.refused("GetDatabase", `{"Name": "web"}`, "EntityNotFoundException", "")
}

func TestRegistry(t *testing.T) {
	c := newClient(t)
	const (
		of   = `"SchemaId": {"RegistryName": "web", "SchemaName": "Orders"}`
		arn  = `"SchemaId": {"SchemaArn": "arn:aws:glue:us-east-1:000000000000:schema/web/Orders"}`
		one  = `"SchemaDefinition": "{\"type\": \"object\", \"properties\": {\"a\": {\"type\": \"integer\"}}}"`
		dear = `"SchemaDefinition": "{\"type\": \"object\", \"required\": [\"a\"]}"`
	)
	c.refused("CreateSchema", `{"RegistryId": {"RegistryName": "web"}, "SchemaName": "Orders", "DataFormat": "JSON"}`, "EntityNotFoundException", "Registry is not found")
	if got, want := c.do("CreateRegistry", `{"RegistryName": "web", "Tags": {"a": "b"}}`), `{"RegistryArn":"arn:aws:glue:us-east-1:000000000000:registry/web","RegistryName":"web","Tags":{"a":"b"}}`; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	c.refused("CreateRegistry", `{"RegistryName": "web"}`, "AlreadyExistsException", "")
	c.refused("CreateSchema", `{"SchemaName": "Orders", "DataFormat": "PROTOBUF"}`, "InvalidInputException", "PROTOBUF is not supported")
	c.refused("CreateSchema", `{"SchemaName": "Orders", "DataFormat": "JSON", "SchemaDefinition": "{"}`, "InvalidInputException", "not valid JSON")
	const id = "a5614527-0ce6-83be-bd1d-d012b7394867"
	want := `{"Compatibility":"BACKWARD","CreatedTime":"1970-01-01T00:00:01.500Z","DataFormat":"JSON","LatestSchemaVersion":1,"NextSchemaVersion":2,` +
		`"RegistryArn":"arn:aws:glue:us-east-1:000000000000:registry/web","RegistryName":"web","SchemaArn":"arn:aws:glue:us-east-1:000000000000:schema/web/Orders",` +
		`"SchemaCheckpoint":1,"SchemaName":"Orders","SchemaStatus":"AVAILABLE","SchemaVersionId":"` + id + `","SchemaVersionStatus":"AVAILABLE","UpdatedTime":"1970-01-01T00:00:01.500Z"}`
	if got := c.do("CreateSchema", `{"RegistryId": {"RegistryName": "web"}, "SchemaName": "Orders", "DataFormat": "JSON", `+one+`}`); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	want = `{"SchemaVersionId":"` + id + `","Status":"AVAILABLE","VersionNumber":1}`
	if got := c.do("RegisterSchemaVersion", `{`+arn+`, `+one+`}`); got != want {
		t.Errorf("registered again: %s", got)
	}
	c.refused("RegisterSchemaVersion", `{`+of+`, `+dear+`}`, "InvalidInputException", "property a has become required")
	c.refused("GetSchemaByDefinition", `{`+of+`, `+dear+`}`, "EntityNotFoundException", "Schema version is not found.")
	c.refused("GetSchemaByDefinition", `{"SchemaId": {"SchemaName": "Orders"}, `+dear+`}`, "EntityNotFoundException", "Schema is not found.")
	for _, which := range []string{`"SchemaVersionId": "` + id + `"`, of + `, "SchemaVersionNumber": {"LatestVersion": true}`, arn + `, "SchemaVersionNumber": {"VersionNumber": 1}`} {
		if got := c.do("GetSchemaVersion", `{`+which+`}`); !strings.Contains(got, `"SchemaDefinition":"{`) || !strings.Contains(got, id) {
			t.Errorf("%s: %s", which, got)
		}
	}
	for _, which := range []string{``, `"SchemaVersionId": "` + id + `", ` + of, of, of + `, "SchemaVersionNumber": {"LatestVersion": true, "VersionNumber": 1}`, `"SchemaId": {}, "SchemaVersionNumber": {"LatestVersion": true}`} {
		c.refused("GetSchemaVersion", `{`+which+`}`, "InvalidInputException", "must")
	}
	c.refused("GetSchema", `{"SchemaId": {"SchemaArn": "arn:aws:glue:us-east-1:222222222222:schema/web/Orders"}}`, "EntityNotFoundException", "another account")
	c.refused("GetSchema", `{"SchemaId": {"SchemaArn": "arn:aws:glue:us-east-1:000000000000:registry/web"}}`, "InvalidInputException", "does not identify a schema")
	for operation, words := range map[string]string{
		"ListSchemaVersions": `"VersionNumber":1`, "GetSchema": `"Compatibility":"BACKWARD"`,
	} {
		if got := c.do(operation, `{`+of+`}`); !strings.Contains(got, words) {
			t.Errorf("%s: %s", operation, got)
		}
	}
	for _, body := range []string{`{}`, `{"RegistryId": {"RegistryArn": "arn:aws:glue:us-east-1:000000000000:registry/web"}}`} {
		if got := c.do("ListSchemas", body); strings.Count(got, `"SchemaName":"Orders"`) != 1 {
			t.Errorf("%s: %s", body, got)
		}
	}
	if got := c.do("ListRegistries", `{}`); !strings.Contains(got, `"RegistryName":"web"`) {
		t.Errorf("registries %s", got)
	}
	if got := c.do("CheckSchemaVersionValidity", `{"DataFormat": "AVRO", "SchemaDefinition": "{}"}`); !strings.Contains(got, `"Valid":false`) || !strings.Contains(got, `"Error":`) {
		t.Errorf("validity %s", got)
	}
	if got := c.do("CheckSchemaVersionValidity", `{"DataFormat": "AVRO", "SchemaDefinition": "\"string\""}`); got != `{"Valid":true}` {
		t.Errorf("validity %s", got)
	}
	c.do("DeleteSchema", `{`+of+`}`)
	c.refused("GetSchemaVersion", `{"SchemaVersionId": "`+id+`"}`, "EntityNotFoundException", "Schema version is not found.")
	c.do("DeleteRegistry", `{"RegistryId": {"RegistryName": "web"}}`)
	c.refused("GetRegistry", `{"RegistryId": {"RegistryName": "web"}}`, "EntityNotFoundException", "")
	if len(c.s.all) > 0 {
		t.Errorf("%d documents are left", len(c.s.all))
	}
}

func TestNotAvailable(t *testing.T) {
	c := newClient(t)
	c.do("CreateDatabase", `{"DatabaseInput": {"Name": "web"}, "Tags": {}}`)
	for rest, words := range map[string]string{
		`"TableInput": {"Name": "a", "TargetTable": {}}`:                                                         "TableInput.TargetTable",
		`"TableInput": {"Name": "a", "StorageDescriptor": {"SchemaReference": {"SchemaId": {}}}}`:                "StorageDescriptor.SchemaReference",
		`"TableInput": {"Name": "a"}, "OpenTableFormatInput": {"IcebergInput": {"MetadataOperation": "CREATE"}}`: "CreateTableRequest.OpenTableFormatInput",
	} {
		c.refused("CreateTable", `{"DatabaseName": "web", `+rest+`}`, "InvalidInputException", words+" is not available")
	}
}

func TestPartitions(t *testing.T) {
	c := newClient(t)
	c.do("CreateDatabase", `{"DatabaseInput": {"Name": "web"}}`)
	c.do("CreateTable", `{"DatabaseName": "web", `+input1+`}`)
	const of = `{"DatabaseName": "web", "TableName": "clicks", `
	var all []string
	for month := range 12 {
		all = append(all, fmt.Sprintf(`{"Values": ["2026", "%02d"], "StorageDescriptor": {"Location": "s3://lake/%d"}}`, month+1, month+1))
	}
	if got := c.do("BatchCreatePartition", of+`"PartitionInputList": [`+strings.Join(all, ",")+`]}`); got != `{"Errors":[]}` {
		t.Errorf("batch: %s", got)
	}
	want := `{"Errors":[{"ErrorDetail":{"ErrorCode":"AlreadyExistsException","ErrorMessage":"Partition already exists."},"PartitionValues":["2026","01"]}]}`
	if got := c.do("BatchCreatePartition", of+`"PartitionInputList": [`+all[0]+`]}`); got != want {
		t.Errorf("batch again: %s", got)
	}
	c.refused("CreatePartition", of+`"PartitionInput": `+all[0]+`}`, "AlreadyExistsException", "")
	c.refused("CreatePartition", of+`"PartitionInput": {"Values": ["1"]}}`, "InvalidInputException", "2 and 1")

	values := func(more string) (got []string) {
		next := ""
		for {
			var page struct {
				NextToken  string
				Partitions []struct{ Values []string }
			}
			if err := json.Unmarshal([]byte(c.do("GetPartitions", of+more+next+`}`)), &page); err != nil {
				t.Fatal(err)
			}
			for _, p := range page.Partitions {
				got = append(got, p.Values[1])
			}
			if page.NextToken == "" {
				return got
			}
			next = `, "NextToken": "` + page.NextToken + `"`
		}
	}
	if got := values(`"MaxResults": 5`); len(got) != 12 || !slices.IsSorted(got) {
		t.Errorf("in pages: %v", got)
	}
	if got := values(`"MaxResults": 1, "Expression": "year = 2026 AND month > '10'"`); strings.Join(got, " ") != "11 12" {
		t.Errorf("filtered: %v", got)
	}
	parts := 0
	for i := range 3 {
		parts += len(values(fmt.Sprintf(`"Segment": {"SegmentNumber": %d, "TotalSegments": 3}`, i)))
	}
	if parts != 12 {
		t.Errorf("the segments have %d partitions", parts)
	}
	one := `"Expression": "month = '03'"`
	if got := c.do("GetPartitions", of+one+`}`); !strings.Contains(got, `"Name":"id"`) || !strings.Contains(got, `"Location":"s3://lake/3"`) || !strings.Contains(got, `"TableName":"clicks"`) {
		t.Errorf("a partition is %s", got)
	}
	if got := c.do("GetPartitions", of+one+`, "ExcludeColumnSchema": true}`); strings.Contains(got, `"Name":"id"`) {
		t.Errorf("without columns it is %s", got)
	}
	c.do("DeletePartition", of+`"PartitionValues": ["2026", "01"]}`)
	c.refused("DeletePartition", of+`"PartitionValues": ["2026", "01"]}`, "EntityNotFoundException", "Partition not found.")
	want = `{"Errors":[{"ErrorDetail":{"ErrorCode":"EntityNotFoundException","ErrorMessage":"Partition not found."},"PartitionValues":["2026","01"]}]}`
	if got := c.do("BatchDeletePartition", of+`"PartitionsToDelete": [{"Values": ["2026", "01"]}, {"Values": ["2026", "02"]}]}`); got != want || len(values(`"MaxResults": 5`)) != 10 {
		t.Errorf("deleted: %s", got)
	}
	c.refused("GetPartitions", of+`"Expression": "year = 1 XOR year = 2"}`, "InvalidInputException", "XOR")
	c.refused("GetPartitions", of+`"NextToken": "*"}`, "InvalidInputException", "NextToken")
}

func TestLists(t *testing.T) {
	c := newClient(t)
	for _, name := range []string{"a", "b", "c"} {
		c.do("CreateDatabase", `{"DatabaseInput": {"Name": "`+name+`"}}`)
		c.do("CreateTable", `{"DatabaseName": "a", "TableInput": {"Name": "t_`+name+`"}}`)
	}
	if got := c.do("GetDatabases", `{"MaxResults": 2}`); !strings.HasPrefix(got, `{"DatabaseList":[{"CatalogId":"000000000000","CreateTime":1.5,"Name":"a"},{"CatalogId":"000000000000","CreateTime":1.5,"Name":"b"}],"NextToken":"Yg"`) {
		t.Errorf("databases %s", got)
	}
	if got := c.do("GetDatabases", `{"NextToken": "Yg"}`); got != `{"DatabaseList":[{"CatalogId":"000000000000","CreateTime":1.5,"Name":"c"}]}` {
		t.Errorf("the rest %s", got)
	}
	for expression, want := range map[string]int{"t_[ab]|b": 2, "t_*": 3, "*_*": 3, "*b": 1, "t_.*": 3, "t": 0, "(t|_)*c": 1} {
		if got := c.do("GetTables", `{"DatabaseName": "a", "Expression": "`+expression+`"}`); strings.Count(got, `"Name"`) != want {
			t.Errorf("%s: tables %s", expression, got)
		}
	}
	if got := c.do("GetTables", `{"DatabaseName": "b"}`); got != `{"TableList":[]}` {
		t.Errorf("no tables are %s", got)
	}
	c.refused("GetTables", `{"DatabaseName": "a", "Expression": "("}`, "InvalidInputException", "Expression")
	c.refused("GetTables", `{"DatabaseName": "d"}`, "EntityNotFoundException", "d")
}

// TestDocument keeps docs/reference/api/glue.md as the descriptions are.
func TestDocument(t *testing.T) {
	var page strings.Builder
	if err := awsapi.WriteDocument(&page, "Glue operations", serviceOn(&shelf{t: t})); err != nil {
		t.Fatal(err)
	}
	testenv.Golden(t, "../../../docs/reference/api/glue.md", page.String())
}
