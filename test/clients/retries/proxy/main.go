// This program is a load balancer that loses responses. It uses only the standard library.
//
// It terminates TLS, accepts HTTP/1.1 and HTTP/2, and sends each request to a random node that accepts a connection.
// It never repeats a request that a node may have received. It prints its address, and then a line of JSON for each
// request. When its standard input ends, it finishes the requests that it holds and exits.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"sync"
	"time"
)

// The faults. Each of them resets the client's connection.
const (
	dropped = "dropped" // the reset follows the node's response
	cut     = "cut"     // the reset follows the request, and the connection to the node is closed too
	late    = "late"    // the reset comes first, so the request may reach a node together with its retry, or after it
)

const (
	maxCutDelay  = 4 * time.Millisecond
	maxLateDelay = 500 * time.Millisecond
)

// entry describes a request.
type entry struct {
	Agent      string `json:"agent"`
	Protocol   string `json:"protocol"`
	Target     string `json:"target"`
	Invocation string `json:"invocation"`
	Attempt    string `json:"attempt"`
	Fault      string `json:"fault"`
	Status     int    `json:"status"` // 0 if no node responded
}

type proxy struct {
	nodes     []string
	loss      float64
	transport *http.Transport
	serving   sync.RWMutex // each request holds a read lock
}

type connKey struct{}

func main() {
	ca := flag.String("ca", "", "PEM `file` that verifies the nodes")
	cert := flag.String("cert", "", "PEM `file` with the proxy's certificate")
	key := flag.String("key", "", "PEM `file` with the proxy's private key")
	loss := flag.Float64("loss", 0, "`fraction` of the requests that get a fault")
	flag.Parse()

	pem, err := os.ReadFile(*ca)
	if err != nil {
		log.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	p := &proxy{nodes: flag.Args(), loss: *loss, transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots}, DisableCompression: true, MaxIdleConnsPerHost: 32,
	}}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Handler: p, ConnContext: func(ctx context.Context, c net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, c.(*tls.Conn).NetConn())
	}}
	fmt.Println(listener.Addr())
	go func() { log.Fatal(server.ServeTLS(listener, *cert, *key)) }()
	_, _ = io.Copy(io.Discard, os.Stdin)
	p.serving.Lock()
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.serving.RLock()
	defer p.serving.RUnlock()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		reset(r)
		return
	}
	e := entry{
		Agent: r.UserAgent(), Protocol: r.Proto, Target: r.Header.Get("X-Amz-Target"),
		Invocation: r.Header.Get("Amz-Sdk-Invocation-Id"), Attempt: r.Header.Get("Amz-Sdk-Request"),
	}
	defer func() { _ = json.NewEncoder(os.Stdout).Encode(e) }()
	if rand.Float64() < p.loss {
		e.Fault = []string{dropped, cut, late}[rand.N(3)]
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	switch e.Fault {
	case cut:
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			WroteRequest: func(httptrace.WroteRequestInfo) { time.AfterFunc(rand.N(maxCutDelay), cancel) },
		})
	case late:
		reset(r)
		time.Sleep(rand.N(maxLateDelay))
	}
	response, content, err := p.forward(ctx, r, body)
	if err == nil {
		e.Status = response.StatusCode
	}
	if err != nil || e.Fault != "" {
		reset(r)
		return
	}
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	_, _ = w.Write(content)
}

// forward sends a request to one node. It keeps all headers, including Host, because the signature covers them.
func (p *proxy) forward(ctx context.Context, r *http.Request, body []byte) (*http.Response, []byte, error) {
	for _, i := range rand.Perm(len(p.nodes)) {
		out, err := http.NewRequestWithContext(ctx, r.Method, p.nodes[i]+r.URL.RequestURI(), bytes.NewReader(body))
		if err != nil {
			return nil, nil, err
		}
		out.Host, out.Header = r.Host, r.Header
		response, err := p.transport.RoundTrip(out)
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		content, err := io.ReadAll(response.Body)
		return response, content, errors.Join(err, response.Body.Close())
	}
	return nil, nil, errors.New("no node accepts connections")
}

// reset ends the client's connection with a TCP reset.
func reset(r *http.Request) {
	conn := r.Context().Value(connKey{}).(*net.TCPConn)
	_ = conn.SetLinger(0)
	_ = conn.Close()
}
