package runner

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
)

// Other nodes and later releases read these messages, so the files must never be regenerated.
func TestMessagesKeepTheirFormat(t *testing.T) {
	for name, message := range map[string]any{
		"sql.activity.response": &Activity{}, "sql.tail.request": &tailRequest{}, "sql.tail.response": &tailResponse{}, "setup.json": &setup{},
	} {
		want, err := os.ReadFile("testdata/" + name)
		if err == nil {
			err = json.Unmarshal(want, message)
		}
		if got, _ := json.Marshal(message); err != nil || !bytes.Equal(got, bytes.TrimSpace(want)) {
			t.Errorf("%s is now %s; error %v", name, got, err)
		}
	}
}
