//go:build release

package release

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/client"
)

// fixturePath names an archive of what the release has written:
//
//	data/          a data directory after a crash, with records in tables and in the log
//	backup/        a backup of the same state
//	buckets/       what has been delivered or uploaded
//	tier/          tiered storage, if the release has it
//	keyring.json   the key ring
//	expected.json  a fixture, which says what the above hold
//
// Its keys were generated for it and protect nothing else.
func (r release) fixturePath() string { return filepath.Join("testdata", r.String()+".zip") }

type fixture struct {
	Written    time.Time
	Data       *dataset
	Seen, Keys document

	// The first release's fixture lacks these.
	Admin   client.NewKey
	Objects map[string]objectMetadata // by path below buckets/
}

var writeFixture = flag.String("write-fixture", "", "let TestWriteFixture replace the fixture of the release with this short `commit`")

// TestWriteFixture builds a release and generates its fixture with it. Never run it to make a test of a
// fixture pass: such a failure means that users' data is affected.
//
//	go test -tags grpcnotrace,release ./test/release -run TestWriteFixture -write-fixture 7b90a02
func TestWriteFixture(t *testing.T) {
	lastRelease.skipIfShort(t)
	if *writeFixture == "" {
		t.Skip("needs -write-fixture")
	}
	i := slices.IndexFunc(allReleases, func(r release) bool { return r.String() == *writeFixture })
	if i < 0 {
		t.Fatalf("-write-fixture must be one of %v", allReleases)
	}
	r := allReleases[i]
	data, s := populateStandalone(t, r)
	f, n := fixture{Data: data, Admin: s.key}, s.node
	data.createWideStreams(s)
	n.Stop()
	n.Start()
	s = n.connect(f.Admin)
	data.put(s, data.orders(), false)
	folders := map[string]string{"data": n.Dir, "buckets": n.site.buckets, ".": filepath.Dir(n.site.keyring)}
	if r.hasServices() {
		data.writeRound(s) // so that the log has commands of every service
		folders["tier"] = n.site.tier
	}
	f.Seen, f.Keys = data.observe(s), listKeys(s)
	folders["backup"] = n.backUp()
	n.Kill()
	check(t, os.RemoveAll(filepath.Join(n.Dir, "function-cache"))) // It has paths of this machine.
	f.Written, f.Objects = time.Now(), readObjectMetadata(t, n.site.buckets)

	dir := t.TempDir()
	for name, from := range folders {
		check(t, os.CopyFS(filepath.Join(dir, name), os.DirFS(from)))
	}
	expected, err := json.Marshal(f)
	check(t, err)
	writeFile(t, filepath.Join(dir, "expected.json"), string(expected))
	var zipped bytes.Buffer
	archive := zip.NewWriter(&zipped)
	check(t, archive.AddFS(os.DirFS(dir)))
	check(t, archive.Close())
	writeFile(t, r.fixturePath(), zipped.String())
}

