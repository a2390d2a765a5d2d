package format

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// step is one step of a JSON path.
type step struct {
	key   string
	index int // of an array element, or one of the constants below
}

const (
	byKey       = -1
	allElements = -2
)

// parsePath parses "$" followed by any of .key, ['key'], [2], and [0:] or its synonym [*].
func parsePath(path string) ([]step, error) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(path), "$")
	if !ok {
		return nil, errors.New(`a JSON path starts with "$", as in $.price`)
	}
	var steps []step
	for rest != "" {
		if len(steps) == MaxDepth {
			return nil, fmt.Errorf("a JSON path has at most %d steps", MaxDepth)
		}
		next, size := parseStep(rest)
		if size == 0 {
			return nil, fmt.Errorf("expected .key, ['key'], [index] or [0:], found %s", quote(rest))
		}
		steps, rest = append(steps, next), rest[size:]
	}
	return steps, nil
}

// parseStep returns the step at the start of s and its size, which is 0 if it is malformed.
func parseStep(s string) (step, int) {
	start := 0
	if strings.HasPrefix(s, ".[") {
		start = 1
	}
	switch rest := s[start+1:]; {
	case s[start] == '.':
		if end := strings.IndexAny(rest, ".["); end >= 0 {
			rest = rest[:end]
		}
		if rest != "" && rest != "*" {
			return step{key: rest, index: byKey}, 1 + len(rest)
		}
	case s[start] != '[' || rest == "":
	case rest[0] == '\'' || rest[0] == '"':
		var key []byte
		for i := 1; i+1 < len(rest); i++ {
			if rest[i] == rest[0] {
				if rest[i+1] != ']' {
					break
				}
				return step{key: string(key), index: byKey}, start + i + len("[']")
			}
			if rest[i] == '\\' {
				i++
			}
			key = append(key, rest[i])
		}
	default:
		inside, _, closed := strings.Cut(rest, "]")
		size := start + len(inside) + len("[]")
		if closed && (inside == "0:" || inside == "*") {
			return step{index: allElements}, size
		}
		if index, err := strconv.Atoi(inside); closed && err == nil && index >= 0 {
			return step{index: index}, size
		}
	}
	return step{}, 0
}

var keyEscaper = strings.NewReplacer(`\`, `\\`, `'`, `\'`)

// memberPath returns the path of a member of the object at parent.
func memberPath(parent, key string) string {
	if key != "" && !strings.ContainsFunc(key, func(r rune) bool { return !isNameRune(r) && r != '-' }) {
		return parent + "." + key
	}
	return parent + "['" + keyEscaper.Replace(key) + "']"
}

// below returns the path that s leads to from parent.
func (s step) below(parent string) string {
	if s.index == byKey {
		return memberPath(parent, s.key)
	}
	return parent + "[" + strconv.Itoa(s.index) + "]"
}

// node is a position in the tree that merges a schema's paths.
type node struct {
	token       token // the value last seen at this position
	predictions []prediction
	members     map[string]*node
	elements    map[int]*node
	watcher     *watcher // nil unless the schema is inferred
}

// descend returns the node that steps lead to, and creates the missing ones.
func (n *node) descend(steps []step) *node {
	for _, s := range steps {
		if s.index == byKey {
			n = childOf(&n.members, s.key)
		} else {
			n = childOf(&n.elements, s.index)
		}
	}
	return n
}

func childOf[K comparable](children *map[K]*node, key K) *node {
	if *children == nil {
		*children = map[K]*node{}
	}
	if (*children)[key] == nil {
		(*children)[key] = &node{}
	}
	return (*children)[key]
}
