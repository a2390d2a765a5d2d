package routes

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/stream"
)

func TestWhichStreamsReadJSONPathsFiles(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "lake"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "lake", "paths"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	all, err := directory.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	home := stream.Realm{Account: "000000000000", Region: "us-east-1"}
	p := &Places{Home: home, Buckets: func(bucket, _ string) (destination.Store, error) { return destination.Under(all, bucket), nil }}
	for _, c := range []struct {
		realm stream.Realm
		key   string
		ok    bool
	}{
		{home, "paths", true},
		{home, "../lake/paths", false},
		{stream.Realm{Account: home.Account, Region: "eu-west-1"}, "paths", true},
		{stream.Realm{Account: "111111111111", Region: home.Region}, "paths", false},
	} {
		r, err := p.openObject(t.Context(), &delivery.Stream{Name: home.Full(c.realm, "d")}, "lake", c.key)
		if err == nil {
			err = r.Close()
		}
		if (err == nil) != c.ok {
			t.Errorf("%v reads %s: %v", c.realm, c.key, err)
		}
	}
}
