package dispatch

import (
	"slices"

	"github.com/runnel-io/runnel/internal/lib/planted"
	"github.com/runnel-io/runnel/service/queuesvc/internal/ledger"
)

// maxSearches limits the scans for parked records that one call can cause, because the whole queue
// waits for them.
const maxSearches = 32

// settle applies the calls that carry receipts.
func (d *dispatcher) settle() error {
	for searches := 0; len(d.settles) > 0; {
		if d.ledger.Full() || searches >= maxSearches {
			d.wake()
			return nil
		}
		c := d.settles[0]
		n, err := d.unparkReceipts(c)
		if err != nil {
			return err
		}
		searches += n
		d.apply(c)
		if planted.On(planted.QueueEarlyAck) && c.op == opAcknowledge {
			c.respond(nil)
			c = &call{done: make(chan struct{})}
		}
		d.settles, d.answered = d.settles[1:], append(d.answered, c)
	}
	d.settles = nil
	return nil
}

// unparkReceipts brings the records of a call into memory, or marks their entries as Busy.
func (d *dispatcher) unparkReceipts(c *call) (searches int, _ error) {
	var searched []string
	for i, receipt := range c.receipts {
		if c.outcomes[i] != ledger.Done {
			continue
		}
		for _, rows := range d.ledger.ParkedAt(receipt) {
			switch {
			case slices.Contains(searched, string(rows.Start)):
			case len(searched) == maxSearches || d.ledger.Full():
				c.outcomes[i] = ledger.Busy
			default:
				searched = append(searched, string(rows.Start))
				if _, err := d.unpark(rows); err != nil {
					return 0, err
				}
			}
		}
	}
	return len(searched), nil
}

func (d *dispatcher) apply(c *call) {
	var released ledger.Grant
	if c.op == opRelease {
		released = d.ledger.Grant(0)
	}
	for i, receipt := range c.receipts {
		if c.outcomes[i] != ledger.Done {
			continue
		}
		switch c.op {
		case opAcknowledge:
			c.outcomes[i] = d.ledger.Acknowledge(receipt)
		case opVisibility:
			c.outcomes[i] = d.ledger.SetVisibility(receipt, c.timeouts[i].Milliseconds())
		case opRestore:
			c.outcomes[i] = d.ledger.Restore(receipt)
		case opRelease:
			c.outcomes[i] = d.ledger.Release(released, receipt)
		}
	}
}

// takeBack releases the records of a receive whose caller left during the commit. It cannot wait for
// the next round, which might first end their timeouts and dead-letter them.
func (d *dispatcher) takeBack(receive *call) {
	released := d.ledger.Grant(0)
	for i := range receive.records {
		d.ledger.Release(released, receive.receipt(&receive.records[i]))
	}
	d.wake()
}
