package tabletest

import (
	"encoding/json"
	"fmt"

	"github.com/anishathalye/porcupine"
)

// A register is an item whose attribute v gets a new, unique value with each write, and whose n counts
// the writes.
type register struct{ v, n int }

type call struct {
	id          string
	conditional bool
	expect, set int // set is 0 for a read
}

type result struct {
	register          // after the call
	rejected, unknown bool
}

var model = porcupine.Model{
	Init: func() any { return register{} },
	Step: func(state, input, output any) (bool, any) {
		r, c, out := state.(register), input.(call), output.(result)
		rejected := c.conditional && r.v != c.expect
		if c.set != 0 && !rejected {
			r = register{c.set, r.n + 1}
		}
		return out.rejected == rejected && (out.unknown || out.register == r), r
	},
}

// Check returns an error unless the calls are linearizable, and the change stream holds each applied
// write once, in order. changes are the stream's records, parent shards first. Call it after Finish.
func (r *Registers) Check(changes []string) error {
	applied, last := map[int]bool{}, map[string]register{}
	for _, text := range changes {
		var change struct {
			DynamoDB struct{ OldImage, NewImage item }
		}
		if err := json.Unmarshal([]byte(text), &change); err != nil {
			return fmt.Errorf("change record %s: %w", text, err)
		}
		id, after := change.DynamoDB.NewImage.ID.S, change.DynamoDB.NewImage.register()
		if change.DynamoDB.OldImage.register() != last[id] || after.n != last[id].n+1 {
			return fmt.Errorf("the change records leave item %s at %+v, and then comes %s", id, last[id], text)
		}
		applied[after.v], last[id] = true, after
	}
	for id, all := range r.history {
		if last[id] != r.final[id] {
			return fmt.Errorf("the change records leave item %s at %+v, the table at %+v", id, last[id], r.final[id])
		}
		// The stream decides which writes of unknown outcome were applied. That keeps the search small,
		// and a wrong stream fails the check too.
		var effective []porcupine.Operation
		for _, op := range all {
			if !op.Output.(result).unknown || applied[op.Input.(call).set] {
				effective = append(effective, op)
			}
		}
		if !porcupine.CheckOperations(model, effective) {
			return fmt.Errorf("the history of item %s is not linearizable: %+v", id, effective)
		}
	}
	return nil
}
