package definition

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/internal/lake/warehouses"
)

const (
	// MaxObjects is the limit of a definition's objects, and of its parameters.
	MaxObjects         = 100
	maxFields          = 100 // of an object
	maxIDBytes         = 256
	maxDefinitionBytes = 256 << 10
	maxProblems        = 100
	defaultID          = "Default"
)

// Problem is an error or a warning about one object.
type Problem struct{ ID, Text string }

func (p Problem) Error() string { return p.ID + ": " + p.Text }

// Graph is a definition with inheritance and references resolved. Use its methods only while it has no Errors.
type Graph struct {
	Errors, Warnings []Problem
	Activities       []string            // each follows those that it depends on
	DependsOn        map[string][]string // activities, by activity

	pipelineID string
	servers    warehouses.List
	objects    map[string]*object
	parameters map[string][]string // lacks a required parameter that has no value
	declared   map[string]Fields   // the attributes of parameters
	secret     map[string]bool
}

type object struct {
	Object
	typeName string
	fields   map[string]Fields // including inherited ones
}

func (o *object) class() string { return types[o.typeName].class }

// refs returns the IDs in reference fields.
func (o *object) refs(keys ...string) (ids []string) {
	for _, key := range keys {
		ids = append(ids, o.fields[key].Get(key)...)
	}
	return ids
}

// Resolve checks the structure of a definition, and removes the secrets from d. servers are those of the pipeline's account.
func Resolve(d *Definition, pipelineID string, servers warehouses.List) *Graph {
	g := &Graph{pipelineID: pipelineID, servers: servers, objects: map[string]*object{}, DependsOn: map[string][]string{}}
	g.secret = d.redact()
	if encoded, _ := json.Marshal(d); len(encoded) > maxDefinitionBytes || max(len(d.Objects), len(d.Parameters)) > MaxObjects {
		g.errorf(defaultID, "a definition can have at most %d objects, %[1]d parameters and %d KiB", MaxObjects, maxDefinitionBytes>>10)
		return g
	}
	for _, o := range d.Objects {
		if g.objects[o.ID] != nil || len(o.ID) > maxIDBytes || strings.HasPrefix(o.ID, "@") || len(o.Fields) > maxFields {
			g.errorf(o.ID, "an object needs a unique id of at most %d bytes that does not begin with @, and can have at most %d fields", maxIDBytes, maxFields)
		}
		g.objects[o.ID] = &object{Object: o}
	}
	for _, step := range []func(*object){g.inherit, g.checkFields, func(o *object) { g.order(o, nil) }} {
		if len(g.Errors) > 0 {
			return g
		}
		for _, o := range d.Objects {
			step(g.objects[o.ID])
		}
	}
	g.resolveParameters(d)
	return g
}

func report(list *[]Problem, p Problem) {
	if len(*list) < maxProblems && !slices.Contains(*list, p) {
		*list = append(*list, p)
	}
}

func (g *Graph) errorf(id, format string, args ...any) {
	report(&g.Errors, Problem{id, fmt.Sprintf(format, args...)})
}

// inherit gives an object the fields of its parents and then of Default, unless it has them or its type lacks them.
func (g *Graph) inherit(o *object) {
	const maxParents = 10
	chain := []*object{o}
	for ids := o.Fields.Get("parent"); len(ids) > 0; ids = g.objects[ids[0]].Fields.Get("parent") {
		if len(ids) > 1 || g.objects[ids[0]] == nil || len(chain) > maxParents {
			g.errorf(o.ID, "parent must refer to one object that exists, without a cycle and with at most %d levels", maxParents)
			return
		}
		chain = append(chain, g.objects[ids[0]])
	}
	if fallback := g.objects[defaultID]; fallback != nil {
		chain = append(chain, fallback)
	}
	o.fields = map[string]Fields{}
	for _, source := range slices.Backward(chain) {
		maps.Copy(o.fields, source.Fields.byKey())
	}
	if o.typeName = strings.Join(o.fields["type"].Get("type"), ", "); o.typeName == defaultID {
		o.typeName = ""
	}
	maps.DeleteFunc(o.fields, func(key string, _ Fields) bool { return o.typeName != "" && !hasField(o.typeName, key) })
}

