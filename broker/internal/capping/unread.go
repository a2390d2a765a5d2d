package capping

import (
	"context"

	"github.com/runnel-io/runnel/broker/internal/unread"
	"github.com/runnel-io/runnel/internal/core/caps"
)

// AddReaders registers a function that lists a service's readers in the whole cluster, so that an alarm is
// raised if a cap or retention overtakes one. It must work while the service is disabled, and may return some
// readers together with an error.
func (svc *Service) AddReaders(list func(context.Context) ([]caps.Reader, error)) {
	svc.unread.AddReaders(list)
}

// capHolds reports whether a cap that has expired records has not been relaxed since.
func (svc *Service) capHolds(c unread.Cap) bool {
	of := subject{oneStream, c.Name}
	if c.OfAccount {
		of.scope = wholeAccount
	}
	now := svc.limitOn(svc.Current(), of)
	return now.expire && now.bytes <= c.Bytes
}
