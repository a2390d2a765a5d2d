package runner

import (
	"slices"
	"sync"
	"time"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

const (
	// rateSeconds is the period over which Rates are averaged.
	rateSeconds = 10
	// maxProblemBytes cuts error texts, which can quote a function's response.
	maxProblemBytes = 1024
)

// meter collects the Activity of a session. It is safe for concurrent use.
type meter struct {
	session *session
	began   time.Time

	mu       sync.Mutex
	activity Activity
	readAt   time.Time // when the step in progress got its records; zero between steps
	recent   [rateSeconds]secondTotals
	problems map[string]string // by subject
	warnedAt map[string]time.Time
}

type secondTotals struct {
	second int64 // since the meter began
	Rates
}

func newMeter(s *session) *meter {
	m := &meter{session: s, began: time.Now(), problems: map[string]string{}, warnedAt: map[string]time.Time{}}
	m.activity = Activity{
		Key: s.app.Key, Node: s.runner.broker.Cluster().NodeID(), SinceMs: s.runner.cfg.Source.Now().UnixMilli(),
		InputID: s.app.Input.ID, StateLimit: s.runner.cfg.StateLimit,
	}
	for _, o := range s.app.Outputs {
		m.activity.Outputs = append(m.activity.Outputs, OutputActivity{ID: o.ID})
	}
	return m
}

// update calls f with the activity and the totals of the current second.
func (m *meter) update(f func(a *Activity, now *Rates)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	second := int64(time.Since(m.began) / time.Second)
	totals := &m.recent[second%rateSeconds]
	if totals.second != second {
		*totals = secondTotals{second: second}
	}
	f(&m.activity, &totals.Rates)
}

func (m *meter) read(b *source.Batch) {
	m.update(func(a *Activity, now *Rates) {
		a.InputRecords += int64(b.Records)
		a.InputBytes += int64(b.Bytes)
		now.InputRecords += float64(b.Records)
		now.InputBytes += float64(b.Bytes)
		a.BehindMs, m.readAt = b.BehindMs, time.Now()
	})
}

// finished ends the step that read began.
func (m *meter) finished() { m.update(func(*Activity, *Rates) { m.readAt = time.Time{} }) }

func (m *meter) behind(ms int64) { m.update(func(a *Activity, _ *Rates) { a.BehindMs = ms }) }

func (m *meter) stepped(stateBytes, errorRows int64) {
	m.update(func(a *Activity, now *Rates) {
		a.StateBytes = stateBytes
		a.ErrorRows += errorRows
		now.ErrorRows += float64(errorRows)
	})
}

func (m *meter) wrote(output int, records []stream.Record) {
	m.update(func(a *Activity, now *Rates) {
		a.OutputRows += int64(len(records))
		now.OutputRows += float64(len(records))
		a.Outputs[output].Rows += int64(len(records))
		for _, r := range records {
			a.Outputs[output].Bytes += int64(len(r.Data))
		}
	})
}

func (m *meter) committed() { m.update(func(a *Activity, _ *Rates) { a.Checkpoints++ }) }

func (f *FunctionActivity) called(took time.Duration, err error) {
	f.Calls++
	f.Duration += took
	if err != nil {
		f.FailedCalls++
	}
}

func (m *meter) preprocessed(records []source.Record, took time.Duration, err error) {
	m.update(func(a *Activity, _ *Rates) {
		f := &a.Preprocessor
		if f.called(took, err); err != nil {
			return
		}
		for i := range records {
			switch records[i].Result {
			case source.Ok:
				f.OkRecords++
				f.OkBytes += int64(len(records[i].Data))
			case source.Dropped:
				f.DroppedRecords++
			case source.Failed:
				f.FailedRecords++
			}
		}
	})
}

func (m *meter) delivered(output, ok, failed int, took time.Duration, err error) {
	m.update(func(a *Activity, _ *Rates) {
		f := &a.Outputs[output].Function
		f.called(took, err)
		f.OkRecords += int64(ok)
		f.FailedRecords += int64(failed)
	})
}

// report sets the current problem of a subject, or clears it if err is nil.
func (m *meter) report(subject string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil {
		delete(m.problems, subject)
		return
	}
	text := err.Error()
	m.problems[subject] = string([]rune(text[:min(len(text), maxProblemBytes)])) // valid UTF-8
	if time.Since(m.warnedAt[subject]) > time.Minute {
		m.warnedAt[subject] = time.Now()
		m.session.log.Warn("a SQL application is waiting", "for", subject, "error", m.problems[subject])
	}
}

func (m *meter) snapshot() Activity {
	m.mu.Lock()
	defer m.mu.Unlock()
	a := m.activity
	a.Outputs = slices.Clone(a.Outputs)
	if !m.readAt.IsZero() { // the lag grows while back-pressure holds a step
		a.BehindMs += time.Since(m.readAt).Milliseconds()
	}
	elapsed := time.Since(m.began).Seconds()
	oldest := max(int64(elapsed)-rateSeconds+1, 0)
	period := max(elapsed-float64(oldest), 1)
	for _, totals := range m.recent {
		if totals.second >= oldest {
			a.Rates.InputRecords += totals.InputRecords / period
			a.Rates.InputBytes += totals.InputBytes / period
			a.Rates.OutputRows += totals.OutputRows / period
			a.Rates.ErrorRows += totals.ErrorRows / period
		}
	}
	for subject, text := range m.problems {
		a.Problems = append(a.Problems, subject+": "+text)
	}
	slices.Sort(a.Problems)
	return a
}
