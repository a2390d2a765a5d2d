package copycommand

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// jsonPath leads from the root of a document to one value.
type jsonPath []pathStep

// pathStep selects a member of an object, or an element of an array.
type pathStep struct {
	key   string
	index int // -1 for a member
}

const maxPathSteps = 16

var (
	bucketName  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$`)
	stepPattern = regexp.MustCompile(`^(?:\.([^.\[\]*]+)|\.?\['([^']*)'\]|\.?\["([^"]*)"\]|\.?\[(\d{1,9})\])`)
)

// parseJSONPaths parses a JSONPaths file. Its errors quote nothing from the file, because the
// creator of a delivery stream can name an object that they may not read.
func parseJSONPaths(file []byte, columns int) ([]jsonPath, error) {
	var content struct {
		Paths []string `json:"jsonpaths"`
	}
	text, err := toUTF8(file, "")
	if err != nil || json.Unmarshal(text, &content) != nil || len(content.Paths) == 0 {
		return nil, errors.New(`it is not of the form {"jsonpaths": ["$.a", "$.b"]}`)
	}
	if len(content.Paths) != columns {
		return nil, fmt.Errorf("it has %d paths for %d columns; list one column for each path in DataTableColumns", len(content.Paths), columns)
	}
	paths := make([]jsonPath, columns)
	for i, text := range content.Paths {
		var ok bool
		if paths[i], ok = parseJSONPath(text); !ok {
			return nil, fmt.Errorf("path %d is not like $.a.b[0] or $['a']['b'][0], with at most %d steps and no wildcard", i+1, maxPathSteps)
		}
	}
	return paths, nil
}

func parseJSONPath(text string) (path jsonPath, ok bool) {
	rest, ok := strings.CutPrefix(strings.TrimSpace(text), "$")
	for ok && rest != "" {
		m := stepPattern.FindStringSubmatch(rest)
		if m == nil || len(path) == maxPathSteps {
			return nil, false
		}
		step := pathStep{key: m[1] + m[2] + m[3], index: -1}
		if m[4] != "" {
			step.index, _ = strconv.Atoi(m[4]) // it has at most nine digits
		}
		path, rest = append(path, step), rest[len(m[0]):]
	}
	return path, ok
}

// jsonNode is a valid JSON value. It keeps the children that paths have visited, so that paths
// with a common prefix share the work.
type jsonNode struct {
	raw     json.RawMessage
	members map[string]json.RawMessage // of an object, once decoded
	visited map[pathStep]*jsonNode
}

// find returns the value at a path, or nil if there is none.
func (n *jsonNode) find(path jsonPath) json.RawMessage {
	for _, step := range path {
		if n.visited[step] == nil {
			if n.visited == nil {
				n.visited = map[pathStep]*jsonNode{}
			}
			n.visited[step] = &jsonNode{raw: n.child(step)}
		}
		if n = n.visited[step]; n.raw == nil {
			return nil
		}
	}
	return n.raw
}

func (n *jsonNode) child(step pathStep) (raw json.RawMessage) {
	switch {
	case n.raw[0] == '{' && step.index < 0:
		if n.members == nil && json.Unmarshal(n.raw, &n.members) != nil {
			return nil
		}
		return n.members[step.key]
	case n.raw[0] == '[' && step.index >= 0:
		elements := json.NewDecoder(bytes.NewReader(n.raw))
		_, err := elements.Token()
		for i := 0; err == nil && elements.More(); i++ {
			if err = elements.Decode(&raw); err == nil && i == step.index {
				return raw
			}
		}
	}
	return nil
}
