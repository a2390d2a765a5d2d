package template

import (
	"fmt"
	"slices"
	"strings"
)

// Problem is a fault at a place in a template.
type Problem struct {
	Path    []string // such as Resources, Orders, Properties, ShardCount
	Message string
	Cause   error // set if a lookup failed
}

func (p *Problem) Error() string {
	if len(p.Path) == 0 {
		return p.Message
	}
	return fmt.Sprintf("%.300s: %s", strings.Join(p.Path, "."), p.Message)
}

func (p *Problem) Unwrap() error { return p.Cause }

// At returns err as a Problem, with path before the path that it already has.
func At(err error, path ...string) *Problem {
	if p, ok := err.(*Problem); ok {
		return &Problem{slices.Concat(path, p.Path), p.Message, p.Cause}
	}
	return &Problem{slices.Clone(path), err.Error(), err}
}

func problemf(format string, args ...any) *Problem {
	return &Problem{Message: fmt.Sprintf(format, args...)}
}

// Problems collects the faults of a template, so that one message can report them all.
type Problems []*Problem

// Addf adds a problem.
func (ps *Problems) Addf(path []string, format string, args ...any) {
	*ps = append(*ps, At(problemf(format, args...), path...))
}
