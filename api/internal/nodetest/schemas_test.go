package nodetest

import (
	"slices"
	"testing"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

func TestSchemas(t *testing.T) {
	s := startStrict(t)
	ctx := testContext(t)
	ann := s.with(t, s.key(t, "ann", "glue:*", "*"))
	day := []client.Column{{Name: "day", Type: "date"}}
	put := func(name, columnType string, more client.Schema) client.Schema {
		t.Helper()
		more.Database, more.Table, more.Columns = "web", name, []client.Column{{Name: "id", Type: columnType, Comment: "of the user"}}
		now, err := ann.PutSchema(ctx, more)
		if err != nil {
			t.Fatal(err)
		}
		return now
	}
	put("clicks", "int", client.Schema{PartitionKeys: day, Location: "s3://lake/"})
	if now := put("clicks", "bigint", client.Schema{}); now.Version != "1" || now.Location != "s3://lake/" || !slices.Equal(now.PartitionKeys, day) {
		t.Errorf("what was not given has changed: %+v", now)
	}
	if old, err := ann.Schema(ctx, "web", "clicks", "0"); err != nil || len(old.Columns) != 1 || old.Columns[0] != (client.Column{Name: "id", Type: "int", Comment: "of the user"}) {
		t.Errorf("version 0: %+v, %v", old, err)
	}
	put("visits", "int", client.Schema{})
	for _, database := range []string{"", "web"} {
		if all, err := ann.Schemas(ctx, database); err != nil || len(all) != 2 || all[0].Table != "clicks" || all[0].Database != "web" {
			t.Errorf("listed are %+v, %v", all, err)
		}
	}

	bob := s.with(t, s.key(t, "bob", "glue:GetTable", "arn:aws:glue:*:*:table/web/cl*"))
	if _, err := bob.Schema(ctx, "WEB", "Clicks", ""); err != nil {
		t.Error(err)
	}
	wantDenied(t, second(bob.Schema(ctx, "web", "visits", "")), "glue:GetTable on resource: arn:aws:glue:us-east-1:000000000000:table/web/visits")
	wantDenied(t, bob.DeleteSchema(ctx, "web", "clicks"), "glue:DeleteTable")
	wantDenied(t, second(bob.PutSchema(ctx, client.Schema{Database: "web", Table: "clicks", Columns: day})), "glue:CreateDatabase")
	wantDenied(t, second(bob.Schemas(ctx, "web")), "glue:GetTables on resource: arn:aws:glue:us-east-1:000000000000:database/web")

	k, err := s.admin.CreateKey(ctx, client.KeySpec{Account: "222222222222", Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}})
	if err != nil {
		t.Fatal(err)
	}
	other := s.with(t, k)
	wantDenied(t, second(other.Schema(ctx, "web", "clicks", "")), "no resource-based policy allows")
	if _, err := other.PutSchema(ctx, client.Schema{Database: "222222222222/us-east-1/web", Table: "own", Columns: day}); err != nil {
		t.Error(err)
	}
	if all, err := other.Schemas(ctx, ""); err != nil || len(all) != 1 || all[0].Database != "222222222222/us-east-1/web" {
		t.Errorf("another account is listed %+v, %v", all, err)
	}

	if err := ann.DeleteSchema(ctx, "web", "clicks"); err != nil {
		t.Error(err)
	}
	if _, err := ann.Schema(ctx, "web", "clicks", ""); stream.CodeOf(err) != stream.CodeNotFound {
		t.Errorf("after its deletion: %v", err)
	}
	for _, database := range []string{"", "a/b", "x/y/web", "222222222222/us-east-1/"} {
		if _, err := ann.Schema(ctx, database, "clicks", ""); stream.CodeOf(err) != stream.CodeValidation {
			t.Errorf("database %q: %v", database, err)
		}
	}
}
