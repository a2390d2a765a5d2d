package routes

import (
	"cmp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/internal/kinesisput"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
)

// kinesis returns the destination for a stream behind a Kinesis URL. The node's own credentials go only to AWS.
func (p *Places) kinesis(s *delivery.Stream, to *definition.Stream) *kinesisput.Destination {
	realm, _ := p.Home.Split(s.Name)
	awsRegion := awsjson.RegionOf(to.Endpoint)
	c := awsjson.Client{API: awsjson.Kinesis, Endpoint: to.Endpoint, Region: cmp.Or(awsRegion, realm.Region), HTTP: p.HTTP}
	if to.KeyID == "" && awsRegion != "" && strings.HasPrefix(to.Endpoint, "https://") {
		c.Credentials = p.credentialsOf(s)
	} else {
		c.Credentials = credentials.NewStaticCredentialsProvider(cmp.Or(to.KeyID, "runnel"), cmp.Or(string(to.Key), "placeholder"), "")
	}
	return &kinesisput.Destination{Client: c, Stream: to.Name}
}
