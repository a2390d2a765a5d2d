package coordinator

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker/coalesce"
	"github.com/runnel-io/runnel/broker/tailcache"
	"github.com/runnel-io/runnel/internal/host/supervise"
)

func TestPanicInTheBrokersCoreIsFatal(t *testing.T) {
	for where, call := range map[string]func(){
		"broker/coalesce.":             func() { (*coalesce.Coalescer)(nil).Serving() },
		"broker/tailcache.":            func() { (*tailcache.Cache)(nil).Resize(1) },
		"broker/internal/coordinator.": func() { (*Service)(nil).GroupLags() },
	} {
		var s supervise.Supervisor
		var fatal error
		s.Configure(supervise.Config{Logger: slog.New(slog.DiscardHandler), OnFatal: func(err error) { fatal = err }})
		if s.Service(supervise.SQL).Do(call); fatal == nil || !strings.Contains(fatal.Error(), "panic in "+where) {
			t.Errorf("after a panic in %s the node failed with %v", where, fatal)
		}
	}
}
