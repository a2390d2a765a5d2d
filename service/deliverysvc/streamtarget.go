package deliverysvc

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/stream"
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

// writtenAsNode returns the ARN, as policies see it, of a stream in AWS that is written with the node's
// credentials. It returns "" for any other stream.
func writtenAsNode(owner stream.Realm, to *definition.Stream) string {
	if owner.Region = awsjson.RegionOf(to.Endpoint); owner.Region == "" || to.KeyID != "" {
		return ""
	}
	return awsarn.New("kinesis", owner, "stream/"+to.Name)
}

// rejectMirrorLoop returns an error if d would deliver a copy to the stream that it still follows.
// An endpoint has many addresses, so the stream's name decides.
func (s *Service) rejectMirrorLoop(d *definition.Definition) error {
	realm, name, ok := awsarn.Parse(d.Source.StreamARN, "kinesis", "stream/")
	if !ok || d.Stream == nil || d.Mirror != nil { // a standby runs only after the promotion
		return nil
	}
	source, ok := s.broker.Cluster().Metadata().Stream(s.env.Home.Full(realm, name))
	if !ok {
		return nil
	}
	if _, target := s.env.Home.Split(d.Stream.Name); target == name && source.Settings().Mirror.State == mirror.Copying {
		return stream.Errorf(stream.CodeInvalidArgument, "Stream %s is a mirror's copy, so delivering it to a stream of the same name could "+
			"form a loop. Promote the mirror first.", name)
	}
	return nil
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
