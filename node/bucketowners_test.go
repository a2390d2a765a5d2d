package node_test

import (
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/stream"
)

func TestAccountsCannotShareBuckets(t *testing.T) {
	t.Parallel()
	n := startRightsNode(t)
	account := func(id string) rightsUser {
		k, err := n.Client(t).CreateKey(n.ctx, client.KeySpec{Account: id, Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}})
		n.must(err)
		return rightsUser{n.Client(t, client.WithKey(k.ID, k.Secret, "")), n, k}
	}
	const second, third = "222222222222/us-east-1/", "333333333333/us-east-1/"
	home, tenant, stranger := account("000000000000"), account("222222222222"), account("333333333333")
	to := func(bucket string) client.Bucket { return client.Bucket{Name: bucket, BufferMiB: 1} }
	create := func(u rightsUser, name, bucket string) {
		t.Helper()
		n.must(u.CreateDelivery(n.ctx, name, "", to(bucket)))
		u.await(name, anyStatus)
	}
	fill := func(u rightsUser, name string) {
		t.Helper()
		_, err := u.PutDelivery(n.ctx, name, [][]byte{[]byte("x")})
		n.must(err)
		u.await(name, func(s *client.DeliveryNode) bool { return s.Objects > 0 })
	}
	remove := func(u rightsUser, name string) {
		t.Helper()
		n.must(u.DeleteDelivery(n.ctx, name))
	}
	denied := func(what string, err error) {
		t.Helper()
		if stream.CodeOf(err) != stream.CodeAccessDenied || !strings.Contains(err.Error(), "belongs to another account") {
			t.Errorf("%s: got %v, want access denied", what, err)
		}
	}

	create(home, "clicks", "lake")
	denied("an empty bucket that the cluster's account names", tenant.CreateDelivery(n.ctx, second+"a", "", to("lake")))
	create(home, "000000000000/eu-west-1/clicks", "lake")
	create(home, "old", "archive")
	fill(home, "old")
	remove(home, "old")
	denied("a bucket with objects", tenant.CreateDelivery(n.ctx, second+"a", "", to("archive")))

	create(tenant, second+"a", "theirs")
	denied("an update", tenant.UpdateDelivery(n.ctx, second+"a", 1, to("lake")))
	denied("an error bucket", tenant.CreateDeliveryTo(n.ctx, second+"b", "", `{"HttpEndpointDestinationConfiguration": {
		"EndpointConfiguration": {"Url": "https://127.0.0.1:1/"},
		"S3Configuration": {"BucketARN": "arn:aws:s3:::lake", "RoleARN": "arn:aws:iam::222222222222:role/any"}}}`))
	denied("a third account", stranger.CreateDelivery(n.ctx, third+"a", "", to("theirs")))
	fill(tenant, second+"a")
	remove(tenant, second+"a")
	denied("a claim outlasts the delivery stream", home.CreateDelivery(n.ctx, "b", "", to("theirs")))
	create(tenant, second+"again", "theirs")

	create(tenant, second+"unused", "squatted")
	remove(tenant, second+"unused")
	create(home, "reclaimed", "squatted")

	// Delivery streams that were created without the check, as in the first release.
	unchecked := func(name, bucket string) client.DeliveryInfo {
		t.Helper()
		d, err := (&definition.Definition{S3: &definition.S3{Bucket: bucket, BufferMiB: 1, Compression: pack.None}}).Encode()
		n.must(err)
		n.must(n.Broker().CreateDelivery(n.ctx, broker.DeliverySpec{Name: name, Definition: d}))
		return stranger.await(name, anyStatus)
	}
	if d := unchecked(third+"intruder", "lake"); !strings.Contains(d.Paused, "belongs to another account") {
		t.Errorf("in a bucket that the cluster's account uses, Paused = %q", d.Paused)
	}
	unchecked(third+"old", "legacy")
	fill(stranger, third+"old")
	n.must(stranger.UpdateDelivery(n.ctx, third+"old", 1, to("legacy")))
	denied("an unclaimed bucket that another account uses", home.CreateDelivery(n.ctx, "c", "", to("legacy")))

	operator := n.Client(t)
	for _, bad := range [][2]string{{"a/b", "222222222222"}, {"lake", "2"}} {
		if err := operator.AssignBucket(n.ctx, bad[0], bad[1]); stream.CodeOf(err) != stream.CodeInvalidArgument {
			t.Errorf("AssignBucket(%q): %v", bad, err)
		}
	}
	n.must(operator.AssignBucket(n.ctx, "legacy", "222222222222"))
	create(tenant, second+"heir", "legacy")
	if d := stranger.await(third+"old", anyStatus); !strings.Contains(d.Paused, "belongs to another account") {
		t.Errorf("after its bucket was reassigned, Paused = %q", d.Paused)
	}
}
