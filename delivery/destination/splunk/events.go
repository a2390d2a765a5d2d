package splunk

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// countEvents returns the number of events in a record, or why the record must not be sent to
// the Event endpoint. The check cannot be left to Splunk: it responds with 200 to an event with
// an unknown key, and drops that event and every later one of the request.
func countEvents(data []byte) (int, error) {
	events := json.NewDecoder(bytes.NewReader(data))
	for n := 0; ; n++ {
		var event map[string]json.RawMessage // a struct would match keys in any case
		err := events.Decode(&event)
		switch {
		case err == io.EOF && n > 0:
			return n, nil
		case err != nil:
			return 0, errors.New(`the record is not a sequence of JSON objects; send {"event": ...}, or use the Raw endpoint type`)
		}
		if err := checkEvent(event); err != nil {
			return 0, fmt.Errorf("event %d of the record %w", n+1, err)
		}
	}
}

func checkEvent(event map[string]json.RawMessage) error {
	for key := range event {
		switch key {
		case "event", "time", "host", "source", "sourcetype", "index", "fields":
		default:
			return fmt.Errorf(`has the top-level key %.100q, which makes Splunk drop it; move the key into "event" or "fields"`, key)
		}
	}
	var fields map[string]json.RawMessage
	_ = json.Unmarshal(event["fields"], &fields) // Splunk reports other types itself
	metric := fields["metric_name"] != nil && fields["_value"] != nil
	for name, value := range fields {
		if value[0] == '{' {
			return fmt.Errorf(`has an object in the field %.100q; "fields" must be flat`, name)
		}
		metric = metric || strings.HasPrefix(name, "metric_name:")
	}
	switch content := string(event["event"]); {
	case content == "" && !metric:
		return errors.New(`has no key "event"`)
	case content == "null" || content == `""`:
		return errors.New(`has an empty "event"`)
	}
	return nil
}
