package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"

	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// benthos is the engine of Redpanda Connect. It takes lines by HTTP into memory, answers, and
// writes them into files; what is in memory is lost if it ends.
type benthos struct {
	program string

	addrs []string
	dir   string
}

func (b *benthos) setup(variant) string {
	return fmt.Sprintf("4.60.0, http_server, buffer in memory, batches of %d MiB or %v, gzip", fileMiB, fileAge)
}

const benthosConfig = `
http: {address: %q}
logger: {level: WARN}
input:
  http_server: {address: %q, path: /put, allowed_verbs: [POST], timeout: 60s}
buffer:
  memory: {limit: 268435456, batch_policy: {enabled: true, byte_size: %d, period: %s}}
pipeline:
  processors: [{archive: {format: lines}}, {compress: {algorithm: gzip}}]
output:
  file: {path: '%s/${! @Topic }/${! uuid_v4() }.gz', codec: all-bytes}
`

func (b *benthos) start(ctx context.Context, dir string) (harness.Servers, error) {
	var err error
	if b.addrs, err = freeport.Addrs(2); err != nil {
		return nil, err
	}
	if b.dir, err = filepath.Abs(filepath.Join(dir, "files")); err != nil {
		return nil, err
	}
	config := fmt.Sprintf(benthosConfig, b.addrs[0], b.addrs[1], fileMiB<<20, fileAge, b.dir)
	return harness.Start(ctx, b.ready, harness.Command{
		Program: b.program, Args: []string{"run", "benthos.yaml"}, Dir: dir, Files: map[string]string{"benthos.yaml": config},
	})
}

func (b *benthos) ready(ctx context.Context) error {
	_, err := harness.Get(ctx, b.addrs[0], "/ready")
	return err
}

func (b *benthos) open(_ context.Context, name string, _ load) (topic, error) {
	return &files{dir: filepath.Join(b.dir, name), to: lines{"http://" + b.addrs[1] + "/put", name}}, nil
}

// lines are posted.
type lines struct{ url, topic string }

func (l lines) Put(ctx context.Context, records []client.Record) error {
	body := make([][]byte, len(records))
	for i, r := range records {
		body[i] = r.Data
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, l.url, bytes.NewReader(bytes.Join(body, []byte("\n"))))
	if err != nil {
		return err
	}
	req.Header.Set("topic", l.topic)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	if err = errors.Join(err, resp.Body.Close()); err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status)
	}
	return err
}

func (l lines) drop(context.Context) error { return nil }
