package alarm

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/internal/lib/lists"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

const (
	configurationItem = "ConfigurationUpdate"
	stateItem         = "StateUpdate"
	actionItem        = "Action"

	historyKind = "history"
	// maxHistory is how many items each alarm keeps. A count bounds the storage of one that flaps.
	maxHistory = 100
)

// ItemTypes are the values of Item.Type.
var ItemTypes = []string{configurationItem, stateItem, actionItem}

// Item is an entry in an alarm's history. It is stored as JSON.
type Item struct {
	Alarm   string `json:"alarm"`
	TimeMs  int64  `json:"timeMs"`
	Type    string `json:"type"`
	Summary string `json:"summary"`
	Data    string `json:"data"` // JSON
}

// historyKey orders the items of all alarms in a realm by time.
func (a *Alarm) historyKey(ms int64) []byte {
	return kvdoc.Key(historyKind, a.Realm, fmt.Sprintf("%015d", ms), a.ID)
}

// record adds a history item to txn. It returns the item's time, which no other item of the alarm has.
func (m *Manager) record(a *Alarm, txn *kv.Txn, itemType, summary string, data object) (ms int64) {
	ms = m.env.Now().UnixMilli()
	if n := len(a.HistoryMs); n > 0 {
		ms = max(ms, a.HistoryMs[n-1]+1)
	}
	kvdoc.Put(txn, a.historyKey(ms), Item{a.Name, ms, itemType, fmt.Sprintf("%.255s", summary), data.String()})
	if a.HistoryMs = append(a.HistoryMs, ms); len(a.HistoryMs) > maxHistory {
		txn.Delete = append(txn.Delete, a.historyKey(a.HistoryMs[0]))
		a.HistoryMs = a.HistoryMs[1:]
	}
	return ms
}

// History returns a page of the items that keep accepts, for one alarm or, if name is "", for all. A call
// examines a limited number of items, so a page can be short although another follows.
func (m *Manager) History(ctx context.Context, realm stream.Realm, name string, page resource.Page, keep func(*Item) bool) (items []*Item, next string, err error) {
	rows, next, err := m.historyRows(ctx, realm, name, page)
	if err != nil {
		return nil, "", err
	}
	for i, row := range rows {
		item, err := kvdoc.Decode[Item](row)
		switch {
		case err != nil:
			return nil, "", err
		case item == nil || !keep(item):
		case len(items) == page.Limit:
			return items, string(rows[i-1].Key), nil
		default:
			items = append(items, item)
		}
	}
	return items, next, nil
}

// historyRows returns the rows that follow page.After, without the realm's prefix in their keys.
func (m *Manager) historyRows(ctx context.Context, realm stream.Realm, name string, page resource.Page) (rows []kv.Item, next string, err error) {
	prefix := kvdoc.Key(historyKind, realm, "")
	if name == "" {
		page.Limit = 5 * maxHistory
		return kvdoc.Partition{Store: m.env.KV, Name: partition}.List(ctx, prefix, page)
	}
	a, err := m.Stored.Get(ctx, realm, name)
	if stream.CodeOf(err) == stream.CodeNotFound {
		return nil, "", nil
	} else if err != nil {
		return nil, "", err
	}
	keys, onward := lists.Map(a.HistoryMs, a.historyKey), 1
	if page.Reverse {
		slices.Reverse(keys)
		onward = -1
	}
	keys = slices.DeleteFunc(keys, func(key []byte) bool {
		return page.After != "" && cmp.Compare(string(key[len(prefix):]), page.After) != onward
	})
	if len(keys) == 0 {
		return nil, "", nil
	}
	rows, err = m.env.KV.Lookup(ctx, partition, keys)
	for i := range rows {
		rows[i].Key = keys[i][len(prefix):]
		if len(rows) < len(keys) { // a lookup can end early
			next = string(rows[i].Key)
		}
	}
	return rows, next, err
}
