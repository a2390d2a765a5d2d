package operator

import (
	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/learn"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/plan"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/state"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/value"
)

// model is an online model of package learn.
type model interface {
	Size() int64
	Snapshot(b []byte) []byte
	Restore(b []byte) error
}

// learner passes the numeric columns of each row to a model, and appends the model's results.
type learner[M model] struct {
	base
	model    M
	newModel func() M
	update   func(m M, point []float64, results []value.Value)
	features []plan.Feature
	point    []float64
}

func newForest(in port, n *plan.Forest) port {
	config := learn.ForestConfig{
		Trees: n.Trees, SampleSize: n.SampleSize, TimeDecay: n.TimeDecay, Shingle: n.ShingleSize,
		Explain: n.Explain, Directionality: n.Directionality,
		Columns: lists.Map(n.Features, func(f plan.Feature) string { return f.Name }),
	}
	l := &learner[*learn.Forest]{
		features: n.Features,
		newModel: func() *learn.Forest { return learn.NewForest(config) },
		update: func(f *learn.Forest, point []float64, results []value.Value) {
			score, explanation := f.Update(point)
			if results[0] = value.OfFloat(score); n.Explain {
				results[1] = value.OfText(explanation)
			}
		},
	}
	return l.start(in, n)
}

func newHotspots(in port, n *plan.Hotspots) port {
	config := learn.HotspotsConfig{Dimensions: len(n.Features), Window: n.WindowSize, Radius: n.Radius, MinPoints: n.MinPoints}
	countCut := func() { in.pump.graph.losses.Cut("column HOTSPOTS_RESULT") }
	l := &learner[*learn.Hotspots]{
		features: n.Features,
		newModel: func() *learn.Hotspots { return learn.NewHotspots(config) },
		update: func(h *learn.Hotspots, point []float64, results []value.Value) {
			h.OnCut = countCut // here, because a restored model is a new one
			results[0] = value.OfText(h.Update(point))
		},
	}
	return l.start(in, n)
}

func (l *learner[M]) start(in port, n plan.Node) port {
	l.point = make([]float64, len(l.features))
	out := l.attach(in, l.push, n.Types())
	in.pump.keep(l)
	return out
}

func (l *learner[M]) push(row *value.Row) {
	l.pump.graph.checkInterrupt()
	l.update(l.model, l.pointOf(row), l.extend(row))
	l.measure()
	l.emit(&l.out)
}

// pointOf returns the features of a row, or nil if one is NULL.
func (l *learner[M]) pointOf(row *value.Row) []float64 {
	for i, feature := range l.features {
		switch v := row.Values[feature.Column]; {
		case v.IsNull():
			return nil
		case l.inputTypes[feature.Column].Kind.IsFloat():
			l.point[i] = v.Float()
		default:
			l.point[i] = float64(v.Int())
		}
	}
	return l.point
}

func (l *learner[M]) measure() {
	l.meter.Reset()
	l.meter.Charge(int(l.model.Size()))
}

func (l *learner[M]) reset() {
	l.model = l.newModel()
	l.measure()
}

func (l *learner[M]) save(b []byte) []byte { return state.AppendSection(b, l.model.Snapshot) }

func (l *learner[M]) load(r *state.Reader) {
	r.Require(l.model.Restore(r.Bytes()) == nil)
	l.measure()
}
