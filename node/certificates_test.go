package node

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/internal/host/peer"
	"github.com/runnel-io/runnel/node/observe"
)

func TestCertificatesThatExpire(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), time.Now()
	const day = 24 * time.Hour
	if err := cert.MakeAuthorities(dir, 365*day, now); err != nil {
		t.Fatal(err)
	}
	soon, err := cert.Make(dir, dir, cert.Spec{Kind: cert.Server, Name: "one", Life: 29 * day}, now)
	if err != nil {
		t.Fatal(err)
	}
	later, err := cert.Make(dir, dir, cert.Spec{Kind: cert.Node, Name: "one", Life: 31 * day}, now)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	n := &Node{log: slog.New(slog.NewTextHandler(&log, nil)), cfg: Config{
		GRPCTLS: &grpcapi.TLS{CertFile: soon.Cert, KeyFile: soon.Key}, PeerTLS: &peer.TLS{CertFile: later.Cert, KeyFile: later.Key, CAFile: dir + "/node-ca.crt"},
	}}
	n.warnOfExpiry(now)
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "setting=grpc-tls-cert") {
		t.Errorf("29 days before a certificate expires the log says\n%s", text)
	}

	registry := observe.NewRegistry()
	observe.RegisterCertificates(registry, n.certificates)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	told := map[string]int64{}
	for _, f := range families {
		if f.GetName() == "runnel_certificate_expiry_timestamp_seconds" {
			for _, m := range f.GetMetric() {
				told[m.GetLabel()[0].GetValue()] = int64(m.GetGauge().GetValue())
			}
		}
	}
	if len(told) != 3 || told["grpc-tls-cert"] != now.Add(29*day).Unix() || told["peer-cert"] != now.Add(31*day).Unix() || told["peer-ca"] != now.Add(365*day).Unix() {
		t.Errorf("told are %v", told)
	}
}
