package config

import (
	"errors"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/internal/aws/s3folder"
	"github.com/runnel-io/runnel/internal/config/appconfig"
)

func (d *Node) addBuckets(s *Settings) {
	var serve bool
	s.Add(Setting{
		Name: "serve-buckets", Usage: "`on|off`: serve the S3 API over the s3:// store of --delivery-to, and use only buckets that Runnel created or an operator assigned",
		Default: "off", Bool: true, Parse: Switch(&serve),
	})
	s.Check(func() error {
		d.Applications.Buckets = appconfig.Buckets{}
		served, inS3 := s3folder.Parse(d.DeliveryTo)
		tier, _ := s3folder.Parse(d.Tier.To)
		switch isDirectory := d.DeliveryTo != "" && !strings.Contains(strings.TrimPrefix(d.DeliveryTo, "file://"), "://"); {
		case !serve, isDirectory: // a directory is always served
			return nil
		case !inS3:
			return errors.New("--serve-buckets requires --delivery-to s3://?region=NAME&endpoint=URL, or s3://BUCKET/PREFIX with the same parameters")
		case served.Overlaps(tier):
			return fmt.Errorf("--serve-buckets would let clients reach tiered records, because --delivery-to %s overlaps --tier-to %s; give each a bucket or a prefix of its own", served, tier)
		}
		d.Applications.Buckets = appconfig.Buckets{Store: d.DeliveryTo, TierTo: d.Tier.To}
		return nil
	})
}
