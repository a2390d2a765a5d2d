package deliverysvc

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
)

func TestDeliveryRunsWithoutAnUnreadableVersion(t *testing.T) {
	var logged strings.Builder
	s, err := runningStream(&broker.Delivery{
		Version: 3, Definition: []byte(`{"s3":{"prefix":"third/"}}`), Previous: []byte("?"), Older: []metadata.Replaced{{Definition: []byte(`{"s3":{"prefix":"first/"}}`)}},
	}, slog.New(slog.NewTextHandler(&logged, nil)))
	if err != nil || len(s.Earlier) != 2 || s.Earlier[0] != nil || s.Earlier[1].S3.Prefix != "first/" {
		t.Fatalf("earlier versions %v, %v", s.Earlier, err)
	}
	if !strings.Contains(logged.String(), "version=2") {
		t.Errorf("the log has %q", logged.String())
	}
}
