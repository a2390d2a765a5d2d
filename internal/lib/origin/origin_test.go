package origin

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestCheckOrigin(t *testing.T) {
	listed := NewPolicy([]string{"HTTPS://App.Example.com:443/", "chrome-extension://abc"})
	for text, want := range map[string][2]bool{ // by default, and with the list
		"":                                  {true, true},
		"http://localhost:3000":             {true, true},
		"https://app.localhost":             {true, true},
		"http://127.0.0.2:8080":             {true, true},
		"http://[::1]:5173":                 {true, true},
		"https://app.example.com":           {false, true},
		"chrome-extension://abc":            {false, true},
		"http://app.example.com":            {},
		"https://app.example.com:8443":      {},
		"https://app.example.com.evil.test": {},
		"http://localhost.evil.test":        {},
		"http://127.0.0.1.evil.test":        {},
		"http://evillocalhost":              {},
		"http://localhost@evil.test":        {},
		"http://0.0.0.0":                    {},
		"null":                              {},
		"*":                                 {},
	} {
		r := httptest.NewRequest(http.MethodPost, "/", nil)
		r.Header.Set("Origin", text)
		if got := [2]bool{Policy{}.CheckOrigin(r) == nil, listed.CheckOrigin(r) == nil}; got != want {
			t.Errorf("%q: allowed %v, want %v", text, got, want)
		}
		if err := NewPolicy([]string{Any}).CheckOrigin(r); err != nil {
			t.Errorf("%q with *: %v", text, err)
		}
	}
}

func TestCheckRead(t *testing.T) {
	const (
		chrome  = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"
		firefox = "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"
	)
	type header = map[string]string
	p := NewPolicy([]string{"http://node1:9090"})
	for _, c := range []struct {
		name, host string
		header     header
		allowed    bool
	}{
		{"Prometheus", "runnel-0.runnel:9090", header{"User-Agent": "Prometheus/3.5.0"}, true},
		{"Node's fetch", "runnel:9090", header{"User-Agent": "node", "Sec-Fetch-Mode": "cors"}, true},
		{"PowerShell", "runnel:9090", header{"User-Agent": "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4"}, true},
		{"Chrome after rebinding", "evil.test:9090", header{"User-Agent": chrome}, false},
		{"Firefox after rebinding", "evil.test:9090", header{"User-Agent": firefox}, false},
		{"browser, localhost", "localhost:9090", header{"User-Agent": chrome, "Sec-Fetch-Site": "none"}, true},
		{"browser, IP address", "[2001:db8::1]:9090", header{"User-Agent": chrome}, true},
		{"browser, listed host", "NODE1:9090", header{"User-Agent": chrome}, true},
		{"link on another site", "127.0.0.1:9090", header{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "document"}, true},
		{"image on another site", "127.0.0.1:9090", header{"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Dest": "image"}, false},
		{"fetch from another site", "127.0.0.1:9090", header{"Origin": "https://evil.test"}, false},
	} {
		r := httptest.NewRequest(http.MethodGet, "/metrics", nil)
		r.Host = c.host
		for name, value := range c.header {
			r.Header.Set(name, value)
		}
		if err := p.CheckRead(r); (err == nil) != c.allowed {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestCheck(t *testing.T) {
	for entry, valid := range map[string]bool{
		"*": true, "https://app.example.com": true, "http://10.0.0.5:3000/": true,
		"": false, "null": false, "app.example.com": false, "app.example.com:3000": false, "https://*.example.com": false, "https://example.com/app": false,
	} {
		if err := Check(entry); (err == nil) != valid {
			t.Errorf("%q: %v", entry, err)
		}
	}
}

// An entry that Check accepts allows the origin of the same text.
func FuzzEntry(f *testing.F) {
	f.Add("https://app.example.com:443/")
	f.Add("http://[::1%25eth0]:80")
	f.Fuzz(func(t *testing.T, entry string) {
		r := &http.Request{Header: http.Header{"Origin": {entry}}}
		if err := NewPolicy([]string{entry}).CheckOrigin(r); Check(entry) == nil && err != nil {
			t.Error(err)
		}
	})
}
