package workflows

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
)

func job(i int) node { return node{kindJob, fmt.Sprint(i)} }

// world is a random graph, with the state in which each action ends.
type world struct {
	*testing.T
	*rand.Rand
	ordered graph // each trigger comes after all that start the jobs it watches
	results map[string][]runs.State
}

func (w *world) state() runs.State {
	if w.IntN(4) > 0 {
		return runs.Succeeded
	}
	return []runs.State{runs.Failed, runs.Failed, runs.TimedOut, runs.Stopped}[w.IntN(4)]
}

func newWorld(t *testing.T, random *rand.Rand) *world {
	w := &world{T: t, Rand: random}
	for i := range 2 + w.IntN(8) { // trigger i watches jobs below i, and starts jobs from i on
		next := &trigger{Name: fmt.Sprint("t", i), Type: conditional, State: activated, Logical: []string{"AND", "ANY"}[w.IntN(2)]}
		for j := range 1 + w.IntN(3) {
			next.Actions = append(next.Actions, action{node: job(i + w.IntN(1+2*j))})
		}
		for range min(i, 1+w.IntN(3)) {
			next.Conditions = append(next.Conditions, condition{job(w.IntN(i)), w.state()})
		}
		if w.IntN(10) == 0 {
			next.State = deactivated
		}
		w.ordered = append(w.ordered, next)
	}
	w.ordered[0].Type = scheduled
	w.drawResults()
	return w
}

func (w *world) drawResults() {
	w.results = map[string][]runs.State{}
	for _, t := range w.ordered {
		for range t.Actions {
			w.results[t.Name] = append(w.results[t.Name], w.state())
		}
	}
}

// reload passes a run through its stored form.
func (w *world) reload(r *run) *run {
	loaded, err := kvdoc.Decode[run](kv.Item{Value: kvdoc.Encode(r), Revision: 1})
	if err != nil {
		w.Fatal(err)
	}
	return loaded
}

func (w *world) begin() *run {
	r := w.reload(&run{ID: "first", Status: running, Triggers: w.ordered})
	r.fire(r.Triggers[0])
	w.Shuffle(len(r.Triggers), func(i, j int) { r.Triggers[i], r.Triggers[j] = r.Triggers[j], r.Triggers[i] })
	return r
}

// expect is the model: it runs one trigger after the other, and returns those that fire.
func (w *world) expect(r *run) map[string]bool {
	fired, fresh, total, count := map[string]bool{}, map[node]bool{}, map[node]int{}, map[condition]int{}
	for _, t := range w.ordered {
		met, anyFresh := 0, false
		for _, c := range t.Conditions {
			if count[c] > 0 && (c.State != runs.Succeeded || count[c] == total[c.node]) {
				met, anyFresh = met+1, anyFresh || fresh[c.node]
			}
		}
		steps := r.Triggers.find(t.Name).Steps
		if steps == nil && (t.State != activated || !anyFresh || t.Logical == "AND" && met < len(t.Conditions)) {
			continue
		}
		fired[t.Name] = true
		for i, n := range t.targets() {
			if total[n]++; steps != nil && steps[i].Inherited {
				count[condition{n, steps[i].State}]++
			} else {
				count[condition{n, w.results[t.Name][i]}]++
				fresh[n] = true
			}
		}
	}
	return fired
}

// play ends steps in a random order, and returns the triggers that have fired. executed collects the IDs of steps.
func (w *world) play(r *run, executed map[string]bool) map[string]bool {
	fired := map[string]bool{}
	for r.EndedMs == 0 {
		for _, t := range r.Triggers {
			for i, s := range t.Steps {
				if fired[t.Name] = true; s.State.Ended() || w.IntN(3) > 0 {
					continue
				}
				if executed[s.ID] {
					w.Fatalf("step %s ran twice in %s", s.ID, kvdoc.Encode(r))
				}
				executed[s.ID], t.Steps[i].State = true, w.results[t.Name][i]
			}
		}
		if r.advance(1); r.EndedMs == 0 && r.advance(1) {
			w.Fatalf("a trigger fired late in %s", kvdoc.Encode(r))
		}
	}
	failed := false
	for _, s := range r.Triggers.steps {
		if failed = failed || s.State.Failure(); !s.State.Ended() {
			w.Fatalf("the run ended before a step: %s", kvdoc.Encode(r))
		}
	}
	if failed != (r.Error != "") {
		w.Fatalf("the error does not match the steps: %s", kvdoc.Encode(r))
	}
	return fired
}