func (g *Graph) checkFields(o *object) {
	if o.typeName != "" && o.class() == "" {
		g.errorf(o.ID, "the type %.100s is not supported; docs/services/jobs/data-pipeline.md lists those that are", o.typeName)
		return
	}
	if o.typeName == "" && o.ID != defaultID && len(g.referrers("parent", o.ID)) == 0 {
		g.errorf(o.ID, "type is required, except in Default and in parents")
	}
	for _, f := range o.Fields {
		switch target, classes := g.objects[f.Value], referenceFields[f.Key]; {
		case !hasField(o.typeName, f.Key):
			g.errorf(o.ID, "the field %s is not supported here; the names of your own fields must begin with my", f.Key)
		case f.Ref && target == nil:
			g.errorf(o.ID, "%s refers to %s, which does not exist", f.Key, f.Value)
		case classes != nil && (!f.Ref || !slices.Contains(classes, target.class())):
			g.errorf(o.ID, "%s must refer to %s of a supported type", f.Key, strings.Join(classes, " or "))
		case classes == nil && f.Ref && f.Key != "parent" && !isUserField(f.Key):
			g.errorf(o.ID, "%s must be a string, not a reference", f.Key)
		case f.Key == "workerGroup":
			report(&g.Warnings, Problem{o.ID, "activities run on the nodes, not on the workers of workerGroup"})
		}
	}
}

// referrers returns the sorted IDs of the objects that refer to id in a field.
func (g *Graph) referrers(key, id string) (ids []string) {
	for _, o := range g.objects {
		if slices.ContainsFunc(o.fields[key], func(f Field) bool { return f.Value == id }) {
			ids = append(ids, o.ID)
		}
	}
	slices.Sort(ids)
	return ids
}

// prerequisites returns the activities that an activity waits for, and the data nodes whose preconditions apply to it.
func (g *Graph) prerequisites(activity *object) (activities, data []string) {
	data = activity.refs("output")
	pending, seen := activity.refs("dependsOn", "input"), map[string]bool{}
	for _, id := range data {
		pending = append(pending, g.objects[id].refs("dependsOn")...)
	}
	for ; len(pending) > 0; pending = pending[1:] {
		switch o := g.objects[pending[0]]; {
		case seen[o.ID]:
		case o.class() == classActivity:
			activities = append(activities, o.ID)
		case o.class() == classData:
			data, pending = append(data, o.ID), append(append(pending, o.refs("dependsOn")...), g.referrers("output", o.ID)...)
		}
		seen[pending[0]] = true
	}
	return activities, data
}

// waitsFor reports whether an activity depends on another, directly or not.
func (g *Graph) waitsFor(id, other string) bool {
	needed := map[string]bool{id: true}
	for _, activity := range slices.Backward(g.Activities) {
		if needed[activity] {
			for _, earlier := range g.DependsOn[activity] {
				needed[earlier] = true
			}
		}
	}
	return needed[other]
}

// order appends an activity to Activities after its dependencies. path has the activities that wait for it.
func (g *Graph) order(o *object, path []string) {
	if i := slices.Index(path, o.ID); i >= 0 {
		g.errorf(o.ID, "the dependencies form a cycle: %.2000s -> %s", strings.Join(path[i:], " -> "), o.ID)
	}
	if _, visited := g.DependsOn[o.ID]; visited || o.class() != classActivity {
		return
	}
	g.DependsOn[o.ID], _ = g.prerequisites(o)
	for _, id := range g.DependsOn[o.ID] {
		g.order(g.objects[id], append(path, o.ID))
	}
	g.Activities = append(g.Activities, o.ID)
}
