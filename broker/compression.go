package broker

import (
	"context"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/compression"
)

// CompressionInfo describes how a stream's new records are compressed.
type CompressionInfo struct {
	Setting       compression.Setting // as chosen
	Effective     compression.Setting // None, Fast or Small
	Encrypted     bool
	NeedsFinalize bool // the cluster's format version has no compression
	Stale         bool // the metadata leader did not respond, so this may be outdated
}

// Compression describes a stream's compression. Like DescribeStream, it also works without a leader.
func (b *Broker) Compression(ctx context.Context, name string) (CompressionInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.QueryTimeout)
	defer cancel()
	stale := b.cluster.ReadBarrier(ctx) != nil
	s, ok := b.meta.Stream(name)
	switch {
	case !ok && stale:
		return CompressionInfo{}, cluster.ErrStaleMetadata
	case !ok:
		return CompressionInfo{}, b.account.NoStream(name)
	}
	return CompressionInfo{
		Setting: s.Settings().Compression, Effective: b.meta.Compression(s), Encrypted: s.Settings().KeyID != "",
		NeedsFinalize: b.meta.Topology().Version < metadata.VersionRepair, Stale: stale,
	}, nil
}

// SetCompression chooses how a stream's new records are compressed. The stream's status does not change.
func (b *Broker) SetCompression(ctx context.Context, name string, setting compression.Setting) error {
	if b.meta.Topology().Version < metadata.VersionRepair {
		// Neither a mistyped name nor a call that changes nothing may finalize a single node.
		info, err := b.Compression(ctx, name)
		if err != nil || info.NeedsFinalize && !info.Stale && setting == compression.Default {
			return err
		}
	}
	if err := b.requireCompression(ctx, setting); err != nil {
		return err
	}
	_, err := b.control.ProposeSetting(ctx, &metadata.SetCompression{Name: name, Compression: setting})
	return err
}

// requireCompression checks that the cluster can store a setting. It must run before a call is
// forwarded, because an older leader would create the stream and ignore the setting.
func (b *Broker) requireCompression(ctx context.Context, setting compression.Setting) error {
	if err := setting.Check(); err != nil {
		return err
	}
	if setting == compression.Default {
		return nil
	}
	return b.cluster.RequireVersion(ctx, metadata.VersionRepair, "choosing a stream's compression")
}
