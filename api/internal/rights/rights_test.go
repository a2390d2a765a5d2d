package rights

import (
	"reflect"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/stream"
)

// asked returns the rights that an update from old to next needs.
func asked(t *testing.T, d broker.Delivery, old, next *definition.Definition) string {
	t.Helper()
	var all []string
	c := Caller{Home: stream.Realm{Account: "000000000000", Region: "us-east-1"}, Authorize: func(action, resource string) error {
		all = append(all, action+" "+resource)
		return nil
	}}
	var err error
	if d.Definition, err = old.Encode(); err == nil {
		err = c.Update(&d, next)
	}
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(all, ", ")
}

func TestUpdateInAnotherRegion(t *testing.T) {
	const realm, where = "000000000000/eu-west-1/", ":eu-west-1:000000000000:"
	const source = "kinesis:GetRecords arn:aws:kinesis" + where + "stream/s"
	for want, d := range map[string]*definition.Definition{
		source: {S3: &definition.S3{}},
		source + ", glue:GetTable arn:aws:glue" + where + "table/db/t":         {S3: &definition.S3{Conversion: &convert.Config{Database: "DB", Table: "t"}}},
		source + ", glue:GetTableVersions arn:aws:glue" + where + "table/db/t": {S3: &definition.S3{Conversion: &convert.Config{Database: "db", Table: "t", Version: "2"}}},
		source + ", glue:GetSchemaVersion arn:aws:glue" + where + "schema/r/s": {
			Channel: &definition.Channel{Table: &definition.ChannelTable{Schema: "arn:aws-cn:glue" + where + "schema/r/s"}},
		},
	} {
		if got := asked(t, broker.Delivery{Name: realm + "d", Source: realm + "s"}, d, d); got != want {
			t.Errorf("the update needs %s\nwant %s", got, want)
		}
	}
}

// TestSecretFiles finds the destinations by reflection, so that it covers those that are added later.
func TestSecretFiles(t *testing.T) {
	const create = "firehose:CreateDeliveryStream arn:aws:firehose:us-east-1:000000000000:deliverystream/d"
	found := 0
	for _, field := range reflect.VisibleFields(reflect.TypeFor[definition.Definition]()) {
		if field.Type.Kind() != reflect.Pointer {
			continue
		}
		if _, ok := field.Type.Elem().FieldByName("Kept"); !ok {
			continue
		}
		found++
		with := func(url, arn string) *definition.Definition {
			d, to := &definition.Definition{}, reflect.New(field.Type.Elem())
			to.Elem().FieldByName("URL").SetString(url)
			to.Elem().FieldByName("Kept").Set(reflect.ValueOf(definition.StoredSecret{Enabled: arn != "", ARN: arn}))
			reflect.ValueOf(d).Elem().FieldByIndex(field.Index).Set(to)
			return d
		}
		for _, c := range []struct{ oldARN, url, arn, want string }{
			{"x", "here", "x", ""}, {"x", "there", "", ""}, {"x", "there", "x", create}, {"x", "here", "y", create}, {"", "here", "x", create},
		} {
			if got := asked(t, broker.Delivery{Name: "d", OwnSource: true}, with("here", c.oldARN), with(c.url, c.arn)); got != c.want {
				t.Errorf("%s, %+v: the update needs %q", field.Name, c, got)
			}
		}
	}
	if found < 3 {
		t.Errorf("found only %d destinations with secret files", found)
	}
}
