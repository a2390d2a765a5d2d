package figures

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Merge makes one report of those of several processes that loaded together. Histograms are added, so
// percentiles are those of all calls. What was set differently is told with every value.
func Merge(reports ...*Report) (*Report, error) {
	if len(reports) == 0 {
		return nil, errors.New("no reports to merge")
	}
	all := &Report{Format: Format, Load: reports[0].Load, Began: reports[0].Began}
	ended := reports[0].ended()
	for _, r := range reports {
		if r.Load != all.Load {
			return nil, fmt.Errorf("cannot merge a %q report with a %q report; all reports must come from the same bench command", all.Load, r.Load)
		}
		if r.Began.Before(all.Began) {
			all.Began = r.Began
		}
		if e := r.ended(); e.After(ended) {
			ended = e
		}
		all.Processes += r.Processes
		all.Interrupted = all.Interrupted || r.Interrupted
		all.set(r.Setup)
		all.Put, all.Read = joined(all.Put, r.Put), joined(all.Read, r.Read)
		if r.Checked != nil {
			if all.Checked == nil {
				all.Checked = &Checked{}
			}
			all.Checked.Add(r.Checked)
		}
	}
	all.Seconds = ended.Sub(all.Began).Seconds()
	return all, nil
}

func (r *Report) ended() time.Time {
	return r.Began.Add(time.Duration(r.Seconds * float64(time.Second)))
}

// set adds settings to those that are there.
func (r *Report) set(setup []Setting) {
	for _, s := range setup {
		i := slices.IndexFunc(r.Setup, func(have Setting) bool { return have.Name == s.Name })
		switch {
		case i < 0:
			r.Setup = append(r.Setup, s)
		case r.Setup[i].Value != s.Value:
			r.Setup[i].Value += " | " + s.Value
		}
	}
}

func joined(a, b *Flow) *Flow {
	switch {
	case b == nil:
		return a
	case a == nil:
		return b.clone()
	}
	a.merge(b)
	return a
}
