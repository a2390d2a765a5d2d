// Package processing changes records on their way to the destination, by the processors
// that Amazon Data Firehose has, in the order in which it runs them.
//
// A processor is a destination.Stage. It holds few records at a time, tells of those that it
// can not process, and may run again on the same records: after a crash, or when the
// destination fails.
package processing

import (
	"slices"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

// Config is what an API says about a processor.
type Config struct {
	Type       string      `json:"type"`
	Parameters []Parameter `json:"parameters,omitempty"`
}

// Parameter is a setting of a processor.
type Parameter struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// value is that of a parameter, or another if it is not given.
func (c *Config) value(name, otherwise string) string {
	for _, p := range c.Parameters {
		if p.Name == name {
			return p.Value
		}
	}
	return otherwise
}

// Surroundings are what processors need to know beside their own settings.
type Surroundings struct {
	Functions Functions // that processors may call; nil: not looked for, the stages are not run
	Delivery  string    // ARN of the delivery stream
	Source    string    // ARN of the stream that records come from, "" if they are put
	Region    string
}

// Processor types.
const (
	decompression = "Decompression"
	logProcessing = "CloudWatchLogProcessing"
	deaggregation = "RecordDeAggregation"
	lambda        = "Lambda"
	metadata      = "MetadataExtraction"
	delimiting    = "AppendDelimiterToRecord"
)

// Types returns the names of all processors, in the order in which they run.
func Types() (names []string) {
	return []string{decompression, logProcessing, deaggregation, lambda, metadata, delimiting}
}

// parameterNames are those of the Firehose API. A processor ignores the ones that it has no use
// for: templates written for AWS give RoleArn or NumberOfRetries to any of them.
var parameterNames = []string{
	"LambdaArn", "NumberOfRetries", "RoleArn", "BufferSizeInMBs", "BufferIntervalInSeconds", "MetadataExtractionQuery", "JsonParsingEngine",
	"SubRecordType", "Delimiter", "CompressionFormat", "DataMessageExtraction",
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}

// New returns the stages that run the processors. An invalid configuration is a
// stream.CodeInvalidArgument.
func New(all []Config, s *Surroundings) ([]destination.Stage, error) {
	configs, err := byType(all)
	if err != nil {
		return nil, err
	}
	split, err := newSplitter(configs)
	if err != nil {
		return nil, err
	}
	var stages []destination.Stage
	if split.decompress || split.splits() {
		stages = append(stages, split.stage)
	}
	for _, next := range []struct {
		config *Config
		build  func(*Config, *Surroundings) (destination.Stage, error)
	}{{configs[lambda], transform}, {configs[metadata], extractMetadata}, {configs[delimiting], appendDelimiter}} {
		if next.config == nil {
			continue
		}
		stage, err := next.build(next.config, s)
		if err != nil {
			return nil, err
		}
		stages = append(stages, stage)
	}
	return stages, nil
}

// byType checks the names of processors and parameters. As on AWS, a processor other than Lambda
// may be repeated, and runs once.
func byType(all []Config) (map[string]*Config, error) {
	configs := make(map[string]*Config, len(all))
	for i := range all {
		c := &all[i]
		if !slices.Contains(Types(), c.Type) {
			return nil, invalid("Processor %s is not available on this server", c.Type)
		}
		if first := configs[c.Type]; first != nil && (c.Type == lambda || !first.includes(c) || !c.includes(first)) {
			return nil, invalid("Only one processor of type %s is allowed; remove the others", c.Type)
		}
		configs[c.Type] = c
		for _, p := range c.Parameters {
			if !slices.Contains(parameterNames, p.Name) {
				return nil, invalid("Processor %s has the unknown parameter %.100q; the parameters are %s", c.Type, p.Name, strings.Join(parameterNames, ", "))
			}
			if p.Value != c.value(p.Name, "") {
				return nil, invalid("Processor %s has two values for parameter %s; remove one", c.Type, p.Name)
			}
		}
	}
	return configs, nil
}

// includes reports whether c has every parameter of other, with the same value.
func (c *Config) includes(other *Config) bool {
	return !slices.ContainsFunc(other.Parameters, func(p Parameter) bool { return !slices.Contains(c.Parameters, p) })
}

// keyword returns a parameter that is one of a few words, in upper case.
func (c *Config) keyword(name, otherwise string) string {
	return strings.ToUpper(strings.TrimSpace(c.value(name, otherwise)))
}

// number returns a numeric parameter. Template languages write whole numbers as "3.0", too.
func (c *Config) number(name, otherwise string, least, most float64) (float64, error) {
	text := c.value(name, otherwise)
	n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	if err != nil || !(n >= least && n <= most) {
		return 0, invalid("%s of processor %s must be a number from %v to %v, not %.50q", name, c.Type, least, most, text)
	}
	return n, nil
}
