package control

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

const (
	sampleRecords     = 500
	sampleObjectBytes = 1 << 20
	sampleWait        = 5 * time.Second
	maxDiscoveries    = 16 // at a time on one node, which bounds their memory

	shownRecords     = 100
	shownRecordBytes = 16 << 10
)

// Sample selects the records from which to discover a schema.
type Sample struct {
	Source    *app.Resource // exactly one of Source and Object is set
	Object    *app.Object
	Processor *app.Resource
	// From selects recent records unless it is app.TrimHorizon or app.AtTimestamp.
	From  From
	Style format.Style
	Wait  bool // wait a few seconds for a record if there is none
}

// Discovery is the result of sampling.
type Discovery struct {
	*format.Discovery        // nil if no schema was found
	Problem           string // why none was found
	// Raw and Processed are the start of the sample before and after the pre-processor. Raw is
	// empty if the source has no records.
	Raw, Processed [][]byte
}

// Discover infers a schema. A missing source or object is an error with stream.CodeNotFound.
func (m *Manager) Discover(ctx context.Context, may Authorize, of stream.Realm, s Sample) (*Discovery, error) {
	defer m.discoveries.Add(-1)
	if m.discoveries.Add(1) > maxDiscoveries {
		return nil, stream.Errorf(stream.CodeOverloaded, "The node is already discovering %d schemas. Try again.", maxDiscoveries)
	}
	raw, err := m.sample(ctx, may, of, s)
	if err != nil {
		return nil, err
	}
	found := &Discovery{Raw: shown(dataOf(raw))}
	switch {
	case s.Processor != nil && len(raw) > 0:
		var processed [][]byte
		if processed, err = m.preprocess(ctx, of, s, raw); err == nil {
			found.Processed = shown(processed)
			found.Discovery, err = format.Discover(processed, s.Style)
		}
	case s.Object != nil:
		found.Discovery, err = format.DiscoverObject(raw[0].Data, len(raw[0].Data) == sampleObjectBytes, s.Style)
	default:
		found.Discovery, err = format.Discover(dataOf(raw), s.Style)
	}
	if err != nil {
		found.Discovery, found.Problem = nil, fmt.Sprintf("Cannot detect a schema: %v.", err)
	}
	return found, nil
}

// sample validates and authorizes s, and reads it. An object is one record.
func (m *Manager) sample(ctx context.Context, may Authorize, of stream.Realm, s Sample) ([]source.Record, error) {
	if (s.Source == nil) == (s.Object == nil) {
		return nil, invalid("Discovery needs exactly one stream, delivery stream or object.")
	}
	if s.Processor != nil {
		if err := cmp.Or(m.checkProcessor(of, s.Processor), may.invoke(*s.Processor), m.checkFunction(of, *s.Processor)); err != nil {
			return nil, err
		}
	}
	if s.Object != nil {
		return m.sampleObject(ctx, may, of, *s.Object)
	}
	return m.sampleSource(ctx, may, of, s)
}

func (m *Manager) sampleObject(ctx context.Context, may Authorize, of stream.Realm, o app.Object) ([]source.Record, error) {
	if err := checkObject(o); err != nil {
		return nil, err
	}
	if err := may.readObject(o); err != nil {
		return nil, err
	}
	body, err := m.OpenObject(ctx, of.Account, o.Bucket(), o.Key)
	if known, ok := errors.AsType[*stream.Error](err); ok {
		err = stream.Errorf(known.Code, "Cannot read s3://%s/%s: %s", o.Bucket(), o.Key, known.Message)
	}
	if err != nil {
		return nil, err
	}
	defer body.Close()
	data, err := io.ReadAll(io.LimitReader(body, sampleObjectBytes))
	return []source.Record{{Record: stream.Record{Data: data}}}, err
}

func (m *Manager) sampleSource(ctx context.Context, may Authorize, of stream.Realm, s Sample) ([]source.Record, error) {
	if err := m.checkSource(of, *s.Source); err != nil {
		return nil, err
	}
	upstream, err := m.authorizeSource(ctx, may, *s.Source)
	if err != nil {
		return nil, err
	}
	if err := m.Broker.Cluster().ReadBarrier(ctx); err != nil { // another node may just have created the source
		return nil, err
	}
	from := *s.Source
	if upstream != "" { // read exactly what was authorized
		realm, name := m.Home.Split(upstream)
		from = app.NewResource(app.Stream, realm, name)
	}
	var sinceMs int64
	var wait time.Duration
	switch s.From.Position {
	case app.TrimHorizon:
	case app.AtTimestamp:
		sinceMs = s.From.TimestampMs
	default: // prefer recent records, because old ones may have an earlier schema
		for _, age := range []time.Duration{5 * time.Minute, time.Hour, 24 * time.Hour} {
			if records, err := m.Sample(ctx, from, m.Now().Add(-age).UnixMilli(), sampleRecords, 0); err != nil || len(records) > 0 {
				return records, err
			}
		}
	}
	if s.Wait {
		wait = sampleWait
	}
	return m.Sample(ctx, from, sinceMs, sampleRecords, wait)
}

func (m *Manager) preprocess(ctx context.Context, of stream.Realm, s Sample, raw []source.Record) ([][]byte, error) {
	from := cmp.Or(s.Source, &app.Resource{})
	records, err := m.Preprocess(ctx, app.Key{Realm: of, Name: "DiscoverInputSchema"}.ARN(), *from, *s.Processor, raw)
	processed := dataOf(records)
	if err == nil && len(processed) == 0 {
		err = errors.New("the pre-processor dropped or failed every record of the sample")
	}
	return processed, err
}

func dataOf(records []source.Record) (data [][]byte) {
	for _, r := range records {
		if r.Result == source.Ok {
			data = append(data, r.Data)
		}
	}
	return data
}

// shown returns copies, so that a response does not keep the source's blocks in memory.
func shown(records [][]byte) [][]byte {
	return lists.Map(records[:min(len(records), shownRecords)], func(r []byte) []byte { return bytes.Clone(r[:min(len(r), shownRecordBytes)]) })
}
