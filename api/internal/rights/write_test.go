package rights

import (
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/auth/deny"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/stream"
)

// test/clients/test_deny.py has the other destinations. This one needs an Iceberg catalog there.
func TestWriteOfAChannelToATable(t *testing.T) {
	home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
	var asked []string
	c := Caller{Home: home, Authorize: func(action, resource string) error {
		before, _, _ := strings.Cut(resource, deny.AnyDigit)
		asked = append(asked, action+" "+before)
		return stream.Errorf(stream.CodeAccessDenied, "%w", deny.MissingAllow("no Allow"))
	}}
	err := c.Write(home.Full(stream.Realm{Account: home.Account, Region: "eu-west-1"}.Channels(), "c"), &definition.Definition{
		Channel: &definition.Channel{Table: &definition.ChannelTable{BucketARN: "arn:aws-cn:s3tables:x:1:bucket/b", Namespace: "n", Name: "t"}},
		Backup:  &definition.S3{Bucket: "letters", ErrorPrefix: "e/"},
	})
	const where = ":eu-west-1:000000000000:"
	want := []string{
		"s3:PutObject arn:aws:s3:::letters/e/processing-failed/",
		"s3:PutObject arn:aws:s3:::letters/e/iceberg-failed/",
		"glue:CreateTable arn:aws:glue" + where + "table/n/t",
		"glue:UpdateTable arn:aws:glue" + where + "table/n/t",
		"s3tables:CreateTable arn:aws:s3tables" + where + "bucket/b",
		"s3tables:PutTableData arn:aws:s3tables" + where + "bucket/b/table/t",
	}
	if err != nil || !slices.Equal(asked, want) {
		t.Errorf("got %v after checking\n%s", err, strings.Join(asked, "\n"))
	}
}
