package service_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node/testcluster"
	"github.com/runnel-io/runnel/service/internal/bucketclaim"
)

func TestExpiryWaitsAfterARestore(t *testing.T) {
	const rules = "<LifecycleConfiguration><Rule><Status>Enabled</Status><Prefix>tmp/</Prefix>" +
		"<Expiration><Date>1999-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>"
	testnet.Simulate(t, func(t *testing.T) {
		s3, ctx := &s3Endpoint{tb: t}, t.Context()
		b := testcluster.StartCluster(t, 3, s3.serving(t.TempDir()))[0].Broker()
		testenv.Eventually(t, "the cluster has formed", func() bool { return b.Topology().Formed })
		for _, bucket := range []string{"/lake", "/restored"} {
			for _, key := range []string{"", "/tmp/a", "/kept"} {
				s3.expect("PUT "+bucket+key, "", 200, "")
			}
			s3.expect("PUT "+bucket+"?lifecycle", rules, 200, "")
		}
		claim, err := bucketclaim.Get(ctx, b, "restored")
		s3.check(err)
		claim.Settings[bucketclaim.ExpiryCluster] = "original"
		s3.check(bucketclaim.Set(ctx, b, "restored", claim))

		time.Sleep(65 * time.Second)
		s3.expect("GET /lake/tmp/a", "", 404, "NoSuchKey")
		s3.expect("GET /lake/kept", "", 200, "")
		s3.expect("GET /restored/tmp/a", "", 200, "")
		if resumed, err := b.Cluster().Health().Resume(ctx, false); err != nil || fmt.Sprint(resumed) != "[bucket expiry restored]" {
			t.Fatalf("resumed %v, %v", resumed, err)
		}
		time.Sleep(time.Minute)
		s3.expect("GET /restored/tmp/a", "", 404, "NoSuchKey")
	})
}

func TestRejectedSettings(t *testing.T) {
	s3 := &s3Endpoint{tb: t}
	n := testcluster.Start(t, broker.Config{}, s3.serving(t.TempDir()))
	versioning := func(members string) string {
		return "<VersioningConfiguration>" + members + "</VersioningConfiguration>"
	}
	public := `{"Statement":{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::lake/*"}}`
	s3.expect("PUT /lake", "", 200, "")
	s3.expect("PUT /lake/k", "", 501, "--accept-unkept bucket-encryption", "X-Amz-Server-Side-Encryption: AES256")
	s3.expect("PUT /lake?versioning", versioning("<Status>En<!-- -->abled</Status>"), 501, "--accept-unkept bucket-versioning")
	s3.expect("PUT /lake?versioning", versioning("<Status>On</Status>"), 400, "one of Enabled, Suspended")
	s3.expect("PUT /lake?versioning", versioning("<Status>Suspended</Status><Status>Enabled</Status>"), 400, "only one Status")
	s3.expect("PUT /lake?versioning", versioning(strings.Repeat(" ", 33<<10)), 400, "32 KiB")
	s3.expect("PUT /lake?lifecycle", "<LifecycleConfiguration><Rule><Filter><Prefx>a</Prefx></Filter></Rule></LifecycleConfiguration>", 501, "Prefx")
	s3.expect("PUT /lake?policy", "{", 400, "MalformedPolicy")
	s3.expect("PUT /lake?policy", strings.Replace(public, "lake", "other", 1), 400, "MalformedPolicy")
	s3.expect("PUT /lake?publicAccessBlock", "<PublicAccessBlockConfiguration><BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>", 200, "")
	s3.expect("PUT /lake?policy", public, 403, "BlockPublicPolicy")

	const want = `"settings":{"publicAccessBlock":"<PublicAccessBlockConfiguration xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">` +
		`<BlockPublicPolicy>true</BlockPublicPolicy></PublicAccessBlockConfiguration>"}}`
	if stored := string(n.Broker().LocalDocument("delivery/bucket/lake").Value); !strings.HasPrefix(stored, `{"version":2,`) || !strings.HasSuffix(stored, want) {
		t.Errorf("the definition is stored as %s", stored)
	}
}
