package metadata

// Replaced is a definition that a delivery stream has had.
type Replaced struct {
	Definition []byte
	UntilMs    int64
}

const (
	// maxOlderBytes bounds the older definitions of a delivery stream together.
	maxOlderBytes = 4 * MaxDefinitionBytes
	// olderMarginHours is for nodes that hear of an update late, and records that expire late.
	olderMarginHours = 24
)

// Earlier are the definitions that are kept of the versions before, the newest first and
// without a gap.
func (d *Delivery) Earlier() (all [][]byte) {
	if len(d.Previous) > 0 {
		all = append(all, d.Previous)
	}
	for _, r := range d.Older {
		all = append(all, r.Definition)
	}
	return all
}

// older is Older of a delivery stream after its next update. A definition is needed until the
// records have expired that were there when it was replaced.
func (m *Machine) older(d *Delivery) (kept []Replaced) {
	if len(d.Previous) == 0 {
		return nil
	}
	hours := int64(olderMarginHours)
	if source, err := m.byName(d.Source); err == nil {
		hours += int64(source.storedHours())
	}
	bytes := 0
	for _, r := range append([]Replaced{{d.Previous, d.UpdatedMs}}, d.Older...) {
		if bytes += len(r.Definition); bytes > maxOlderBytes || r.UntilMs+hours*msPerHour < m.sys.timeMs {
			break
		}
		kept = append(kept, r)
	}
	return kept
}
