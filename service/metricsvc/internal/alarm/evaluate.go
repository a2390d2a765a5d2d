package alarm

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
)

const (
	// roundDelay is how long after the end of a minute its samples may arrive and still count at once.
	roundDelay        = 10 * time.Second
	evaluationTimeout = 10 * time.Second
)

func (m *Manager) untilNextRound() time.Duration {
	now := m.env.Now().Add(-roundDelay)
	return now.Truncate(time.Minute).Add(time.Minute).Sub(now)
}

// evaluateAll evaluates one alarm at a time, so that a round never takes more than one core from streams.
func (m *Manager) evaluateAll(ctx context.Context) (first error) {
	read := m.source.NewReader()
	for _, a := range m.Stored.Cached().All {
		if ctx.Err() != nil || !m.owner.Owns(partition) {
			break
		}
		if err := m.evaluate(ctx, read, a); err != nil && first == nil {
			first = fmt.Errorf("%s: %w", a.ARN(), err)
		}
	}
	return first
}

func (m *Manager) evaluate(ctx context.Context, read ReadFunc, seen *Alarm) error {
	ctx, cancel := context.WithTimeout(ctx, evaluationTimeout)
	defer cancel()
	minute := m.env.Now().UnixMilli() / series.MinuteMs
	points, gaps, err := seen.readPoints(ctx, read, minute, seen.Periods+extraPeriods)
	if len(gaps) > 0 { // the extra periods are optional, and can even precede the retention
		points, gaps, err = seen.readPoints(ctx, read, minute, seen.Periods)
	}
	if err != nil {
		return err
	}
	value, reason := seen.decide(seen.State.Value, points)
	partial := len(gaps) > 0
	switch {
	case !m.source.Recorded(seen.Metric()): // notBreaching would claim that all is well
		value, reason = Insufficient, "The alarm cannot be evaluated."
	case partial && !seen.firesRegardless(points):
		value, reason = seen.State.Value, "The state is kept until the data are complete."
	}
	if partial {
		reason += fmt.Sprintf(" Samples may be missing: %.600s.", strings.Join(gaps, "; "))
	}
	if value == seen.State.Value && partial == seen.Partial {
		return nil
	}
	_, err = m.Stored.Change(ctx, seen.Realm, seen.Name, func(a *Alarm, txn *kv.Txn) (*Alarm, error) {
		if a == nil || a.ID != seen.ID || a.ConfiguredMs != seen.ConfiguredMs || a.State != seen.State {
			return nil, resource.ErrUnchanged // a user or another owner came first
		}
		a.Partial = partial
		m.enter(a, txn, State{Value: value, Reason: reason})
		return a, nil
	})
	return err
}

// readPoints returns the points of the last periods before a minute, newest first, and why samples may be missing.
func (a *Alarm) readPoints(ctx context.Context, read ReadFunc, minute, periods int64) (points []point, gaps []string, _ error) {
	period := a.PeriodSeconds / 60
	result, err := read(ctx, series.Window{ID: a.Metric().ID(), Unit: a.Unit, From: minute - periods*period, To: minute, Period: period})
	for _, p := range slices.Backward(series.MergeUnits(result.Points)) {
		points = append(points, point{(minute - p.Minute) / period, p.Statistic(a.Statistic)})
	}
	return points, result.Gaps, err
}

// firesRegardless reports whether the points of the last Periods make the alarm fire whatever samples they
// lack. Without this, the failure of one node would silence every alarm.
func (c *Config) firesRegardless(points []point) bool {
	certain := c.Statistic == "Minimum"
	if strings.HasPrefix(c.Comparison, "Greater") {
		neverNegative := strings.HasPrefix(c.Namespace, "AWS/")
		certain = c.Statistic == "Maximum" || c.Statistic == "SampleCount" || c.Statistic == "Sum" && neverNegative
	}
	return certain && c.countBreaching(points) >= c.needed()
}
