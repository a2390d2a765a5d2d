package warehouse

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/runnel-io/runnel/internal/lib/textfile"
	"github.com/runnel-io/runnel/service/internal/lake"
	"github.com/runnel-io/runnel/stream"
)

const (
	maxManifestBytes  = 4 << 20
	maxJSONPathsBytes = 1 << 20
	maxWindowBytes    = 8 << 20 // enough for every level of zstd without --ultra or --long
)

// object is the content of an object that is being loaded.
type object struct {
	url       string
	content   io.Reader
	bytesRead uint64
}

func (o *object) Read(p []byte) (int, error) {
	n, err := o.content.Read(p)
	o.bytesRead += uint64(n)
	return n, err
}

// eachObject visits the objects under the statement's prefix, or in its manifest.
func (l *load) eachObject(ctx context.Context, visit func(context.Context, *object) error) error {
	from, err := lake.Parse(l.stmt.From)
	if err != nil {
		return err
	}
	found := false
	open := func(at lake.Location, mandatory bool) error {
		content, err := l.objects.Open(ctx, at)
		if err != nil && (mandatory || stream.CodeOf(err) != stream.CodeNotFound) {
			return err
		} else if err != nil {
			return ctx.Err()
		}
		defer content.Close()
		found = true
		return visit(ctx, &object{url: at.String(), content: content})
	}
	if l.stmt.Manifest {
		if err := l.eachEntry(ctx, from, open); err != nil || found {
			return err
		}
		return fmt.Errorf("the manifest %s lists no object that exists", from)
	}
	for o, err := range l.objects.ListPrefix(ctx, from) {
		if err == nil {
			err = open(o.Location, true)
		}
		if err != nil {
			return err
		}
	}
	if !found {
		return fmt.Errorf("no object has the prefix %s", from)
	}
	return nil
}

// eachEntry decodes a manifest's entries one at a time, because a list of tiny ones takes many times its size.
func (l *load) eachEntry(ctx context.Context, manifest lake.Location, visit func(at lake.Location, mandatory bool) error) error {
	text, err := l.readSmall(ctx, manifest, maxManifestBytes)
	if err != nil {
		return err
	}
	malformed := fmt.Errorf(`the manifest %s is not of the form {"entries": [{"url": "s3://BUCKET/KEY", "mandatory": true}]}`, manifest)
	var content struct{ Entries json.RawMessage }
	if json.Unmarshal(text, &content) != nil {
		return malformed
	}
	entries := json.NewDecoder(bytes.NewReader(content.Entries))
	if first, _ := entries.Token(); first != json.Delim('[') {
		return malformed
	}
	for entries.More() {
		var entry struct {
			URL       string
			Mandatory bool
		}
		if entries.Decode(&entry) != nil || entry.URL == "" {
			return malformed
		}
		at, err := lake.Parse(entry.URL)
		if err == nil {
			err = visit(at, entry.Mandatory)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *load) readSmall(ctx context.Context, at lake.Location, maxBytes int) ([]byte, error) {
	content, err := l.objects.Open(ctx, at)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	text, err := textfile.ReadAll(content, maxBytes)
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %s", at, describe(err))
	}
	return text, nil
}

var bzip2Magic = regexp.MustCompile(`^BZh[1-9](1AY&SY|\x17rE8P)`)

// decompress returns the text of an object. As in Redshift, the statement must name its compression.
func decompress(ctx context.Context, o *object, named string) (text io.ReadCloser, err error) {
	r := bufio.NewReader(o)
	head, err := r.Peek(10)
	if err != nil && err != io.EOF {
		return nil, err
	}
	actual := ""
	switch {
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		actual = "gzip"
	case bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")), bytes.HasPrefix(head, []byte("\x50\x2a\x4d\x18")): // pzstd begins with a skippable frame
		actual = "zstd"
	case bzip2Magic.Match(head):
		actual = "bzip2"
	}
	text, err = io.NopCloser(r), nil
	switch {
	case len(head) == 0:
	case actual != named && actual == "":
		return nil, fmt.Errorf("it is not compressed with %s; remove that option, or add MANIFEST if it is a manifest", strings.ToUpper(named))
	case actual != named:
		return nil, fmt.Errorf("it is compressed, and needs the option %s", strings.ToUpper(actual))
	case actual == "gzip":
		text, err = gzip.NewReader(r)
	case actual == "bzip2":
		text = io.NopCloser(bzip2.NewReader(r))
	case actual == "zstd":
		var d *zstd.Decoder
		if d, err = zstd.NewReader(r, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxMemory(maxWindowBytes)); err == nil {
			text = d.IOReadCloser()
		}
	}
	return cancellable{ctx, text}, err
}

// cancellable ends a read that yields no rows, for example from gigabytes of compressed white space.
type cancellable struct {
	ctx context.Context
	io.ReadCloser
}

func (c cancellable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.ReadCloser.Read(p)
}
