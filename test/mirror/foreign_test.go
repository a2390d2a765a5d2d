//go:build faults

package mirror

// The sources that mirrors read through the Kinesis API. install.sh installs them.

import (
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

// installed returns the path of a file below bin.
func installed(t testing.TB, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("..", "..", "bin", name))
	must(t, err)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("%v; run test/mirror/install.sh", err)
	}
	return path
}

// foreign is a server of the Kinesis API.
type foreign struct {
	*kinesis.Client
	t       testing.TB
	addr    string
	restart func() // kills it and starts it again
}

func newForeign(t testing.TB, addr string) *foreign {
	return &foreign{Client: kinesisClient("http://"+addr, "us-east-1", anyKey), t: t, addr: addr}
}

func (f *foreign) url() string { return "http://" + f.addr }

// spawnForeign starts a server whose last argument is its port.
func spawnForeign(t testing.TB, binary string, args ...string) *foreign {
	listener, err := freeport.Listen()
	must(t, err)
	f := newForeign(t, listener.Addr().String())
	must(t, listener.Close())
	_, port, _ := net.SplitHostPort(f.addr)
	var process *processes.Process
	f.restart = func() {
		if process != nil {
			process.Kill()
		}
		process = thirdParty(binary).Spawn(t, append(args, port)...)
		testenv.Within(t, timeout, binary+" serves", func() error {
			_, err := f.ListStreams(t.Context(), &kinesis.ListStreamsInput{})
			return err
		})
	}
	f.restart()
	return f
}

func thirdParty(binary string) processes.Program {
	return processes.Program{Binary: binary, Env: append(anyKey.env(), "AWS_EC2_METADATA_DISABLED=true")}
}

func startKinesalite(t testing.TB) *foreign {
	// Its own command line listens on all addresses.
	const script = `const [, module, path, port] = process.argv; require(module)({path, shardLimit: 100}).listen(+port, "127.0.0.1")`
	return spawnForeign(t, installed(t, "mirror/node/bin/node"), "-e", script, installed(t, "mirror/node_modules/kinesalite"), t.TempDir())
}

func startMoto(t testing.TB) *foreign {
	return spawnForeign(t, installed(t, "mirror/python/bin/python"), "-m", "moto.server", "-H", "127.0.0.1", "-p")
}

// startReleaseSite starts one node of the last release without mirrors.
func startReleaseSite(t testing.TB, flags ...string) *site {
	s := newSite(t, 1, flags...)
	s.Cluster[0].Binary = installed(t, "release/f15e0d6d7c037c67192934082bdbc3a193f77b25/runnel")
	s.Start()
	return s
}

func startRelease(t testing.TB) *foreign {
	s := startReleaseSite(t)
	f := newForeign(t, s.Cluster[0].HTTP)
	f.restart = func() { s.Kill(); s.Start() }
	return f
}

// behindGateway hides all of a site but its Kinesis API, so that a mirror cannot switch to gRPC.
func behindGateway(s *site) *foreign {
	f := newForeign(s.t, startGateway(s.t, map[string]string{"Kinesis": s.Cluster[0].HTTP}))
	f.restart = func() { s.Kill(); s.Start() }
	return f
}

// startGateway returns one address for several servers, given by API. It also accepts HTTP/2, which KCL requires.
func startGateway(t testing.TB, servers map[string]string) string {
	listener, err := freeport.Listen()
	must(t, err)
	proxy := &httputil.ReverseProxy{
		Rewrite: func(*httputil.ProxyRequest) {}, Transport: &http.Transport{DisableKeepAlives: true}, ErrorLog: log.New(io.Discard, "", 0),
	}
	server := &http.Server{Protocols: new(http.Protocols), ReadHeaderTimeout: timeout, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		api, _, _ := strings.Cut(r.Header.Get("X-Amz-Target"), "_")
		if r.URL.Scheme, r.URL.Host = "http", servers[api]; r.URL.Host == "" {
			http.NotFound(w, r)
			return
		}
		proxy.ServeHTTP(w, r)
	})}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	served := make(chan error)
	go func() { served <- server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Close(); <-served })
	return listener.Addr().String()
}

// orders is the stream of these sources.
var orders = new("orders")

// changed checks the result of a call, and waits until the stream is active again.
func (f *foreign) changed(_ any, err error) {
	f.t.Helper()
	must(f.t, err)
	testenv.Eventually(f.t, "the stream is active", func() bool {
		out, err := f.DescribeStreamSummary(f.t.Context(), &kinesis.DescribeStreamSummaryInput{StreamName: orders})
		return err == nil && out.StreamDescriptionSummary.StreamStatus == types.StreamStatusActive
	})
}

func (f *foreign) create(shards int32) {
	f.changed(f.CreateStream(f.t.Context(), &kinesis.CreateStreamInput{StreamName: orders, ShardCount: &shards}))
}

func (f *foreign) split(index uint32, at stream.HashKey) {
	f.changed(f.SplitShard(f.t.Context(), &kinesis.SplitShardInput{StreamName: orders, ShardToSplit: new(stream.ShardName(index)), NewStartingHashKey: new(at.String())}))
}

func (f *foreign) merge(lower, upper uint32) {
	f.changed(f.MergeShards(f.t.Context(), &kinesis.MergeShardsInput{
		StreamName: orders, ShardToMerge: new(stream.ShardName(lower)), AdjacentShardToMerge: new(stream.ShardName(upper)),
	}))
}

// eighth returns the hash key at n eighths of the range.
func eighth(n uint64) stream.HashKey { return stream.HashKey{Hi: n << 61} }
