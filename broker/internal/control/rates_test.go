package control

import (
	"testing"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// Who changes documents too fast may go on in a moment, unlike who has no room for more.
func TestRateOfDocuments(t *testing.T) {
	rates, now := newControlRates(metadata.Account{ID: "000000000000", Region: "us-east-1"}, true), time.Now()
	var err error
	for range 1000 {
		if err = rates.charge(OpSetDocument, "", now); err != nil {
			break
		}
	}
	if stream.CodeOf(err) != stream.CodeOverloaded || err.Error() != "Rate of metadata document changes exceeded for account 000000000000." {
		t.Errorf("got %v", err)
	}
}
