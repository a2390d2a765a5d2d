package remote

import (
	"fmt"
	"unicode/utf8"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
)

// JSON reports whether --output is json.
func (r *Remote) JSON() bool { return r.Config.Output == "json" }

// Say tells a person what happened. With --output json standard output holds
// the JSON alone, so it goes to standard error.
func (r *Remote) Say(format string, args ...any) {
	w := r.Out
	if r.JSON() {
		w = r.Err
	}
	fmt.Fprintf(w, format+"\n", args...)
}

// Done returns err, and says what happened if it is nil.
func (r *Remote) Done(err error, format string, args ...any) error {
	if err == nil {
		r.Say(format, args...)
	}
	return err
}

// Result prints view with --output json, and otherwise a sentence.
func (r *Remote) Result(view any, format string, args ...any) error {
	if r.JSON() {
		return cli.PrintJSON(r.Out, view)
	}
	return r.Done(nil, format, args...)
}

// List prints views as a JSON array or as a table. The sentence none replaces an empty table.
func List[V any](r *Remote, views []V, none string, header []string, row func(*cli.Table, V)) error {
	if r.JSON() || len(views) == 0 {
		return r.Result(append([]V{}, views...), "%s", none)
	}
	t := cli.NewTable(r.Out, header...)
	for _, v := range views {
		row(t, v)
	}
	return t.Flush()
}

// Views converts each item. The result is never nil, so that it is an array in JSON.
func Views[T, V any](items []T, view func(T) V) []V {
	views := make([]V, len(items))
	for i, item := range items {
		views[i] = view(item)
	}
	return views
}

// RecordView is a record as --output json shows it.
type RecordView struct {
	Shard        string  `json:"shard"`
	Sequence     string  `json:"sequence"`
	Arrived      string  `json:"arrived"`
	PartitionKey string  `json:"partitionKey"`
	Data         *string `json:"data,omitempty"` // nil if it is not text
	DataBase64   []byte  `json:"dataBase64,omitempty"`
}

// ViewOfRecord describes a record of a shard.
func ViewOfRecord(shard string, r client.StoredRecord) RecordView {
	v := RecordView{Shard: shard, Sequence: r.Sequence.String(), Arrived: cli.Moment(r.Arrived()), PartitionKey: r.PartitionKey}
	if utf8.Valid(r.Data) {
		text := string(r.Data)
		v.Data = &text
	} else {
		v.DataBase64 = r.Data
	}
	return v
}
