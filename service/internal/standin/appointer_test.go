package standin

import (
	"encoding/json"
	"testing"
)

func TestWireFormat(t *testing.T) {
	const want = `["streams.appoint",{"node":"a","groups":[0,5],"standIns":{"sql":"b"}},{"runs":["sql"]}]`
	got, err := json.Marshal([]any{callAppoint, request{"a", []uint32{0, 5}, map[string]string{"sql": "b"}}, response{[]string{"sql"}}})
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v", got, err)
	}
}
