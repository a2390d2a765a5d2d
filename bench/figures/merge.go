package figures

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Merge makes one report of those of several processes that loaded together. Histograms are added, so
// percentiles are those of all calls. What was set differently is told with every value. Time in which
// several processes counted is taken once. Verdicts are not carried over, because the figures change.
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
		if r.Search != nil {
			return nil, errors.New("cannot merge the report of a search; run each process at a fixed --rate")
		}
		if r.Began.Before(all.Began) {
			all.Began = r.Began
		}
		if e := r.ended(); e.After(ended) {
			ended = e
		}
		all.Processes += r.Processes
		all.Interrupted = all.Interrupted || r.Interrupted
		all.Put, all.Read = joined(all.Put, r.timed(r.Put)), joined(all.Read, r.timed(r.Read))
		all.addTotals(r.Totals)
		if r.Checked != nil {
			if all.Checked == nil {
				all.Checked = &Checked{}
			}
			all.Checked.Add(r.Checked)
		}
	}
	all.Setup = mergedSetup(reports)
	all.Seconds = ended.Sub(all.Began).Seconds()
	return all, nil
}

func (r *Report) ended() time.Time {
	return r.Began.Add(time.Duration(r.Seconds * float64(time.Second)))
}

func (r *Report) addTotals(totals []Total) {
	for _, t := range totals {
		if i := slices.IndexFunc(r.Totals, func(have Total) bool { return have.Name == t.Name }); i >= 0 {
			r.Totals[i].Value += t.Value
		} else {
			r.Totals = append(r.Totals, t)
		}
	}
}

// mergedSetup returns each setting of any report, with its distinct values.
func mergedSetup(reports []*Report) (all []Setting) {
	for _, r := range reports {
		for _, s := range r.Setup {
			if indexOf(all, s.Name) < 0 {
				all = append(all, Setting{Name: s.Name})
			}
		}
	}
	for i := range all {
		var values []string
		for _, r := range reports {
			value := unset
			if at := indexOf(r.Setup, all[i].Name); at >= 0 {
				value = r.Setup[at].Value
			}
			if !slices.Contains(values, value) {
				values = append(values, value)
			}
		}
		all[i].Value = strings.Join(values, " | ")
	}
	return all
}

func indexOf(setup []Setting, name string) int {
	return slices.IndexFunc(setup, func(s Setting) bool { return s.Name == name })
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
