package iamsvc_test

import (
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/config/appconfig"
)

// BenchmarkSessionPuts reports the rate of puts with a role's session relative to those with an access key.
// The target is 0.95. Each request has one tiny record, where authentication weighs most, and the two
// callers take turns, so that drift affects both.
func BenchmarkSessionPuts(b *testing.B) {
	f := start(b, 1, appconfig.Roles{})
	f.createRole("writer", trustAccount, "*")
	keys := [2]aws.Credentials{f.admin.Credentials, f.assume(0, f.admin.Credentials, "writer")}
	clients := [2]*client.Client{f.grpc(0, keys[0]), f.grpc(0, keys[1])}
	compare := func(name string, put func(who int) error) {
		b.Run(name, func(b *testing.B) {
			var took [2]time.Duration
			for b.Loop() {
				for who := range took {
					began := time.Now()
					if err := put(who); err != nil {
						b.Fatal(err)
					}
					took[who] += time.Since(began)
				}
			}
			b.ReportMetric(took[0].Seconds()/took[1].Seconds(), "session/key")
		})
	}
	compare("aws", func(who int) error { return f.put(0, keys[who]) })
	compare("grpc", func(who int) error {
		_, err := clients[who].Put(b.Context(), "orders", client.Record{PartitionKey: "a", Data: []byte("a")})
		return err
	})
}
