// Package jq runs the jq queries that find partition keys in records.
//
// Results are those of jq 1.6, which Firehose uses: numbers are doubles, objects keep the order
// of their keys, and regular expressions backtrack. Queries run inside the node, so every
// operation is metered (see machine.go), and none can reach the environment, files or input.
//
// The parser is gojq's. docs/internals/design/delivery.md says why its evaluator is not used.
package jq

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/itchyny/gojq"
)

// Query is a compiled query. It is safe for concurrent use.
type Query struct {
	run *filter // a pointer, so that Query is comparable
}

const maxQueryBytes = 64 << 10

// Compile parses a query and resolves its functions and variables.
func Compile(text string) (*Query, error) {
	if len(text) > maxQueryBytes {
		return nil, fmt.Errorf("the query is longer than %d bytes", maxQueryBytes)
	}
	q, err := gojq.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%.200q is not valid jq: %w", text, err)
	}
	c := &compiler{}
	run := c.query(q, prelude())
	if c.err != nil {
		return nil, fmt.Errorf("cannot compile %.200q: %w", text, c.err)
	}
	return &Query{&run}, nil
}

// Object runs the query on one JSON value and returns its first result, which must be an object.
// Numbers in it are float64.
func (q *Query) Object(ctx context.Context, data []byte) (map[string]any, error) {
	return q.Batch().Object(ctx, data, time.Now())
}

// Batch runs a query on a series of records that share a budget of steps, so that many slow
// records cannot add up to an unbounded time. It is not safe for concurrent use.
type Batch struct {
	query    *Query
	reserve  int64 // steps that records may use beyond their own allowance
	left     int64 // steps until the batch has used all it may
	patterns map[patternKey]*pattern
}

// Batch returns a Batch with a full budget.
func (q *Query) Batch() *Batch {
	return &Batch{query: q, reserve: reserveSteps, left: maxBatchSteps}
}

// errFound stops the query at its first result.
var errFound = errors.New("found")

// Object is Query.Object within the batch's budget. The builtin now returns the given time.
func (b *Batch) Object(ctx context.Context, data []byte, now time.Time) (map[string]any, error) {
	b.reserve += max(minRecordSteps, stepsPerByte*int64(len(data)))
	m := &machine{ctx: ctx, batch: b, now: now, maxSteps: min(maxSteps, b.reserve, b.left)}
	var result map[string]any
	err := m.run(func() error {
		m.alloc(len(data))
		in, err := m.decode(string(data))
		switch {
		case errors.Is(err, errExtraValues):
			return errors.New("the record has more than one JSON value; add the processor RecordDeAggregation to split it")
		case err != nil:
			return fmt.Errorf("the record is not JSON: %w", err)
		}
		err = (*b.query.run)(m, nil, item{v: in}, func(found item) error {
			if o, ok := found.v.(*object); ok {
				result, _ = m.export(o).(map[string]any)
			}
			return errFound
		})
		if thrown, ok := errors.AsType[*exception](err); ok {
			return errors.New(m.report(thrown))
		}
		if result == nil {
			return errors.New("the query returned no object for the record")
		}
		return nil
	})
	used := min(m.steps, m.maxSteps)
	b.reserve, b.left = b.reserve-used, b.left-used
	return result, err
}

// Text returns a non-empty string, a number or a boolean as jq -r prints it. ok is false for
// other values, which cannot be partition keys.
func Text(v any) (text string, ok bool) {
	switch v := v.(type) {
	case string:
		return v, v != ""
	case int:
		return strconv.Itoa(v), true
	case float64:
		text = formatNumber(v)
		return text, text != "null" // NaN
	case bool:
		return strconv.FormatBool(v), true
	case fmt.Stringer: // json.Number, *big.Int
		return v.String(), true
	}
	return "", false
}
