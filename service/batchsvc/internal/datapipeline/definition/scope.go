package definition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/service/batchsvc/internal/datapipeline/expression"
	"github.com/runnel-io/runnel/service/internal/lake"
)

var errNoValue = errors.New("has no value")

// evaluation reads the fields of an activity and of the objects that it refers to, and keeps the first problem.
type evaluation struct {
	expression.Evaluator
	*Graph
	problem    error // a Problem
	incomplete bool  // the problem is a parameter without a value
}

// scope is one object in an evaluation.
type scope struct {
	*evaluation
	*object
	runtime Fields // such as @scheduledStartTime
	node    *scope // the object that has referred to this one
}

func (g *Graph) scope(id string, runtime Fields) *scope {
	return &scope{evaluation: &evaluation{Graph: g}, object: g.objects[id], runtime: runtime}
}

func (s *scope) at(id string) *scope { return &scope{s.evaluation, s.objects[id], s.runtime, s} }

// Evaluate expands texts as if they were fields of an object. All share one limit of work.
func (g *Graph) Evaluate(id string, runtime Fields) func(text string) ([]string, error) {
	s := g.scope(id, runtime)
	return func(text string) ([]string, error) {
		if s.object == nil {
			return nil, fmt.Errorf("%s is no longer in the definition", id)
		}
		return s.Expand(text, s.lookup)
	}
}

// lookup is an expression.Lookup.
func (s *scope) lookup(name string) ([]string, error) {
	key, rest, dotted := strings.Cut(name, ".")
	fields := s.fields[key]
	texts, hasValue := s.parameters[key]
	switch _, declared := s.declared[key]; {
	case dotted && key == "node" && s.node != nil:
		return s.node.lookup(rest)
	case name == "id", name == "parent.@id": // the parent of an instance is its component
		return []string{s.ID}, s.Charge(len(s.ID))
	case dotted && len(fields) == 1 && fields[0].Ref:
		return s.at(fields[0].Value).lookup(rest)
	case dotted:
		return nil, fmt.Errorf("%.100s is not a single reference of %s", key, s.ID)
	case key == "name":
		return []string{s.Name}, s.Charge(len(s.Name))
	case key == "@pipelineId":
		return []string{s.pipelineID}, nil
	case s.runtime.Get(key) != nil:
		return s.runtime.Get(key), s.Charge(len(s.runtime.Get(key)[0]))
	case s.secret[key] || key[0] == '*':
		return nil, fmt.Errorf("%.100s is secret, so its value is not kept; let the script read it from Parameter Store", key)
	case fields != nil:
		texts = fields.Get(key)
	case declared && !hasValue:
		return nil, fmt.Errorf("the parameter %s %w", key, errNoValue)
	case !hasValue:
		return nil, fmt.Errorf("%.100s is neither a parameter nor a field that %s has here", key, s.ID)
	}
	var all []string
	for _, text := range texts {
		values, err := s.Expand(text, s.lookup)
		if err != nil {
			return nil, err
		}
		all = append(all, values...)
	}
	return all, nil
}

// check records an error about a field.
func (s *scope) check(key string, err error) {
	if err != nil && s.problem == nil {
		s.problem, s.incomplete = Problem{s.ID, key + ": " + Message(err)}, errors.Is(err, errNoValue)
	}
}

func (s *scope) require(ok bool, format string, args ...any) {
	if !ok && s.problem == nil {
		s.problem = Problem{s.ID, fmt.Sprintf(format, args...)}
	}
}

func (s *scope) list(key string) []string {
	if s.fields[key] == nil || s.problem != nil {
		return nil
	}
	values, err := s.lookup(key)
	s.check(key, err)
	return values
}

func (s *scope) text(key string) string {
	values := s.list(key)
	s.require(len(values) <= 1, "%s can have only one value", key)
	return cmp.Or(values...)
}

// oneOf returns the one of several alternative fields that the object has.
func (s *scope) oneOf(keys ...string) (key, value string) {
	keys = slices.DeleteFunc(keys, func(k string) bool { return !hasField(s.typeName, k) })
	for _, k := range keys {
		if v := s.text(k); v != "" {
			s.require(key == "", "%s and %s cannot be combined", key, k)
			key, value = k, v
		}
	}
	s.require(key != "", "%s is required", strings.Join(keys, " or "))
	return key, value
}

func (s *scope) required(keys ...string) string {
	_, value := s.oneOf(keys...)
	return value
}

// choice returns a value in lower case. The first of allowed is the default.
func (s *scope) choice(key string, allowed ...string) string {
	value := cmp.Or(strings.ToLower(s.text(key)), allowed[0])
	s.require(slices.Contains(allowed, value), "%s %.60q is not supported; use one of %q", key, value, allowed)
	return value
}

func (s *scope) integer(key string, absent, least, most int) int {
	text := s.text(key)
	if text == "" {
		return absent
	}
	n, err := strconv.Atoi(text)
	s.require(err == nil && n >= least && n <= most, "%s must be an integer from %d to %d", key, least, most)
	return n
}

func (s *scope) duration(key, absent string) time.Duration {
	p, err := expression.ParsePeriod(cmp.Or(s.text(key), absent))
	s.check(key, err)
	return p.Duration()
}

func (s *scope) time(key string) (t time.Time) {
	if text := s.text(key); text != "" {
		var err error
		t, err = expression.ParseTime(text)
		s.check(key, err)
	}
	return t
}

func (s *scope) location(key string) (at lake.Location) {
	if scheme, path, _ := strings.Cut(s.text(key), "://"); scheme+path != "" {
		// Definitions often append /NAME to a parameter that ends in a slash, and keys cannot have empty parts.
		var err error
		at, err = lake.Parse(scheme + "://" + strings.ReplaceAll(path, "//", "/"))
		s.check(key, err)
	}
	return at
}

// follow returns the objects that a field refers to.
func (s *scope) follow(key string, least, most int) (all []*scope) {
	ids := s.refs(key)
	s.require(len(ids) >= least, "%s is required", key)
	s.require(len(ids) <= most, "%s has more references than the limit of %d", key, most)
	for _, id := range ids {
		if s.check(key, s.Charge(len(id))); s.problem == nil {
			all = append(all, s.at(id))
		}
	}
	return all
}