// resume restarts random nodes, and checks which steps are kept.
func (w *world) resume(previous *run) *run {
	var ids []string
	selected := map[node]bool{}
	for n := range previous.Triggers.steps {
		if len(ids) == 0 || w.IntN(5) == 0 {
			ids, selected[n] = append(ids, n.id()), true
		}
	}
	r := w.reload(&run{ID: previous.ID + " again", Status: running, Triggers: previous.Triggers})
	if restarted, err := r.restart(ids); err != nil || len(restarted) == 0 {
		w.Fatalf("restarted %v: %v", restarted, err)
	}
	affected := maps.Clone(selected)
	for _, t := range w.ordered {
		follows := slices.ContainsFunc(t.Conditions, func(c condition) bool { return affected[c.node] })
		before, after := previous.Triggers.find(t.Name).Steps, r.Triggers.find(t.Name).Steps
		for i, n := range t.targets() {
			affected[n] = affected[n] || follows
			if (after == nil) != (follows || before == nil) || after != nil && (after[i].Inherited == selected[n] || (after[i].ID == before[i].ID) == selected[n]) {
				w.Fatalf("after restarting %v, trigger %s is wrong in %s", selected, t.Name, kvdoc.Encode(r))
			}
		}
	}
	return r
}

func TestRunsMatchSequentialModel(t *testing.T) {
	random, firings := rand.New(rand.NewPCG(testenv.Seed(t), 0)), 0
	const worlds = 400
	for range worlds {
		w, executed := newWorld(t, random), map[string]bool{}
		r := w.begin()
		for range 3 {
			want := w.expect(r)
			if got := w.play(r, executed); !maps.Equal(got, want) || r.Status != completed {
				t.Fatalf("fired %v, want %v, in %s", got, want, kvdoc.Encode(r))
			}
			firings += len(want) - 1
			r = w.resume(r)
			w.drawResults()
		}
		r = w.begin()
		r.Status = stopping
		if got := w.play(r, map[string]bool{}); len(got) != 1 || r.Status != stopped {
			t.Fatalf("a stopped run fired %v and is %s", got, r.Status)
		}
	}
	if firings < worlds {
		t.Errorf("only %d conditional triggers fired", firings)
	}
}

func TestAnyDoesNotWaitForOtherConditions(t *testing.T) {
	r := &run{Status: running, Triggers: graph{
		{Actions: []action{{node: job(0)}, {node: job(1)}}, Steps: []step{{State: runs.Running}, {State: runs.Failed}}},
		{State: activated, Logical: "ANY", Conditions: []condition{{job(0), runs.Failed}, {job(1), runs.Failed}}, Actions: []action{{node: job(2)}}},
	}}
	if !r.advance(1) {
		t.Error("the trigger did not fire")
	}
}

func TestOnlyCyclesAreRejected(t *testing.T) {
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	const jobs = 7
	for range 100 {
		var g graph
		var reaches [jobs][jobs]bool
		for i := range jobs {
			reaches[i][i] = true
		}
		for i := range 15 {
			from, to := random.IntN(jobs), random.IntN(jobs)
			next := &trigger{Name: fmt.Sprint(i), Conditions: []condition{{node: job(from)}}, Actions: []action{{node: job(to)}}}
			err := append(g, next).check(next)
			if (err != nil) != reaches[to][from] || err != nil && !strings.Contains(err.Error(), fmt.Sprintf("cycle: trigger %d -> job %d -> ", i, to)) {
				t.Fatalf("got %v for %d -> %d in %s", err, from, to, kvdoc.Encode(g))
			}
			if err != nil {
				continue
			}
			g = append(g, next)
			for a := range jobs {
				for b := range jobs {
					reaches[a][b] = reaches[a][b] || reaches[a][from] && reaches[to][b]
				}
			}
		}
	}
}

func TestHistoryIsBounded(t *testing.T) {
	for size, want := range map[int]int{1: keptRuns, 400 << 10: 10} {
		w, txn := &workflow{Name: "w", Active: []string{"long"}}, new(kv.Txn)
		for i := range want + 2 {
			w.archive(txn, &run{ID: fmt.Sprint(i), Error: strings.Repeat("x", size)})
		}
		if len(w.Ended) != want || w.Ended[0].ID != "2" || len(txn.Delete) != 2 || len(w.Active) != 1 {
			t.Errorf("kept %d runs of %d bytes and deleted %d, want %d and 2", len(w.Ended), size, len(txn.Delete), want)
		}
	}
}

func TestLargestRunFitsOneRow(t *testing.T) {
	worst := (&run{}).newStep(&trigger{}, 0)
	worst.State, worst.Error, worst.StartedMs, worst.EndedMs, worst.Inherited = runs.Succeeded, strings.Repeat("\x00", maxErrorLength), 1<<42, 1<<42, true
	const rest = 32 << 10 // names, states and the run's error
	if size := maxDefinitionBytes + maxPropertyBytes + maxActions*len(kvdoc.Encode(worst)) + rest; size > kv.MaxValueBytes {
		t.Errorf("a run can have %d bytes", size)
	}
}
