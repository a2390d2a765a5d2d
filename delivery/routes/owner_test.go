package routes

import (
	"slices"
	"testing"
	"time"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/stream"
)

// Delivery streams of one name share a bucket and an error prefix.
func TestRetryFindsOnlyItsOwnRegion(t *testing.T) {
	home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
	store, err := directory.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	p := &Places{Home: home, Buckets: func(string, string) (destination.Store, error) { return store, nil }}
	realms := []stream.Realm{home, {Account: home.Account, Region: "eu-west-1"}, {Account: home.Account, Region: "eu-west-2"}, {Account: "111111111111", Region: home.Region}}
	routes := make([]*delivery.Route, len(realms))
	for i, realm := range realms {
		d := &definition.Definition{S3: &definition.S3{Bucket: "b", Compression: "UNCOMPRESSED"}}
		if routes[i], err = p.Open(&delivery.Stream{Name: home.Full(realm, "d")}, 1, d); err != nil {
			t.Fatal(err)
		}
		b := &destination.Batch{ID: [16]byte{byte(i)}, Arrived: time.Unix(1e9, 0), Records: func(yield func(destination.Record, error) bool) {
			yield(destination.Record{Data: []byte(realm.Account + realm.Region)}, nil)
		}}
		if err := routes[i].Aside.Put(t.Context(), b, []destination.Failure{{Kind: destination.KindProcessing}}, setaside.Try{}); err != nil {
			t.Fatal(err)
		}
	}
	for i, realm := range realms {
		if o := p.owner(home.Full(realm, "d")); o.Region != realm.Region {
			t.Errorf("%v marks its lines with %+v", realm, o)
		}
		failures := routes[i].Failures
		if (failures != nil) != (realm.Account == home.Account) {
			t.Fatalf("%v can retry: %v", realm, failures != nil)
		}
		if failures == nil {
			continue
		}
		var got []string
		for which := (setaside.Which{}); ; {
			if which.After, err = failures.Next(t.Context(), which); err != nil || which.After == "" {
				break
			}
			for r, err := range failures.Records(t.Context(), which.After) {
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, string(r.Data))
			}
		}
		if err != nil || !slices.Equal(got, []string{realm.Account + realm.Region}) {
			t.Errorf("%v finds %q, %v", realm, got, err)
		}
	}
}
