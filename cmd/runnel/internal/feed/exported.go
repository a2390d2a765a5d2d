package feed

import (
	"encoding/json"
	"errors"

	"github.com/runnel-io/runnel/internal/core/mirror"
)

var errNotExported = errors.New(`it is not a record that this version of "runnel mirror reverse" has exported`)

// unwrapExported replaces the text of a line of an export with its record's data, and returns its key.
func (in *Record) unwrapExported() Keyer {
	var r mirror.ExportedRecord
	if json.Unmarshal(in.Text, &r) != nil || r.Version != mirror.ExportVersion {
		in.Err = &LineError{in.Line, errNotExported}
	}
	in.Text = r.Data
	return func([]byte) (string, error) { return r.PartitionKey, nil }
}
