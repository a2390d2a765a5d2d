package objectstore

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/core/tier"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

func dummyCredentials(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", deliverytest.BucketKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", deliverytest.BucketSecret)
	t.Setenv("AWS_SESSION_TOKEN", "")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AZURE_STORAGE_KEY", deliverytest.AzureKey)
}

func TestOnlyANewDirectoryIsMadePrivate(t *testing.T) {
	existing := t.TempDir()
	noError(t, os.Chmod(existing, 0o750))
	for dir, want := range map[string]os.FileMode{existing: 0o750, existing + "/new": 0o700} {
		f, err := OpenFolder(t.Context(), Config{Location: dir})
		noError(t, err)
		info, err := os.Stat(dir)
		noError(t, errors.Join(err, f.Close()))
		if got := info.Mode().Perm(); got != want {
			t.Errorf("%s has mode %v, want %v", dir, got, want)
		}
	}
}

func TestInvalidFolders(t *testing.T) {
	t.Chdir(t.TempDir())
	dummyCredentials(t)
	for _, location := range []string{"", "file://", "ftp://b", "s3://?region=r", "s3://key:secret@b", "s3://b?token=secret", "s3://b/../c", "s3://b/c//d", "s3:/b/c", "gs:b"} {
		_, err := OpenFolder(t.Context(), Config{Location: location, Setting: "--tier-to"})
		if stream.CodeOf(err) != stream.CodeInvalidArgument || !strings.Contains(err.Error(), "--tier-to") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: %v", location, err)
		}
	}
}

func TestTieredObjects(t *testing.T) {
	dummyCredentials(t)
	for name, start := range map[string]func(*testing.T) string{
		"directory": (*testing.T).TempDir, "SeaweedFS": startS3, "Azurite": startAzure, "fake-gcs-server": startGoogle,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, err := OpenFolder(t.Context(), Config{Location: start(t)})
			noError(t, err)
			defer f.Close()
			ref := checkRoundTrip(t, f)
			checkDamage(t, f, ref)
		})
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startS3(t *testing.T) string {
	testenv.IntegrationOnly(t)
	at := deliverytest.SeaweedFS(t)
	testenv.EventuallyNoError(t, "SeaweedFS, which listens before it can store, creates the bucket", func() error {
		_, err := deliverytest.ClientOf(at).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new("tier")})
		return err
	})
	return "s3://tier/some/prefix?region=us-east-1&endpoint=" + at
}

func startAzure(t *testing.T) string {
	testenv.IntegrationOnly(t)
	at := deliverytest.Azurite(t)
	open, err := azureClient(deliverytest.AzureAccount, HTTPClient(nil))
	noError(t, err)
	container, err := open(at + "/tier")
	noError(t, err)
	_, err = container.Create(t.Context(), nil)
	noError(t, err)
	return "azblob://tier/prefix/?account=" + deliverytest.AzureAccount + "&endpoint=" + at
}

func startGoogle(t *testing.T) string {
	testenv.IntegrationOnly(t)
	testenv.Slow(t) // the server takes minutes to compile, so CI does not install it
	at := deliverytest.Google(t)
	response, err := http.Post(at+"/storage/v1/b?project=test", "application/json", strings.NewReader(`{"name":"tier"}`))
	noError(t, err)
	noError(t, response.Body.Close())
	return "gs://tier?endpoint=" + at
}

// checkRoundTrip uploads an object of more than one part, and reads each of its shards.
func checkRoundTrip(t *testing.T, f *Folder) tier.Ref {
	blocks, random := make([]stream.Block, 18), rand.NewChaCha8([32]byte{})
	ref, err := tier.Upload(t.Context(), f, "cluster/1/object", func(w *tier.Writer) (err error) {
		for i := range blocks {
			data := make([]byte, 500_000)
			_, _ = random.Read(data)
			blocks[i], err = stream.ParseBlock(stream.AppendBlock(nil, stream.BlockHeader{First: stream.Position(i + 1)}, []stream.Record{{Data: data}}))
			noError(t, err)
			noError(t, w.Add(stream.ShardID{Stream: 1, Index: uint32(i)}, blocks[i], 0))
		}
		return nil
	})
	noError(t, err)
	c := tier.NewClient(f, 0)
	defer c.Close()
	for i, want := range slices.Backward(blocks) {
		res, err := c.Read(t.Context(), ref, tier.Query{Shard: stream.ShardID{Stream: 1, Index: uint32(i)}})
		if err != nil || len(res.Blocks) != 1 || !bytes.Equal(res.Blocks[0].Encoded(), want.Encoded()) {
			t.Fatalf("shard %d: %d blocks, %v", i, len(res.Blocks), err)
		}
	}
	var names []string
	for name, err := range c.List(t.Context(), "cluster/1/obj") {
		noError(t, err)
		names = append(names, name)
	}
	if !slices.Equal(names, []string{ref.Name}) {
		t.Errorf("listed %q", names)
	}
	return ref
}

// checkDamage checks that each store's way of reporting a short or missing object is understood.
func checkDamage(t *testing.T, f *Folder, ref tier.Ref) {
	body, err := f.OpenRange(t.Context(), ref.Name, 0, ref.Bytes)
	noError(t, err)
	intact, err := io.ReadAll(body)
	noError(t, errors.Join(err, body.Close()))
	flipped := bytes.Clone(intact)
	flipped[len(flipped)/2] ^= 4
	for name, data := range map[string][]byte{"flipped": flipped, "cut-in-index": intact[:len(intact)-1], "cut-in-data": intact[:100]} {
		damaged := ref
		damaged.Name = "cluster/1/" + name
		noError(t, f.Put(t.Context(), damaged.Name, func(w io.Writer) error { _, err := w.Write(data); return err }))
		if err := tier.Verify(t.Context(), f, damaged); !errors.Is(err, tier.ErrCorrupt) || !strings.Contains(err.Error(), damaged.Name) {
			t.Errorf("%s: %v", name, err)
		}
	}
	noError(t, f.Remove(t.Context(), ref.Name))
	noError(t, f.Remove(t.Context(), ref.Name))
	if err := tier.Verify(t.Context(), f, ref); !errors.Is(err, tier.ErrMissing) {
		t.Errorf("removed: %v", err)
	}
}
