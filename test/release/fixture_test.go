//go:build release

package release

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/backup"
	"github.com/runnel-io/runnel/backup/location"
	restoring "github.com/runnel-io/runnel/backup/restore"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/keyring"
	server "github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/objectstore"
	"github.com/runnel-io/runnel/service/deliverysvc"
)

// fixturePath names an archive of what the first release has written:
//
//	data/          a data directory after a crash, with records in tables and in the log
//	backup/        a backup of the same state
//	buckets/       what has been delivered
//	keyring.json   the key ring
//	expected.json  a fixture, which says what the above hold
//
// Its keys were generated for it and protect nothing else.
const fixturePath = "testdata/00351e0.zip"

type fixture struct {
	Written    time.Time
	Data       *dataset
	Seen, Keys document
}

var writeFixture = flag.Bool("write-fixture", false, "let TestWriteFixture replace "+fixturePath)

// TestWriteFixture builds the first release and generates the fixture with it. Never run it to make
// TestFirstReleaseFixture pass: that test's failures mean that users' data is affected.
//
//	go test -tags grpcnotrace,release ./test/release -run TestWriteFixture -write-fixture
func TestWriteFixture(t *testing.T) {
	if !*writeFixture {
		t.Skip("needs -write-fixture")
	}
	released := firstRelease.program(t)
	n := newNode(t, newSite(t, firstRelease), "dev")
	n.start(released)
	admin := n.createAdminKey()
	f := fixture{Data: newDataset("first")}
	f.Data.populate(n.connect(admin), firstRelease)
	f.Data.createWideStreams(n.connect(admin))
	n.Stop()
	n.start(released)
	s := n.connect(admin)
	f.Data.put(s, f.Data.orders(), false)
	f.Seen, f.Keys = f.Data.observe(s), listKeys(s)
	backup := n.backUp()
	n.Kill()
	f.Written = time.Now()

	dir := t.TempDir()
	for name, from := range map[string]string{"data": n.Dir, "backup": backup, "buckets": n.site.buckets, ".": filepath.Dir(n.site.keyring)} {
		check(t, os.CopyFS(filepath.Join(dir, name), os.DirFS(from)))
	}
	expected, err := json.Marshal(f)
	check(t, err)
	writeFile(t, filepath.Join(dir, "expected.json"), string(expected))
	var zipped bytes.Buffer
	archive := zip.NewWriter(&zipped)
	check(t, archive.AddFS(os.DirFS(dir)))
	check(t, archive.Close())
	writeFile(t, fixturePath, zipped.String())
}

// TestFirstReleaseFixture opens the first release's data without building that release.
func TestFirstReleaseFixture(t *testing.T) {
	t.Parallel()
	current := currentProgram(t)

	t.Run("data directory", func(t *testing.T) {
		t.Parallel()
		f, dir, n := openFixture(t)
		n.Dir = filepath.Join(dir, "data")
		checkHasPacks(t, n.Dir)
		s, stop := n.serveInProcess(auth.Form)
		diffDocuments(f.Seen, f.Data.observe(s)).wantNone(t)
		diffDocuments(f.Keys, listKeys(s)).wantNone(t)
		f.Data.resume(s)
		f.Data.shortenBuffers(s)
		stop()

		s, stop = n.serveInProcess(auth.Strict)
		f.Data.checkKeys(s)
		stop()

		s, stop = n.serveInProcess(auth.Form)
		f.Data.waitAllDelivered(s)
		check(t, s.Finalize(s.ctx, metadata.ProgramVersion))
		f.Data.putWide(s)
		f.Data.resume(s)
		stop()
		s, stop = n.serveInProcess(auth.Form)
		f.Data.observe(s)
		stop()
		current.MustRun(t, "inspect", n.Dir)
	})

	t.Run("backup", func(t *testing.T) {
		t.Parallel()
		f, dir, n := openFixture(t)
		current.MustRun(t, "backup", "verify", filepath.Join(dir, "backup"))
		from, err := location.Open(t.Context(), filepath.Join(dir, "backup"))
		check(t, err)
		manifest, err := backup.Load(t.Context(), from, "")
		check(t, err)
		_, err = restoring.Run(t.Context(), restoring.Config{From: from, Manifest: manifest, Dir: n.Dir, Random: rand.Reader, Now: n.now})
		check(t, err)
		s, stop := n.serveInProcess(auth.Form)
		diffDocuments(f.Seen, f.Data.observe(s)).wantNone(t)
		f.Data.shortenBuffers(s)
		n.CLI().MustRun(t, "delivery", "resume", "--all")
		f.Data.resume(s)
		f.Data.waitAllDelivered(s)
		stop()
		current.MustRun(t, "inspect", n.Dir)
	})
}

// openFixture extracts the fixture to dir. It returns a node at the fixture's site, with an empty
// data directory and a clock that continues a minute after the fixture was written.
func openFixture(t *testing.T) (f fixture, dir string, n *node) {
	t.Helper()
	archive, err := zip.OpenReader(fixturePath)
	check(t, err)
	defer archive.Close()
	dir = t.TempDir()
	check(t, os.CopyFS(dir, archive))
	expected, err := os.ReadFile(filepath.Join(dir, "expected.json"))
	check(t, err)
	decoder := json.NewDecoder(bytes.NewReader(expected))
	decoder.UseNumber()
	decoder.DisallowUnknownFields()
	check(t, decoder.Decode(&f))

	n = newNode(t, site{keyring: filepath.Join(dir, "keyring.json"), buckets: filepath.Join(dir, "buckets")}, "dev")
	check(t, os.Chmod(n.site.keyring, 0o600))
	n.Program, n.clockOffset = currentProgram(t), time.Until(f.Written.Add(time.Minute))
	return f, dir, n
}

// serveInProcess runs the working tree's code on the node, with the node's clock. By the machine's
// clock the fixture's records and keys have expired, and the binary has no setting for the time.
// The session's gRPC calls are unsigned, because the Go client signs with the machine's clock.
func (n *node) serveInProcess(mode auth.Mode) (s *session, stop func()) {
	n.t.Helper()
	listen := func(address string) net.Listener {
		l, err := net.Listen("tcp", address)
		check(n.t, err)
		return l
	}
	logger := slog.New(slog.NewTextHandler(n.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	keys, err := keyring.Open(n.site.keyring, logger)
	check(n.t, err)
	buckets, err := objectstore.Open(n.t.Context(), objectstore.Config{Location: n.site.buckets})
	check(n.t, err)
	running, err := server.Start(n.t.Context(), server.Config{
		DataDir: n.Dir, HTTP: listen(n.HTTP), GRPC: listen(n.GRPC), Auth: mode, Keys: keys, Logger: logger,
		Broker: broker.Config{Now: n.now}, Delivery: deliverysvc.Config{Buckets: buckets.Bucket},
	})
	check(n.t, err)
	stop = sync.OnceFunc(func() {
		if err := running.Close(context.Background()); err != nil {
			n.t.Errorf("stop the node: %v", err)
		}
	})
	n.t.Cleanup(stop)
	ctx, cancel := context.WithTimeout(n.t.Context(), testenv.WaitTimeout)
	defer cancel()
	check(n.t, running.Ready(ctx))
	s = n.connect(client.NewKey{})
	s.key = anyKey
	return s, stop
}
