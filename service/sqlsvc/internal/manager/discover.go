package manager

import (
	"context"
	"errors"

	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/stream"
)

// Sample selects the records from which to discover a schema.
type Sample struct {
	Source    *app.Resource // exactly one of Source and Object is set
	Object    *app.Object
	Processor *app.Resource
	// From selects recent records unless it is app.TrimHorizon or app.AtTimestamp.
	From From
	Wait bool // wait a few seconds for a record if there is none
}

// Discovery is the result of sampling.
type Discovery struct {
	*format.Discovery          // nil if no schema was found
	Problem           string   // why none was found
	Raw, Processed    [][]byte // the sample before and after the pre-processor
}

// Discover infers a schema.
func (m *Manager) Discover(ctx context.Context, may Authorize, of stream.Realm, s Sample) (*Discovery, error) {
	return nil, errors.ErrUnsupported
}
