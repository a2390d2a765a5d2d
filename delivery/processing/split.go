package processing

import (
	"context"
	"errors"
	"math"

	"github.com/runnel-io/runnel/delivery/destination"
)

// splitter runs Decompression, CloudWatchLogProcessing and RecordDeAggregation. They are one
// stage because a part's number must identify it whichever of them fails: the error output
// finds a failed part by splitting its record again.
type splitter struct {
	decompress bool
	extract    bool
	lineEnd    string                              // appended to each extracted message
	separate   func(data []byte) ([][]byte, error) // nil without RecordDeAggregation
}

func newSplitter(configs map[string]*Config) (*splitter, error) {
	s := &splitter{}
	if c := configs[decompression]; c != nil {
		if format := c.keyword("CompressionFormat", "GZIP"); format != "GZIP" {
			return nil, invalid("CompressionFormat of processor %s must be GZIP, not %.50q", c.Type, format)
		}
		s.decompress = true
	}
	if c := configs[logProcessing]; c != nil {
		extract := c.keyword("DataMessageExtraction", "")
		if extract != "TRUE" && extract != "FALSE" {
			return nil, invalid("DataMessageExtraction of processor %s must be true or false", c.Type)
		}
		s.extract = extract == "TRUE"
	}
	// Each message is a record of its own here, so a line feed and a delimiter would put an
	// empty line after every message.
	if configs[delimiting] == nil {
		s.lineEnd = "\n"
	}
	var err error
	if c := configs[deaggregation]; c != nil {
		s.separate, err = separator(c)
	}
	return s, err
}

func (s *splitter) splits() bool { return s.extract || s.separate != nil }

// Parts returns a function that splits a record as the processors do, or nil if they split
// nothing or are invalid. Every ID that a later stage or the destination can report for the record
// is among the results. There are none if the record fails as a whole.
func Parts(all []Config) func(destination.Record) []destination.Record {
	configs, err := byType(all)
	if err != nil {
		return nil
	}
	s, err := newSplitter(configs)
	if err != nil || !s.splits() {
		return nil
	}
	return func(r destination.Record) []destination.Record {
		parts, _ := s.split(&r, &growth{}) // the stage has reported the failure
		records := make([]destination.Record, len(parts))
		for i, p := range parts {
			records[i] = r
			records[i].Part, records[i].Data = p.number, p.data
		}
		return records
	}
}

// stage is a destination.Stage.
func (s *splitter) stage(ctx context.Context, in destination.Records, fail func(destination.Failure)) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		var g growth
		for r, err := range in {
			if err == nil {
				err = ctx.Err()
			}
			if err != nil {
				yield(r, err)
				return
			}
			parts, failed := s.split(&r, &g)
			if failed != nil {
				fail(*failed)
			}
			for _, p := range parts {
				r.Part, r.Data = p.number, p.data
				if p.err != nil {
					fail(failure(r.ID, deaggregation+".Failed", p.err.Error()))
				} else if !yield(r, nil) {
					return
				}
			}
		}
	}
}

// part is a piece of a record, or a message that could not be de-aggregated.
type part struct {
	number int
	data   []byte
	err    error
}

// split returns the parts of r, or the reason why r fails as a whole.
func (s *splitter) split(r *destination.Record, g *growth) ([]part, *destination.Failure) {
	failed := func(processor string, err error) ([]part, *destination.Failure) {
		return nil, unfit(r, processor+".Failed", err.Error())
	}
	if err := g.admit(len(r.Data)); err != nil {
		return failed(s.first(), err)
	}
	// A record that is a part already comes from the error output. It was decompressed and
	// extracted before it failed.
	fresh := r.Part == 0
	pieces := [][]byte{r.Data}
	var err error
	if s.decompress && fresh {
		pieces[0], err = gunzip(r.Data)
		g.bytes += int64(len(pieces[0]))
		if err != nil {
			return failed(decompression, err)
		}
	}
	extract := s.extract && fresh
	if extract {
		if pieces, err = messages(pieces[0], s.lineEnd); err != nil {
			return failed(logProcessing, err)
		}
	}
	parts, err := s.deaggregate(pieces, extract)
	if err == nil && s.splits() {
		err = number(parts, r.Part)
		g.parts += len(parts)
	}
	if err != nil {
		return failed(deaggregation, err)
	}
	if !s.splits() {
		parts[0].number = r.Part
	}
	return parts, nil
}

// first returns the type of the first processor that runs.
func (s *splitter) first() string {
	switch {
	case s.decompress:
		return decompression
	case s.extract:
		return logProcessing
	}
	return deaggregation
}

// deaggregate splits each piece. If the pieces are messages, one that cannot be split fails
// alone, and comes after the good parts.
func (s *splitter) deaggregate(pieces [][]byte, areMessages bool) ([]part, error) {
	var good, bad []part
	for _, piece := range pieces {
		if s.separate == nil {
			good = append(good, part{data: piece})
			continue
		}
		all, err := s.separate(piece)
		switch {
		case err != nil && !areMessages:
			return nil, err
		case err != nil:
			bad = append(bad, part{data: piece, err: err})
		case len(good)+len(all) > maxRecordParts:
			return nil, errRecordParts
		}
		for _, data := range all {
			good = append(good, part{data: data})
		}
	}
	return append(good, bad...), nil
}

// number numbers parts from 1. If they come from a part that is being retried, their numbers must
// differ from those of its delivered siblings, because destinations deduplicate by ID.
func number(parts []part, parent int) error {
	const perParent = 1_000_000 // more than a record has parts
	if parent > 0 && len(parts) == 1 {
		parts[0].number = parent
		return nil
	}
	if parent >= math.MaxInt/perParent {
		return errors.New("the record was split again by too many retries; put its rawData as a new record")
	}
	for i := range parts {
		parts[i].number = parent*perParent + i + 1
	}
	return nil
}
