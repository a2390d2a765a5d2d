package recordgen

import (
	_ "embed"
	"sync"

	"github.com/runnel-io/runnel/stream"
)

// EventsText is the template of Events.
//
//go:embed events.json.tmpl
var EventsText string

// Events returns the template of a web shop's JSON events. It mixes what real events mix, so that
// it compresses as they do: constant member names, a few frequent values, attributes that belong
// to the user, skewed numbers, free text and unique IDs. State.Key is the user's ID.
var Events = sync.OnceValue(func() *Template {
	t, err := Parse(EventsText, JSON, stream.DefaultMaxRecordBytes)
	if err != nil {
		panic("recordgen: the built-in template is invalid: " + err.Error())
	}
	return t
})
