package definition

import (
	"math"
	"sort"
	"time"

	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/expression"
)

const (
	minPeriod    = 15 * time.Minute
	maxIntervals = 5 // that run at once
)

// Schedule divides time into intervals, which are numbered from 0. All activities of a pipeline run once for each.
type Schedule struct {
	OnDemand    bool // each activation is an interval
	atEnd       bool // an interval is due when it ends, instead of when it begins
	period      expression.Period
	start, end  time.Time
	occurrences int
}

// Interval is a scheduled start and end.
type Interval struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
}

// Next returns an interval and when it is due: the first that starts at or after from, or skip intervals later.
// due is zero if the schedule has ended by then.
func (c Schedule) Next(from time.Time, skip int) (next Interval, due time.Time) {
	n := skip + sort.Search(1<<29, func(n int) bool { return !c.period.Add(c.start, n).Before(from) })
	next = Interval{c.period.Add(c.start, n), c.period.Add(c.start, n+1)}
	switch {
	case n >= c.occurrences || !c.end.IsZero() && !next.Start.Before(c.end):
		return next, time.Time{}
	case c.atEnd:
		return next, next.End
	}
	return next, next.Start
}

// Schedule returns the schedule of a valid graph, and how many of its intervals may run at once.
func (g *Graph) Schedule(firstActivation time.Time) (c Schedule, maxActive int) {
	maxActive = maxIntervals
	for _, id := range g.Activities {
		var limit int
		c, limit = g.scope(id, nil).schedule(firstActivation)
		maxActive = min(maxActive, limit)
	}
	return c, maxActive
}

func (s *scope) schedule(firstActivation time.Time) (c Schedule, maxActive int) {
	style := s.choice("scheduleType", "timeseries", "cron", "ondemand")
	if style == "ondemand" {
		for _, o := range s.follow("schedule", 0, 1) {
			s.require(o.text("period") == "ONDEMAND_PERIOD", "an ondemand pipeline cannot have a schedule")
		}
		s.choice("maxActiveInstances", "1")
		return Schedule{OnDemand: true}, 1
	}
	for _, o := range s.follow("schedule", 1, 1) {
		period, err := expression.ParsePeriod(o.required("period"))
		o.check("period", err)
		o.require(period.Duration() >= minPeriod, "period must be at least 15 minutes")
		c = Schedule{atEnd: style == "timeseries", period: period, start: o.time("startDateTime"), end: o.time("endDateTime")}
		if key, _ := o.oneOf("startDateTime", "startAt"); key == "startAt" {
			o.choice(key, "first_activation_date_time")
			c.start = firstActivation
		}
		c.occurrences = o.integer("occurrences", math.MaxInt32, 1, 1_000_000)
		o.require(c.start.Year() >= 1970 && c.start.Year() <= 9000, "startDateTime must be in the years 1970 to 9000")
		o.require(c.end.IsZero() || c.end.After(c.start), "endDateTime must be after the start")
		o.require(c.end.IsZero() || o.text("occurrences") == "", "endDateTime and occurrences cannot be combined")
		maxActive = o.integer("maxActiveInstances", maxIntervals, 1, maxIntervals)
	}
	return c, s.integer("maxActiveInstances", maxActive, 1, maxIntervals)
}