// TestFirstReleaseFixture opens the first release's data without building that release.
func TestFirstReleaseFixture(t *testing.T) {
	t.Parallel()
	current := currentProgram(t)

	t.Run("data directory", func(t *testing.T) {
		t.Parallel()
		f, dir, n := openFixture(t, firstRelease)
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
		f, dir, n := openFixture(t, firstRelease)
		n.restoreInProcess(filepath.Join(dir, "backup"))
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

// TestFixtures opens the data of each later release without building it, and continues its unfinished work.
func TestFixtures(t *testing.T) {
	t.Parallel()
	for _, r := range allReleases {
		if r != firstRelease {
			t.Run(r.String()+"/data directory", func(t *testing.T) { testStoredDirectory(t, r) })
			t.Run(r.String()+"/backup", func(t *testing.T) { testStoredBackup(t, r) })
		}
	}
}

func testStoredDirectory(t *testing.T, r release) {
	t.Parallel()
	f, dir, n := openFixture(t, r)
	n.Dir = filepath.Join(dir, "data")
	_, stop := n.serveInProcess(auth.Strict)
	s := n.connect(f.Admin)
	f.Data.checkOnlyInTier(s)
	diffDocuments(f.Seen, f.Data.observe(s)).wantNone(t)
	diffDocuments(f.Keys, listKeys(s)).wantNone(t)
	f.Data.checkKeys(s)
	f.Data.resume(s)
	f.Data.shortenBuffers(s)
	stop()

	_, stop = n.serveInProcess(auth.Strict)
	s = n.connect(f.Admin)
	f.Data.waitAllDelivered(s)
	if r.format < metadata.ProgramVersion {
		check(t, s.Finalize(s.ctx, metadata.ProgramVersion))
		f.Data.resume(s)
	}
	f.Data.putWide(s)
	f.Data.observe(s)
	f.Data.finishEvents(s)
	stop()
	n.MustRun(t, "inspect", n.Dir)
}

func testStoredBackup(t *testing.T, r release) {
	t.Parallel()
	f, dir, n := openFixture(t, r)
	n.site.tier = t.TempDir()
	n.restoreInProcess(filepath.Join(dir, "backup"))
	_, stop := n.serveInProcess(auth.Strict)
	s := n.connect(n.createAdminKey())
	diffDocuments(f.Seen.inBackups(), f.Data.observe(s)).wantNone(t)
	f.Data.shortenBuffers(s)
	n.CLI().MustRun(t, "cluster", "resume")
	f.Data.resume(s)
	f.Data.waitAllDelivered(s)
	f.Data.observe(s)
	f.Data.finishEvents(s)
	stop()
	n.MustRun(t, "inspect", n.Dir)
}

// openFixture extracts a release's fixture to dir. It returns a node at the fixture's site, with an empty
// data directory and a clock that continues a minute after the fixture was written.
func openFixture(t *testing.T, r release) (f fixture, dir string, n *node) {
	t.Helper()
	archive, err := zip.OpenReader(r.fixturePath())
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

	at := site{keyring: filepath.Join(dir, "keyring.json"), buckets: filepath.Join(dir, "buckets")}
	if r.hasServices() {
		at.tier = filepath.Join(dir, "tier")
	}
	writeObjectMetadata(t, at.buckets, f.Objects)
	n = newNode(t, at, "dev")
	check(t, os.Chmod(n.site.keyring, 0o600))
	n.Program = currentProgram(t)
	n.clockOffset.Store(int64(time.Until(f.Written.Add(time.Minute))))
	return f, dir, n
}

// objectMetadata is the part of an uploaded object that a zip file drops. The attribute is valid only
// with the exact modification time.
type objectMetadata struct {
	Attribute string
	Modified  time.Time
}

const objectAttribute = "user.runnel.s3"

func readObjectMetadata(t *testing.T, buckets string) map[string]objectMetadata {
	t.Helper()
	objects, value := map[string]objectMetadata{}, make([]byte, 4<<10)
	check(t, filepath.Walk(buckets, func(path string, info fs.FileInfo, err error) error {
		if size, absent := unix.Getxattr(path, objectAttribute, value); err == nil && absent == nil {
			objects[strings.TrimPrefix(path, buckets)] = objectMetadata{string(value[:size]), info.ModTime()}
		}
		return err
	}))
	return objects
}

func writeObjectMetadata(t *testing.T, buckets string, objects map[string]objectMetadata) {
	t.Helper()
	for name, object := range objects {
		path := filepath.Join(buckets, name)
		if err := unix.Setxattr(path, objectAttribute, []byte(object.Attribute), 0); err != nil {
			t.Fatalf("restore the metadata of %s: %v; set TMPDIR to a file system that has extended attributes", path, err)
		}
		check(t, os.Chtimes(path, object.Modified, object.Modified))
	}
}
