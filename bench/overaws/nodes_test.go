package overaws

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestCallsAreSpreadOverAllEndpoints(t *testing.T) {
	for _, scheme := range []string{"http", "https"} {
		var calls [3]atomic.Int32
		cfg := Config{Encoding: "json", AccessKeyID: "dummy", SecretAccessKey: "dummy"}
		var urls []string
		for i := range calls {
			server := httptest.NewUnstartedServer(nil)
			server.Config.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if calls[i].Add(1); r.Host != server.Listener.Addr().String() {
					t.Errorf("%s got a request that was signed for %s", server.Listener.Addr(), r.Host)
				}
			})
			if scheme == "https" {
				server.StartTLS()
				cfg.TLS = server.Client().Transport.(*http.Transport).TLSClientConfig
			} else {
				server.Start()
			}
			t.Cleanup(server.Close)
			urls = append(urls, server.URL)
		}
		cfg.Endpoint = strings.Join(urls, ",")
		s, err := New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		for range 100 {
			if err := s.Delete(t.Context(), "none"); err != nil {
				t.Fatal(err)
			}
		}
		for i := range calls {
			if calls[i].Load() == 0 {
				t.Errorf("%s got no call", urls[i])
			}
		}
	}
}
