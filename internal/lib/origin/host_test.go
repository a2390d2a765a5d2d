package origin

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
)

type listenerAt struct {
	net.Listener
	ip string
}

func (l listenerAt) Addr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(l.ip), Port: 4567} }

func TestCheckForeignHost(t *testing.T) {
	hostname = func() (string, error) { return "Box.corp.example", nil }
	t.Cleanup(func() { hostname = os.Hostname })
	p := NewPolicy([]string{"https://proxy.example.com"})
	for host, local := range map[string]bool{
		"": true, "127.0.0.1:4567": true, "[::1]:4567": true, "LOCALHOST.:4567": true, "lake.s3.localhost": true, "localhost.localdomain": true,
		"runnel:4567": true, "host.docker.internal": true, "runnel.default.svc": true, "laptop.local": true, "nas.home.arpa": true,
		"localhost.localstack.cloud:4566": true, "lake.s3.localhost.localstack.cloud": true, "s3.localhost.floci.io": true, "proxy.example.com": true,
		"box.corp.example:4567": true, "dev.example.org.": true, "corp.example": false, "a.dev.example.org": false,

		"page.example:4567": false, "page.example.": false, "localhost.page.example": false, "127.0.0.1.page.example": false, "a.proxy.example.com": false,
		"000000000000.127.0.0.1:4567": true, "000000000000.proxy.example.com": true, "000000000000.com": false, "000000000000.page.example": false,
		"localstack.cloud": false, "xlocalhost.localstack.cloud": false, "localhost.localstack.cloud.page.example": false, "notlvh.me": false,
	} {
		for ip, guarded := range map[string]bool{"127.0.0.1": true, "::1": true, "0.0.0.0": false, "::": false, "10.0.0.1": false} {
			r := httptest.NewRequestWithContext(BaseContext(Named(listenerAt{ip: ip}, "Dev.example.org:4567")), http.MethodGet, "/", nil)
			r.Host = host
			if err := p.CheckForeignHost(r); (err == nil) != (local || !guarded) {
				t.Errorf("GET for %q on %s: %v", host, ip, err)
			}
			if err := NewPolicy([]string{Any}).CheckForeignHost(r); err != nil {
				t.Errorf("%q with *: %v", host, err)
			}
			if err := p.CheckRead(r); err != nil {
				t.Errorf("CheckRead rejects a client that is not a browser, for %q on %s: %v", host, ip, err)
			}
			if r.TLS = new(tls.ConnectionState); p.CheckForeignHost(r) != nil {
				t.Errorf("%q on %s is rejected with TLS", host, ip)
			}
		}
	}
}
