package datapipeline

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/activity"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/definition"
	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/expression"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
)

const (
	maxNamedObjects = 100 // in a request; the AWS CLI describes this many at once
	maxSelectors    = 20  // and the values of each
	maxReplyBytes   = 4 << 20
)

// object is a component, an instance or an attempt.
type object struct {
	id, name  string
	component definition.Object
	runtime   definition.Fields
}

func (o object) get(key string) []string {
	if key == "name" {
		return []string{o.name}
	}
	return append(o.runtime.Get(key), o.component.Fields.Get(key)...)
}

// objects returns all objects of a pipeline by ID, and its active definition or, before an activation, its latest.
func (s *Service) objects(ctx context.Context, p *pipeline) (map[string]object, *version, error) {
	row := rowActive
	if p.Cluster == "" {
		row = rowLatest
	}
	v, versionErr := s.version(ctx, nil, p, row)
	g, progressErr := s.progress(ctx, nil, p)
	history, err := s.scheduler.List(ctx, p.group())
	all, attempts := map[string]object{}, map[string][]runs.Attempt{}
	for _, r := range history {
		attempts[r.ID] = r.Attempts
	}
	for _, c := range v.Objects {
		all[c.ID] = object{c.ID, c.Name, c, definition.Fields{{Key: "@sphere", Value: "COMPONENT"}}}
	}
	for e, in := range g.instances {
		add := func(id, sphere string, state *instance, more ...definition.Field) {
			fields := append(e.allFields(state), more...)
			fields[0].Value = id // @id
			fields.Add("@sphere", sphere)
			all[id] = object{id, id, all[in.Activity].component, fields}
		}
		own := attempts[p.runID(e, in)]
		if in.unfinished() && own != nil {
			in.Attempts += len(own)
			if state := own[len(own)-1].State; !state.Ended() { // the driver decides how an instance ends
				in.Status = statusOfRun[state]
			}
			in.setReason(own[max(len(own)-2, 0)].Error)
		}
		add(e.id(in), "INSTANCE", in)
		for i, a := range own {
			n := in.Attempts - len(own) + i + 1
			state := &instance{Activity: in.Activity, Status: statusOfRun[a.State], Reason: a.Error, Started: timeOf(a.StartedMs), Ended: timeOf(a.EndedMs), Attempts: n}
			add(activity.AttemptID(e.id(in), n), "ATTEMPT", state, definition.Field{Key: "@instanceParent", Value: e.id(in), Ref: true})
		}
	}
	return all, v, cmp.Or(versionErr, progressErr, err)
}

func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

func (s *Service) queryObjects(ctx context.Context, r *awsapi.Request, p *pipeline) (shape.Reply, error) {
	sphere, limit := r.Text("sphere"), int(r.Int("limit", maxNamedObjects))
	if sphere != "COMPONENT" && sphere != "INSTANCE" && sphere != "ATTEMPT" || limit < 1 {
		return nil, invalid("sphere must be COMPONENT, INSTANCE or ATTEMPT, and limit must be positive.")
	}
	all, _, err := s.objects(ctx, p)
	var ids []string
	for id, o := range all {
		if id > r.Text("marker") && o.get("@sphere")[0] == sphere {
			ids = append(ids, id)
		}
	}
	for i, selector := range r.Inner("query").List("selectors") {
		key, operator := selector.Text("fieldName"), selector.Inner("operator")
		matches := comparison(key, operator.Text("type"), shapes.Texts(operator.Get("values")))
		if matches == nil || i == maxSelectors {
			return nil, invalid("A query can have %d selectors. EQ and REF_EQ take 1 to %[1]d values. On a field with a time, LE and GE take one time and BETWEEN two, as YYYY-MM-DDTHH:MM:SS.", maxSelectors)
		}
		ids = slices.DeleteFunc(ids, func(id string) bool { return !slices.ContainsFunc(all[id].get(key), matches) })
	}
	slices.Sort(ids)
	marker := ""
	if len(ids) > limit {
		ids, marker = ids[:limit], ids[limit-1]
	}
	return func(o shape.Out) {
		o.Texts("ids", ids...)
		writeMarker(o, marker)
	}, err
}

// comparison returns the test of a selector, or nil if it is invalid.
func comparison(key, operator string, values []string) func(string) bool {
	isTime := strings.HasSuffix(key, "Time")
	for i, text := range values {
		switch t, err := expression.ParseTime(text); {
		case isTime && err != nil:
			return nil
		case isTime:
			values[i] = timeText(t)
		case key == "@status" && text == "CANCELLED": // the AWS CLI's spelling
			values[i] = statusCanceled
		}
	}
	switch n := len(values); {
	case (operator == "EQ" || operator == "REF_EQ") && n > 0 && n <= maxSelectors:
		return func(v string) bool { return slices.Contains(values, v) }
	case isTime && (operator == "BETWEEN" && n == 2 || (operator == "LE" || operator == "GE") && n == 1):
		return func(v string) bool {
			return v != "" && (operator == "LE" || v >= values[0]) && (operator == "GE" || v <= values[n-1])
		}
	}
	return nil
}

func (s *Service) describeObjects(ctx context.Context, r *awsapi.Request, p *pipeline) (shape.Reply, error) {
	if r.Len("objectIds") > maxNamedObjects {
		return nil, invalid("objectIds can have at most %d entries.", maxNamedObjects)
	}
	all, v, err := s.objects(ctx, p)
	if err != nil {
		return nil, err
	}
	var found []definition.Object
	graph, bytes := s.resolve(p, v), 0
	for _, id := range shapes.Texts(r.Get("objectIds")) {
		o, ok := all[id]
		if !ok {
			return nil, invalid("The pipeline has no object %s.", id)
		}
		fields := o.describe(graph, r.Bool("evaluateExpressions"))
		if bytes += len(kvdoc.Encode(fields)); bytes > maxReplyBytes {
			return nil, invalid("The objects have more than %d MiB. Describe fewer at a time.", maxReplyBytes>>20)
		}
		found = append(found, definition.Object{ID: o.id, Name: o.name, Fields: fields})
	}
	return func(o shape.Out) {
		writeObjects(o, found)
		writeMarker(o, "")
	}, nil
}

// describe leaves a field as it is if it cannot be evaluated, for example because it needs the time of an instance.
func (o object) describe(graph *definition.Graph, evaluate bool) definition.Fields {
	fields := slices.DeleteFunc(slices.Clone(o.runtime), func(f definition.Field) bool { return f.Value == "" })
	expand := graph.Evaluate(o.component.ID, o.runtime)
	for _, f := range o.component.Fields {
		values := []string{f.Value}
		if evaluate && !f.Ref {
			if expanded, err := expand(f.Value); err == nil {
				values = expanded
			}
		}
		for _, f.Value = range values {
			fields = append(fields, f)
		}
	}
	return fields
}

func (s *Service) evaluateExpression(ctx context.Context, r *awsapi.Request, p *pipeline) (shape.Reply, error) {
	all, v, err := s.objects(ctx, p)
	o, ok := all[r.Text("objectId")]
	if err != nil || !ok {
		return nil, cmp.Or(err, invalid("The pipeline has no object %s.", r.Text("objectId")))
	}
	values, err := s.resolve(p, v).Evaluate(o.component.ID, o.runtime)(r.Text("expression"))
	if err != nil {
		return nil, invalid("Cannot evaluate the expression: %v.", err)
	}
	return func(o shape.Out) { o.Text("evaluatedExpression", strings.Join(values, ",")) }, nil
}
