package broker

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/runnel-io/runnel/broker/internal/fetch"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/stream"
)

// FindName returns the sorted full names of the streams, or delivery streams, that have the given
// plain name in any account and region. It reads this node's copy of the metadata, which may lag.
func (b *Broker) FindName(name string, delivery bool) (matches []string) {
	home := b.account.Realm()
	match := func(full string) {
		if _, plain := home.Split(full); plain == name && !stream.Hidden(full) {
			matches = append(matches, full)
		}
	}
	if delivery {
		for _, d := range b.meta.Deliveries().All() {
			match(d.Name)
		}
	} else {
		b.meta.All(func(s *metadata.Stream) bool {
			match(s.Name)
			return true
		})
	}
	slices.Sort(matches)
	return matches
}

// Exists reports whether this node's metadata has a stream of that name.
func (b *Broker) Exists(name string) bool {
	_, ok := b.meta.Stream(name)
	return ok
}

// Latest is Lookup after a metadata read barrier.
func (b *Broker) Latest(ctx context.Context, name string) (StreamInfo, error) {
	if err := b.cluster.ReadBarrier(ctx); err != nil {
		return StreamInfo{}, err
	}
	return b.Lookup(name)
}

// Encrypts reports whether new records of a stream are encrypted.
func (b *Broker) Encrypts(name string) bool {
	s, ok := b.meta.Stream(name)
	return ok && s.Settings().KeyID != ""
}

// Numbering returns the stream.ShardInfo.NumberPrefix of a stream, and whether its clients may have sequence numbers
// that the source of a mirror has issued.
func (b *Broker) Numbering(name string) (prefix string, foreign bool) {
	s, ok := b.meta.Stream(name)
	if !ok {
		return "", false
	}
	set, shards := s.Settings(), s.Shards() // those with foreign numbers come first
	return set.NumberPrefix, set.NumberPrefix != "" || set.Mirror.Copied() && len(shards) > 0 && shards[0].OriginStart != ""
}

// ConsumerCreated returns the creation time, in seconds, that appears in a consumer's ARN, or 0 if it
// does not exist.
func (b *Broker) ConsumerCreated(of Resource) (second int64) {
	s, ok := b.meta.Stream(of.Stream)
	if !ok {
		return 0
	}
	c, ok := s.Consumer(of.Consumer, of.CreatedSec, b.cluster.MetadataTimeMs())
	if !ok {
		return 0
	}
	return c.CreatedSec
}

// ConsumerARN returns the ARN of the consumer currently registered under that name. If there is none,
// the ARN matches no consumer.
func (b *Broker) ConsumerARN(name, consumer string) string {
	return b.consumerARN(name, consumer, b.ConsumerCreated(Resource{Stream: name, Consumer: consumer}))
}

func (b *Broker) consumerARN(name, consumer string, createdSec int64) string {
	return fmt.Sprintf("%s/consumer/%s:%d", b.StreamARN(name), consumer, createdSec)
}

// Route returns a stream's open shards in hash key order and the leader of each, which is "" if
// unknown.
func (b *Broker) Route(ctx context.Context, name string) (shards []*metadata.Shard, leaders []string) {
	s, ok := b.meta.Stream(name)
	if !ok {
		return nil, nil
	}
	return s.OpenShards(), b.groups.LeadersOf(ctx, s.OpenShards())
}

// SealPage returns a signed pagination token of the given kind, valid for five minutes.
func (b *Broker) SealPage(kind string, payload []byte) string {
	return b.meta.Keyring().SealPage(kind, b.cluster.NowMs(), payload)
}

// OpenPage verifies a pagination token and returns its payload. Errors: CodeInvalidArgument,
// CodeExpiredToken.
func (b *Broker) OpenPage(kind, token string) ([]byte, error) {
	payload, _, err := b.meta.Keyring().OpenPage(kind, fetch.Unquote(token), b.cluster.NowMs())
	switch {
	case errors.Is(err, stream.ErrExpiredToken):
		return nil, stream.Errorf(stream.CodeExpiredToken, "NextToken has expired: it is valid for 300 seconds.")
	case err != nil:
		return nil, stream.Errorf(stream.CodeInvalidArgument, "Invalid NextToken.")
	}
	return payload, nil
}
