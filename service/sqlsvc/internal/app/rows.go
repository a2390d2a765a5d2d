package app

import (
	"crypto/rand"
	"encoding/json"
	"fmt"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// Partition holds the applications of all realms.
const Partition kv.Partition = "sql/apps"

const rowVersion = 1

// applications keeps the summary in the main row, and the rest in a part.
var applications = resource.Definition[Application]{
	Partition: Partition, Kind: "s", Noun: "Application", Watched: true,
	NotFound: func(of stream.Realm, name string) error {
		return stream.Errorf(stream.CodeNotFound, "Application %s under account %s not found.", name, of.Account)
	},
	Quota: resource.Quota{Limit: MaxPerAccount, AllRegions: true, Exceeded: func(of stream.Realm, _ string) error {
		return stream.Errorf(stream.CodeLimitExceeded, "Account %s has reached the limit of %d applications.", of.Account, MaxPerAccount)
	}},
	Layout: resource.Layout[Application]{
		Parts: []string{"d"}, Encode: encodeApplication, Decode: decodeApplication, Unique: true,
		CountKind: "n", ChangesKey: "changes", ChangesCall: "sql.wake",
	},
}

// detailRow is an application without its summary.
type detailRow struct {
	*Application
	// Write is random, so that a writer can recognize its row after an unknown outcome.
	Write string `json:"write"`
}

func encodeRow(row any) ([]byte, error) {
	text, err := json.Marshal(row)
	if err != nil {
		return nil, fmt.Errorf("encode an application: %w", err)
	}
	return append([]byte{rowVersion}, text...), nil
}

func decodeRow(item kv.Item, row any) error {
	if len(item.Value) == 0 || item.Value[0] != rowVersion {
		return stream.Errorf(stream.CodeCorrupt, "The application row %q has a format that this version of Runnel cannot read.", item.Key)
	}
	if err := json.Unmarshal(item.Value[1:], row); err != nil {
		return stream.Wrap(stream.CodeCorrupt, err, fmt.Sprintf("The application row %q is corrupt.", item.Key))
	}
	return nil
}

func encodeApplication(a *Application) ([][]byte, error) {
	definition, err := encodeRow(a.Definition)
	if err != nil {
		return nil, err
	}
	if len(definition) > maxDefinitionBytes {
		return nil, stream.Errorf(stream.CodeInvalidArgument, "The application's code and schemas take %d bytes as JSON; the limit is %d.", len(definition), maxDefinitionBytes)
	}
	detail, err := encodeRow(detailRow{a, rand.Text()})
	if err != nil {
		return nil, err
	}
	summary, err := encodeRow(a.Summary)
	return [][]byte{summary, detail}, err
}

// decodeApplication decodes the summary row and, if it was read, the detail row.
func decodeApplication(rows []kv.Item) (*Application, error) {
	a := &Application{}
	err := decodeRow(rows[0], &a.Summary)
	if err == nil && len(rows) > 1 {
		err = decodeRow(rows[1], &detailRow{Application: a})
	}
	return a, err
}
