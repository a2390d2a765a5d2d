// Package match compares records with a user's filter.
package match

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/runnel-io/runnel/delivery/jq"
	"github.com/runnel-io/runnel/stream"
)

const maxConditionBytes = 4096

// jqWrapper turns a user's program into one that returns an object, as package jq requires. The
// member "output" is missing unless the record matches. The line break ends a trailing comment.
const jqWrapper = `[first((%s
) | select(.))] as [$found] | if $found == null then {} elif $found == true or $found == . then {output: ""} else {output: ($found | tojson)} end`

// Filter is safe for concurrent use.
type Filter struct {
	key   string
	text  []byte // in lower case
	query *jq.Query
}

// Compile returns the filter for an exact partition key, a text to search for, and a jq program.
// Empty conditions match every record.
func Compile(key, text, program string) (*Filter, error) {
	if max(len(key), len(text), len(program)) > maxConditionBytes {
		return nil, stream.Errorf(stream.CodeValidation, "each condition of a filter can have at most %d bytes", maxConditionBytes)
	}
	f := &Filter{key: key, text: bytes.ToLower([]byte(text))}
	if strings.TrimSpace(program) == "" {
		return f, nil
	}
	// The program is compiled alone first, so that errors quote only what the user wrote.
	_, err := jq.Compile(program)
	if err != nil {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "jq filter: %v", err)
	}
	if f.query, err = jq.Compile(fmt.Sprintf(jqWrapper, program)); err != nil {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "jq filter: %.200q has no expression; try one such as .price > 100", program)
	}
	return f, nil
}

// MatchKey reports whether a record with this key can match. It saves decompressing the others.
func (f *Filter) MatchKey(key string) bool { return f.key == "" || f.key == key }

// MatchData reports whether a record meets the other conditions. output is the first output of the
// jq program that is neither false nor null, unless that is true or the record itself. An error
// concerns only this record, unless ctx has ended.
func (f *Filter) MatchData(ctx context.Context, key string, data []byte) (output string, ok bool, err error) {
	if len(f.text) > 0 && !f.hasText([]byte(key)) && !f.hasText(data) {
		return "", false, nil
	}
	if f.query == nil {
		return "", true, nil
	}
	result, err := f.query.Object(ctx, data)
	if err != nil {
		problem, _, _ := strings.Cut(err.Error(), "; add the processor") // that advice is for delivery streams
		return "", false, errors.New(problem)
	}
	output, ok = result["output"].(string)
	return output, ok, nil
}

func (f *Filter) hasText(in []byte) bool { return bytes.Contains(bytes.ToLower(in), f.text) }
