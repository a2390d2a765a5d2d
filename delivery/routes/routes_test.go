package routes

import (
	"testing"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/iceberg"
	"github.com/runnel-io/runnel/stream"
)

// What is accepted can be delivered: the catalog is for the cluster's account, in every region.
func TestTablesAreForTheirOwnAccount(t *testing.T) {
	home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
	p := &Places{
		Home: home, Iceberg: &iceberg.Catalog{URL: "http://127.0.0.1"},
		Buckets: func(string, string) (destination.Store, error) { return nil, nil },
	}
	aside := &definition.S3{Bucket: "b"}
	table := &definition.ChannelTable{BucketARN: "arn:aws:s3tables:us-east-1:000000000000:bucket/b", Namespace: "n", Name: "t"}
	for _, c := range []struct {
		of stream.Realm
		ok bool
	}{{home, true}, {stream.Realm{Account: home.Account, Region: "eu-west-1"}, true}, {stream.Realm{Account: "111111111111", Region: home.Region}, false}} {
		for name, d := range map[string]*definition.Definition{
			home.Full(c.of, "d"):            {Iceberg: &definition.Iceberg{}, Backup: aside},
			home.Full(c.of.Channels(), "d"): {Channel: &definition.Channel{Table: table}, Backup: aside},
		} {
			accepted := p.Check(name, d)
			_, opened := p.Open(&delivery.Stream{Name: name}, 1, d)
			if (accepted == nil) != c.ok || (opened == nil) != c.ok {
				t.Errorf("%s: it is accepted: %v; it is opened: %v", name, accepted, opened)
			}
		}
	}
}
