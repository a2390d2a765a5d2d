package deliverysvc

import (
	"context"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/service/internal/formatgate"
)

func (s *Service) usesOwnIceberg(d *definition.Definition) bool {
	return d.Iceberg != nil && s.cfg.Iceberg == nil && s.Lake != nil
}

// acceptIceberg rejects a destination that an older node could not open.
func (s *Service) acceptIceberg(d *definition.Definition) error {
	if !s.usesOwnIceberg(d) {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), claimTimeout)
	defer cancel()
	return formatgate.Require(ctx, s.broker.Cluster(), "delivery to Iceberg without --iceberg-catalog")
}
