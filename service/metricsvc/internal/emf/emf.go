// Package emf reads log events in CloudWatch's embedded metric format. docs/services/cloudwatch/embedded-metrics.md has the rules.
package emf

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/runnel-io/runnel/service/metricsvc/internal/series"
	"github.com/runnel-io/runnel/stream"
)

const (
	// Limits of the specification, and of the API that reads the metrics.
	maxDocumentBytes = 256 << 10
	maxDefinitions   = 100 // in a directive
	maxValues        = 100
	maxDimensions    = 30
	maxName          = 255
	maxDimensionText = 1024

	// Each metric is recorded once for each dimension set, so a short event can expand to many. Its work is
	// tied to its size, and thereby to the rate limits of logs.
	maxMetrics   = 1000
	maxExpansion = 64
	// metricBytes is what a metric counts for in that expansion, besides its ID.
	metricBytes = 64
)

// ErrSyntax is the cause of an error about a document that is not a JSON object.
var ErrSyntax = errors.New("the document is not valid JSON")

// object keeps its members undecoded. Unlike a struct, it matches their names by case.
type object map[string]json.RawMessage

// member decodes a member. It reports false if that is absent, null or of another type.
func member[T any](o object, name string) (value T, ok bool) {
	var decoded *T
	if json.Unmarshal(o[name], &decoded) != nil || decoded == nil {
		return value, false
	}
	return *decoded, true
}

// Find returns the part of a message that may be a document, or "". Almost all other messages cost one search.
func Find(message string) string {
	if !strings.Contains(message, `_aws"`) || !strings.Contains(message, `"CloudWatchMetrics"`) {
		return ""
	}
	// Lambda's runtimes put the time, the request ID and the level first, each followed by a tab.
	start := strings.IndexByte(message, '{')
	if start < 0 {
		return ""
	}
	if prefix := strings.TrimRight(message[:start], " \r\n"); prefix != "" && !strings.HasSuffix(prefix, "\t") {
		return ""
	}
	return message[start:]
}

// Parse returns the samples of a document. With an error, it still returns those of the metrics that are valid.
// A JSON object without the member _aws is an ordinary event, and has neither.
func Parse(document string, realm stream.Realm, nowMs int64) ([]series.Datum, error) {
	if len(document) > maxDocumentBytes {
		return nil, fmt.Errorf("the document exceeds %d KiB", maxDocumentBytes>>10)
	}
	p := parser{realm: realm, roomBytes: maxExpansion * len(document), seen: map[series.ID]bool{}}
	if err := json.Unmarshal([]byte(document), &p.root); err != nil {
		return nil, ErrSyntax // the decoder's message could quote the event
	}
	if p.root["_aws"] == nil {
		return nil, nil
	}
	metadata, _ := member[object](p.root, "_aws")
	directives, ok := member[[]json.RawMessage](metadata, "CloudWatchMetrics")
	if !ok {
		return nil, errors.New("_aws.CloudWatchMetrics must be an array")
	}
	atMs, ok := member[float64](metadata, "Timestamp")
	if !ok || math.Abs(atMs) > 1<<53 || !series.Timely(int64(atMs), nowMs) {
		return nil, errors.New("_aws.Timestamp must be in milliseconds, at most two weeks in the past and two hours in the future")
	}
	p.minute = int64(atMs) / series.MinuteMs
	for _, raw := range directives {
		var directive object
		_ = json.Unmarshal(raw, &directive) // anything else lacks a Namespace
		if p.directive(directive); p.full() {
			return nil, fmt.Errorf("the document expands to more than %d metrics, or their names to more than %d times its size", maxMetrics, maxExpansion)
		}
	}
	return p.data, p.err
}

type parser struct {
	root   object
	realm  stream.Realm
	minute int64

	data      []series.Datum
	seen      map[series.ID]bool // a metric that is declared twice has its values once
	roomBytes int
	err       error // the first
}

func (p *parser) fail(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf(format, args...)
	}
}

