package awsapi

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/auth"
)

// strictServer serves in strict mode with the smallest budget, inside a synctest bubble.
func strictServer(t *testing.T, http2 bool) (*Handler, *http.Client) {
	t.Helper()
	h := New(Config{
		Services: []Service{echo(reply)}, Logger: slog.New(slog.DiscardHandler), BodyBudget: MaxBody,
		Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: anyEcho{}}),
	})
	g := &gathering{make(chan net.Conn), make(chan struct{})}
	server, ended := NewServer(h, nil), make(chan error)
	go func() { ended <- server.Serve(g) }()
	transport := &http.Transport{Protocols: new(http.Protocols), DialContext: func(context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		g.conns <- from{there, "10.0.0.1:1"}
		return here, nil
	}}
	transport.Protocols.SetHTTP1(!http2)
	transport.Protocols.SetUnencryptedHTTP2(http2)
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		_ = server.Close()
		<-ended
		time.Sleep(time.Minute) // until the server has given up every connection
	})
	return h, &http.Client{Transport: transport}
}

// anyEcho is oneKey with the right to every resource.
type anyEcho struct{ oneKey }

func (anyEcho) Key(id string) (auth.Key, bool) {
	return auth.Key{Secret: "secret", Policies: []string{`{"Statement":{"Effect":"Allow","Action":"*","Resource":"*"}}`}}, id == "KEY"
}

func signedEcho(t *testing.T, size int) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://node/", strings.NewReader(fine+strings.Repeat(" ", size)))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", typeJSON11)
	r.Header.Set("X-Amz-Target", "Test_20131202.Echo")
	return sign(t, r, "KEY")
}

func statusOf(client *http.Client, r *http.Request) int {
	res, err := client.Do(r)
	if err != nil {
		return 0
	}
	defer res.Body.Close()
	return res.StatusCode
}

// paced is a body that sends its first bytes at once, and then one byte per interval.
type paced struct {
	ctx      context.Context
	first    int
	interval time.Duration
}

func (p *paced) Read(b []byte) (int, error) {
	if p.first == 0 {
		select {
		case <-time.After(p.interval):
			p.first = 1
		case <-p.ctx.Done():
			return 0, io.ErrUnexpectedEOF
		}
	}
	n := min(len(b), p.first)
	p.first -= n
	return n, nil
}

func TestStalledBodiesDoNotBlockSignedRequests(t *testing.T) {
	madeUp := func(key string) string { return strings.Replace(signed, "AKID", key, 1) }
	for name, c := range map[string]struct {
		authorization   string
		announced, sent int
		interval        time.Duration
		screened        bool
	}{
		"unsigned":        {"", largeBody, 70_000, time.Hour, true},
		"unknown key":     {madeUp("NONE"), largeBody, 70_000, time.Hour, true},
		"wrong signature": {madeUp("KEY"), largeBody, 70_000, time.Hour, false},
		"trickle":         {madeUp("KEY"), largeBody, 70_000, 100 * time.Millisecond, false},
		"large bodies":    {madeUp("KEY"), MaxBody, earnest, time.Hour, false},
	} {
		for protocol, http2 := range map[string]bool{"HTTP1": false, "HTTP2": true} {
			t.Run(name+"/"+protocol, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					h, client := strictServer(t, http2)
					ctx, cancel := context.WithCancel(t.Context())
					for range 80 { // which ask for 256 KiB each
						r := signedEcho(t, 0).WithContext(ctx)
						r.Header.Set("Authorization", c.authorization)
						r.Body, r.GetBody, r.ContentLength = io.NopCloser(&paced{ctx, c.sent, c.interval}), nil, int64(c.announced)
						go statusOf(client, r)
						synctest.Wait()
					}
					if free := h.bodies.budget.TryAcquire(h.bodies.total); free != c.screened {
						t.Errorf("the budget is unused: %v", free)
					} else if free {
						h.bodies.budget.Release(h.bodies.total)
					}
					for _, size := range []int{0, 900_000, 0} {
						if status := statusOf(client, signedEcho(t, size)); status != http.StatusOK {
							t.Errorf("a signed request of %d bytes: status %d", size, status)
						}
						time.Sleep(time.Second)
					}
					cancel()
					time.Sleep(time.Minute)
					if !h.bodies.budget.TryAcquire(h.bodies.total) || h.bodies.uploads.Len() > 0 {
						t.Error("memory was not released")
					}
				})
			})
		}
	}
}

// A pause costs a client nothing while there is memory for everyone.
func TestSlowBodyIsServedWithoutShortage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, client := strictServer(t, false)
		r := signedEcho(t, 0)
		body, sender := io.Pipe()
		r.Body, r.GetBody = body, nil
		go func() {
			_, _ = io.WriteString(sender, fine[:5])
			time.Sleep(bodyGrace / 2)
			if status := statusOf(client, signedEcho(t, 0)); status != http.StatusOK {
				t.Errorf("the other request: status %d", status)
			}
			_, _ = io.WriteString(sender, fine[5:])
			_ = sender.Close()
		}()
		if status := statusOf(client, r); status != http.StatusOK {
			t.Errorf("status %d", status)
		}
	})
}

// In strict mode a body is not decompressed before its signature is verified.
func TestUnverifiedBodyIsNotExpanded(t *testing.T) {
	h := New(Config{Services: []Service{echo(reply)}, Guard: auth.New(auth.Config{Mode: auth.Strict, Keys: anyEcho{}})})
	bomb := packed(t, strings.Repeat(" ", MaxBody+1), gzipped)
	w := serve(h, request("POST", "Echo", bomb, header{"Content-Encoding": "gzip", "Authorization": strings.Replace(signed, "AKID", "KEY", 1)}))
	if code := raw(w, "x-amzn-ErrorType"); code != "InvalidSignatureException" {
		t.Errorf("%d %s", w.Code, code)
	}
}
