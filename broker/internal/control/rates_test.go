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
	document, err := metadata.AdmissionOf(&metadata.SetDocument{})
	if err != nil {
		t.Fatal(err)
	}
	for range 1000 {
		if err = rates.charge(document, now); err != nil {
			break
		}
	}
	if stream.CodeOf(err) != stream.CodeOverloaded || err.Error() != "Rate of metadata document changes exceeded for account 000000000000." {
		t.Errorf("got %v", err)
	}
}

func TestSettingsHaveSeparateBudgets(t *testing.T) {
	t.Parallel()
	rates, now := newControlRates(metadata.Account{ID: "000000000000", Region: "us-east-1"}, true), time.Now()
	// The budgets are shared by the rows, so 0 means that an earlier row has used it up.
	for _, c := range []struct {
		setting  metadata.Setting
		admitted int
	}{
		{&metadata.SetMaxRecordSize{Name: "a"}, 5},
		{&metadata.SetMaxRecordSize{Name: "b"}, 0},
		{&metadata.SetMaxRecordSize{Name: "111111111111/us-east-1/a"}, 5},
		{&metadata.SetWarmThroughput{Name: "a"}, 5},
		{&metadata.SetMonitoring{Name: "a"}, 5},
		{&metadata.SetMonitoring{Name: "b"}, 5},
		{&metadata.AddKey{}, 100},
		{&metadata.ChangeKey{Change: metadata.EnableKey}, 0},
		{&metadata.ChangeKey{Change: metadata.DeleteKey}, 100},
	} {
		a, err := metadata.AdmissionOf(c.setting)
		if err != nil {
			t.Fatal(err)
		}
		admitted := 0
		for admitted < 1000 && rates.charge(a, now) == nil {
			admitted++
		}
		if admitted != c.admitted {
			t.Errorf("%T %+v: %d requests were admitted, want %d", c.setting, c.setting, admitted, c.admitted)
		}
	}
}

// A node of the release sends these numbers in the peer call "metadata.look".
func TestNumbersOfReadsArePinned(t *testing.T) {
	t.Parallel()
	for op, want := range map[Op]uint8{
		OpGetPolicy: 18, OpListResourceTags: 20, OpDescribeConsumer: 23, OpListConsumers: 24, OpGetCommitment: 26,
		OpDescribeLimits: 27, OpListKeys: 30, OpDescribeDelivery: 35, OpListDeliveries: 36, OpListStreamTags: 41,
	} {
		if uint8(op) != want || opRates[op].PerSecond == 0 {
			t.Errorf("operation %d has number %d and rate %+v", want, op, opRates[op])
		}
	}
}