func (p *parser) full() bool { return len(p.data) > maxMetrics || p.roomBytes < 0 }

// target charges for decoding a member of the root, which many references can repeat. It returns the root, or
// nil if the document has used up its room.
func (p *parser) target(name string) object {
	if p.roomBytes -= len(p.root[name]); p.full() {
		return nil
	}
	return p.root
}

func validText(text string, most int) bool {
	return text != "" && utf8.RuneCountInString(text) <= most && series.Printable(text)
}

func (p *parser) directive(directive object) {
	namespace, _ := member[string](directive, "Namespace")
	if !validText(namespace, maxName) || series.Reserved(namespace) || namespace[0] == ':' {
		p.fail("the Namespace %.255q must have 1 to %d printable characters, and not begin with AWS/ or a colon", namespace, maxName)
		return
	}
	keySets, hasSets := member[[][]string](directive, "Dimensions")
	definitions, hasDefinitions := member[[]object](directive, "Metrics")
	if !hasSets || !hasDefinitions || len(definitions) > maxDefinitions {
		p.fail("a directive needs Dimensions, an array of arrays of names, and Metrics, an array of up to %d objects", maxDefinitions)
		return
	}
	if len(keySets) == 0 { // the libraries write this for metrics without dimensions
		keySets = [][]string{nil}
	}
	var sets [][]series.Dimension
	for _, keys := range keySets {
		if set, ok := p.dimensions(keys); ok {
			sets = append(sets, set)
		}
	}
	for _, definition := range definitions {
		name, d, ok := p.samples(definition)
		for i := 0; ok && i < len(sets) && !p.full(); i++ {
			d.ID = series.Metric{Realm: p.realm, Namespace: namespace, Name: name, Dimensions: sets[i]}.ID()
			if p.roomBytes -= metricBytes + len(d.ID); len(d.ID) > series.MaxIDBytes {
				p.fail("the namespace, name and dimensions of the metric %q exceed %d bytes", name, series.MaxIDBytes)
			} else if !p.seen[d.ID] {
				p.data, p.seen[d.ID] = append(p.data, d), true
			}
		}
	}
}

func (p *parser) dimensions(keys []string) (set []series.Dimension, ok bool) {
	slices.Sort(keys)
	if keys = slices.Compact(keys); len(keys) > maxDimensions {
		p.fail("a dimension set has more than %d names", maxDimensions)
		return nil, false
	}
	for _, key := range keys {
		value, _ := member[string](p.target(key), key)
		if !validText(key, maxName) || !validText(value, maxDimensionText) {
			p.fail("the dimension %.255q must be a member of the document with a string of 1 to %d printable characters", key, maxDimensionText)
			return nil, false
		}
		set = append(set, series.Dimension{Name: key, Value: value})
	}
	return set, true
}

// samples returns the name of a metric and its datum, which has no ID yet. ok is false if it has no samples.
func (p *parser) samples(definition object) (name string, d series.Datum, ok bool) {
	name, _ = member[string](definition, "Name")
	unit, _ := member[string](definition, "Unit")
	d = series.Datum{Unit: cmp.Or(unit, "None"), Minute: p.minute}
	values, ok := member[[]*float64](p.target(name), name)
	if !ok {
		var one float64
		one, ok = member[float64](p.target(name), name)
		values = []*float64{&one}
	}
	switch {
	case !validText(name, maxName):
		p.fail("the metric name %.255q must have 1 to %d printable characters", name, maxName)
	case !slices.Contains(series.Units, d.Unit):
		p.fail("the metric %q has the unknown Unit %.50q", name, unit)
	case !ok || len(values) > maxValues || slices.ContainsFunc(values, func(v *float64) bool { return v == nil || math.Abs(*v) > series.MaxValue }):
		p.fail("the metric %q must be a member of the document with a number, or up to %d, between -2^360 and 2^360", name, maxValues)
	default:
		for _, v := range values {
			d.Add(series.Sample(*v))
		}
	}
	return name, d, d.Count > 0
}
