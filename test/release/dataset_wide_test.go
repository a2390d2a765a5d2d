//go:build release

package release

import (
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/stream"
)

// These streams have enough shards for the first release to store them in packs: dense ones
// unless the stream is encrypted.
func (d *dataset) wide() string       { return d.Name + "-wide" }
func (d *dataset) wideSecret() string { return d.Name + "-wide-secret" }

func (d *dataset) createWideStreams(s *session) {
	for _, name := range []string{d.wide(), d.wideSecret()} {
		s.settled(name, s.CreateStream(s.ctx, name, client.StreamSpec{Shards: 240}))
	}
	s.encrypt(d.wideSecret())
	d.putWide(s)
}

func (d *dataset) putWide(s *session) {
	s.t.Helper()
	for _, name := range []string{d.wide(), d.wideSecret(), d.wide(), d.wideSecret()} {
		batch := make([]client.Record, stream.MaxPutRecords)
		for i := range batch {
			key := strconv.Itoa(len(d.Records[name]) + i)
			batch[i] = client.Record{PartitionKey: key, Data: []byte(strings.Repeat(key, 1+i%40))}
		}
		results, err := s.PutMany(s.ctx, name, batch)
		check(s.t, err)
		d.acknowledged(s.t, name, batch, results, name == d.wideSecret())
	}
}
