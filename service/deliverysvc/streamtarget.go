package deliverysvc

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/domain/awsarn"
	"github.com/runnel-io/runnel/internal/service/formatgate"
)

// targetARN returns the ARN that a destination stream has if it is in this cluster. Calls to a URL are
// signed for the region of the delivery stream, and reach the account of the key.
func (s *Service) targetARN(region string, to *definition.Stream) string {
	realm := s.env.Home
	if to.HasURL() {
		key, _ := s.broker.Key(to.KeyID)
		realm.Account, realm.Region = cmp.Or(key.Account, realm.Account), region
	}
	return awsarn.New("kinesis", realm, "stream/"+to.Name)
}

// acceptURL returns an error if d has a Kinesis URL that an older node would take for a gRPC address.
func (s *Service) acceptURL(ctx context.Context, d *definition.Definition) error {
	if d.Stream == nil || !d.Stream.HasURL() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	return formatgate.Require(ctx, s.broker.Cluster(), "delivery to a Kinesis URL")
}
