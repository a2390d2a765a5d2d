package reference

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/api/awsapi/shape"
)

const (
	commonUses  = 3  // from which a member or a long pattern is printed once
	longPattern = 40 // bytes
)

// printer compares members and structures by content, because services build equal ones in many places.
type printer struct {
	out        strings.Builder
	uses       map[string]int          // of members, structures and patterns, by content
	common     map[string]shape.Member // by name: the most used member of that name, if it is used often
	headings   map[string]string       // of the structures that are used more than once, by content
	structures map[string]*shape.Shape // the same by heading; nil for the heading of an operation
	patterns   []string                // those that were printed as numbers
	enclosing  []*shape.Shape          // of what is being counted or printed
}

func newPrinter(operations []Operation) *printer {
	p := &printer{uses: map[string]int{}, common: map[string]shape.Member{}, headings: map[string]string{}, structures: map[string]*shape.Shape{}}
	for _, op := range operations {
		p.structures[op.Name] = nil
	}
	for _, op := range operations {
		if op.Input != nil {
			p.count(op.Input)
		}
	}
	return p
}

func (p *printer) printf(format string, args ...any) { fmt.Fprintf(&p.out, format, args...) }

// content returns a text that is the same for shapes that print the same. outer are the shapes that enclose s.
func content(s *shape.Shape, outer ...*shape.Shape) string {
	if s == nil || slices.Contains(outer, s) {
		return strconv.Itoa(slices.Index(outer, s))
	}
	outer = append(outer, s)
	text := fmt.Sprint(s.Kind, s.Bounds, s.Enum, content(s.Key, outer...), content(s.Element, outer...))
	if s.Pattern != nil {
		text += s.Pattern.Text
	}
	for _, m := range s.Members {
		text += fmt.Sprint(m.Required) + memberContent(m, outer...)
	}
	return "(" + text + ")"
}

// memberContent leaves out whether m is required, which each of its uses shows.
func memberContent(m shape.Member, outer ...*shape.Shape) string {
	return fmt.Sprint(m.Name, m.Missing, m.Doc, content(m.Shape, outer...))
}

// innermost returns what the lists and maps of s hold in the end, or s itself.
func innermost(s *shape.Shape) *shape.Shape {
	for seen := []*shape.Shape{s}; s.Element != nil && !slices.Contains(seen, s.Element); seen = append(seen, s) {
		s = s.Element
	}
	return s
}

// enter adds s to the enclosing shapes until leave is called. That is how a recursive shape ends.
func (p *printer) enter(s *shape.Shape) (leave func()) {
	p.enclosing = append(p.enclosing, s)
	return func() { p.enclosing = p.enclosing[:len(p.enclosing)-1] }
}

// count records the uses of the members of s, and of all that they contain. It enters each structure once.
func (p *printer) count(s *shape.Shape) {
	defer p.enter(s)()
	for _, m := range s.Members {
		key := memberContent(m)
		p.uses[key]++
		if best, ok := p.common[m.Name]; p.uses[key] >= commonUses && !unsupported(m) && (!ok || p.uses[key] > p.uses[memberContent(best)]) {
			p.common[m.Name] = m
		}
		inner := innermost(m.Shape)
		if inner.Pattern != nil && p.uses[key] < commonUses {
			p.uses[inner.Pattern.Text]++
		}
		if len(inner.Members) == 0 || unsupported(m) || slices.Contains(p.enclosing, inner) {
			continue
		}
		key = content(inner)
		switch p.uses[key]++; {
		case p.uses[key] == 1:
			p.count(inner)
		case p.uses[key] == 2 && !small(inner):
			p.share(key, cmp.Or(inner.Name, m.Name), inner)
		}
	}
}

// small reports whether a structure is easier to read in place than behind a link.
func small(s *shape.Shape) bool {
	return len(s.Members) <= 2 && !slices.ContainsFunc(s.Members, func(m shape.Member) bool { return len(innermost(m.Shape).Members) > 0 })
}

