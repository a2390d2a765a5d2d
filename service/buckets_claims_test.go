package service_test

import (
	"testing"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
)

func taggedClaim(account string) bucketclaim.Claim {
	return bucketclaim.Claim{Account: account, Tags: map[string]string{"project": "private"}}
}

func TestCreateBucketDropsTheTagsOfALapsedClaim(t *testing.T) {
	s3 := &s3Endpoint{tb: t}
	n := testcluster.Start(t, broker.Config{}, s3.serving(t.TempDir()))
	for bucket, account := range map[string]string{"lapsed": "222222222222", "own": "000000000000"} {
		s3.check(bucketclaim.Set(t.Context(), n.Broker(), bucket, taggedClaim(account)))
		s3.expect("PUT /"+bucket, "", 200, "")
	}
	s3.expect("GET /lapsed?tagging", "", 404, "NoSuchTagSet")
	s3.expect("GET /own?tagging", "", 200, "private")
}

func TestDeliveryDropsTheTagsOfALapsedClaim(t *testing.T) {
	s3, dir, ctx := &s3Endpoint{tb: t}, t.TempDir(), t.Context()
	files, err := directory.Open(dir)
	s3.check(err)
	t.Cleanup(func() { s3.check(files.Close()) })
	n := testcluster.Start(t, broker.Config{}, s3.serving(dir), func(cfg *node.Config) {
		cfg.Auth = auth.Strict
		cfg.Delivery.Buckets = func(name, _ string) (destination.Store, error) { return destination.Under(files, name), nil }
	})
	s3.check(bucketclaim.Set(ctx, n.Broker(), "lapsed", taggedClaim("222222222222")))
	key, err := n.Client(t).CreateKey(ctx, client.KeySpec{Account: "000000000000", Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}})
	s3.check(err)
	s3.check(n.Client(t, client.WithKey(key.ID, key.Secret, "")).CreateDelivery(ctx, "clicks", "", client.Bucket{Name: "lapsed", BufferMiB: 1}))
	if c, err := bucketclaim.Get(ctx, n.Broker(), "lapsed"); err != nil || c.Account != "000000000000" || c.Tags != nil {
		t.Errorf("the claim is %+v, %v", c, err)
	}
}
