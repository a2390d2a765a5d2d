package app

import (
	"encoding/json"
	"fmt"

	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/stream"
)

// Partition holds the applications of all realms.
const Partition kv.Partition = "sql/apps"

const (
	rowVersion    = 1
	summaryPrefix = "s/"
	changesKey    = "changes"
)

func (k Key) path() string       { return k.Realm.Account + "/" + k.Realm.Region + "/" + k.Name }
func (k Key) summaryKey() []byte { return []byte(summaryPrefix + k.path()) }
func (k Key) detailKey() []byte  { return []byte("d/" + k.path()) }
func (k Key) countKey() []byte   { return []byte("n/" + k.Realm.Account) }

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

// decodeApplication decodes the summary row and the detail row of k.
func decodeApplication(k Key, summary, detail kv.Item) (*Application, error) {
	if summary.Revision == 0 {
		return nil, stream.Errorf(stream.CodeNotFound, "Application %s under account %s not found.", k.Name, k.Realm.Account)
	}
	a := &Application{}
	if err := decodeRow(summary, &a.Summary); err != nil {
		return nil, err
	}
	if err := decodeRow(detail, &detailRow{Application: a}); err != nil {
		return nil, err
	}
	return a, nil
}