// share gives a structure a heading of its own.
func (p *printer) share(key, name string, s *shape.Shape) {
	for heading, n := name, 2; ; heading, n = name+"-"+strconv.Itoa(n), n+1 {
		if _, taken := p.structures[heading]; !taken {
			p.headings[key], p.structures[heading] = heading, s
			return
		}
	}
}

// unsupported reports whether there is no more to say about m than that it is not supported.
func unsupported(m shape.Member) bool { return m.Missing && m.Doc == "" }

// members prints the members of a structure as a list.
func (p *printer) members(s *shape.Shape, indent string) {
	defer p.enter(s)()
	var common, rejected []string
	var own []shape.Member
	for _, m := range s.Members {
		switch best, ok := p.common[m.Name]; {
		case unsupported(m):
			rejected = append(rejected, label(m))
		case ok && memberContent(best) == memberContent(m):
			common = append(common, label(m))
		default:
			own = append(own, m)
		}
	}
	if common != nil {
		p.printf("%s- [Common](#common-members): %s\n", indent, strings.Join(common, ", "))
	}
	for _, m := range own {
		p.member(m, indent)
	}
	if rejected != nil {
		p.printf("%s- Not supported: %s\n", indent, strings.Join(rejected, ", "))
	}
}

func label(m shape.Member) string {
	if m.Required {
		return "`" + m.Name + "`\\*"
	}
	return "`" + m.Name + "`"
}

func (p *printer) member(m shape.Member, indent string) {
	p.printf("%s- %s %s\n", indent, label(m), strings.TrimSuffix("("+p.describe(m.Shape)+"): "+m.Doc, ": "))
	if inner := innermost(m.Shape); p.headings[content(inner)] == "" && !slices.Contains(p.enclosing, inner) {
		p.members(inner, indent+"  ")
	}
}

// describe returns the type and the constraints of a shape.
func (p *printer) describe(s *shape.Shape) string {
	if heading := p.headings[content(s)]; heading != "" {
		return link(heading)
	}
	text := strings.ToLower(s.Kind.String())
	if slices.Contains(p.enclosing, s) {
		return strings.TrimSpace("the enclosing " + text + " " + s.Name)
	}
	defer p.enter(s)()
	switch b := s.Bounds; {
	case b == nil:
	case b.Max == shape.NoMax:
		text += fmt.Sprintf(" ≥%d", b.Min)
	default:
		text += fmt.Sprintf(" %d–%d", b.Min, b.Max)
	}
	switch {
	case s.Enum != nil:
		return "enum " + strings.Join(s.Enum, ", ")
	case s.Pattern != nil:
		return text + ", " + p.pattern(s.Pattern.Text)
	case s.Kind == shape.List:
		return text + " of " + p.describe(s.Element)
	case s.Kind == shape.Map:
		return text + " of " + p.describe(s.Key) + " to " + p.describe(s.Element)
	}
	return text
}

func (p *printer) pattern(text string) string {
	if len(text) < longPattern || p.uses[text] < commonUses {
		return "`" + text + "`"
	}
	if !slices.Contains(p.patterns, text) {
		p.patterns = append(p.patterns, text)
	}
	return fmt.Sprintf("[P%d](#long-patterns)", slices.Index(p.patterns, text)+1)
}

// appendix prints what the operations link to. Its headings have two words, unlike those of operations.
func (p *printer) appendix() {
	if len(p.common) > 0 {
		p.printf("\n## Common members\n\n")
	}
	for _, name := range slices.Sorted(maps.Keys(p.common)) {
		m := p.common[name]
		m.Required = false
		p.member(m, "")
	}
	if len(p.headings) > 0 {
		p.printf("\n## Shared structures\n")
	}
	for _, heading := range slices.Sorted(maps.Values(p.headings)) {
		p.printf("\n### %s\n\n", heading)
		p.members(p.structures[heading], "")
	}
	if p.patterns != nil {
		p.printf("\n## Long patterns\n\n")
	}
	for i, text := range p.patterns {
		p.printf("- P%d: `%s`\n", i+1, text)
	}
}
