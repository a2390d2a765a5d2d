package functionsvc

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
)

func TestWarnOfMachine(t *testing.T) {
	var out strings.Builder
	log := slog.New(slog.NewTextHandler(&out, nil))
	if warnOfMachine(log, true, nil); out.Len() > 0 {
		t.Errorf("a machine that lacks nothing got %s", &out)
	}
	warnOfMachine(log, false, errors.New("forbidden"))
	for _, want := range []string{"can read and change all of this node's files", "no /tmp", "forbidden"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the warnings lack %q: %s", want, &out)
		}
	}
}
