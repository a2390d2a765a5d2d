package template

import (
	"cmp"
	"strconv"
)

// maxConditionDepth limits a chain of conditions that refer to each other.
const maxConditionDepth = 64

// Decide evaluates the conditions and checks the rules. It must be called once, before any evaluation.
func (s *Scope) Decide() (problems Problems) {
	s.decided = map[string]any{}
	for _, name := range Keys(s.conditions) {
		if _, err := s.condition(name); err != nil {
			return Problems{At(err, "Conditions", name)}
		}
	}
	var r reader
	for _, name := range Keys(s.rules) {
		s.checkRule(&r, name)
	}
	return r.Problems
}

// Holds reports whether the condition of a resource or output may be true, and whether that is known.
func (s *Scope) Holds(condition string) (holds, known bool, _ error) {
	if condition == "" {
		return true, true, nil
	}
	value, err := s.condition(condition)
	return err == nil && value != false, value != unknown, err
}

func (s *Scope) condition(name string) (any, error) {
	value, begun := s.decided[name]
	switch {
	case value != nil:
		return value, nil
	case begun:
		return nil, problemf("the condition %.100s depends on itself", name)
	case s.conditions[name] == nil:
		return nil, problemf("the template has no condition %.100q", name)
	case s.depth == maxConditionDepth:
		return nil, problemf("conditions are nested more than %d levels deep", maxConditionDepth)
	}
	s.decided[name] = nil
	s.depth++
	value, err := s.truth(s.conditions[name])
	s.depth--
	s.decided[name] = value
	return value, err
}

// truth returns true, false or provider.Unknown.
func (s *Scope) truth(expression any) (any, error) {
	value, err := s.Begin(nil).eval(expression)
	switch {
	case err != nil || value == unknown:
		return value, err
	case !Equal(value, true) && !Equal(value, false):
		return nil, problemf("must be true or false")
	}
	return Equal(value, true), nil
}

func (s *Scope) checkRule(r *reader, name string) {
	path := []string{"Rules", name}
	truth := func(expression any, at []string) any {
		value, err := s.truth(expression)
		if err != nil {
			r.Problems = append(r.Problems, At(err, at...))
		}
		return value
	}
	rule := r.object(s.rules[name], path, "RuleCondition", "Assertions")
	if condition := rule["RuleCondition"]; condition != nil && truth(condition, append(path, "RuleCondition")) != true {
		return
	}
	assertions, ok := rule["Assertions"].([]any)
	if !ok {
		r.Addf(path, "a rule needs a list of Assertions")
	}
	for i, value := range assertions {
		at := []string{"Rules", name, "Assertions", strconv.Itoa(i)}
		assertion := r.object(value, at, "Assert", "AssertDescription")
		if truth(assertion["Assert"], at) == false {
			r.Addf(at, "%.500s", cmp.Or(r.text(assertion, at, "AssertDescription"), "the parameters violate this rule"))
		}
	}
}
