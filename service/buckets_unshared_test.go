package service_test

import (
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testnet"
	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/node/testcluster"
)

func TestS3FailsFromTheStartIfEachNodeHasItsOwnDirectory(t *testing.T) {
	t.Parallel()
	testnet.Simulate(t, func(t *testing.T) {
		s3 := &s3Endpoint{tb: t}
		testcluster.StartCluster(t, 3, func(cfg *node.Config) { s3.serving(t.TempDir())(cfg) })
		for _, request := range []string{"PUT /lake", "DELETE /lake", "GET /lake?list-type=2", "GET /lake/k"} {
			s3.expect(request, "", 503, "do not share one --delivery-to")
		}
	})
}
