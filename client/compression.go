package client

import (
	"cmp"
	"context"
	"slices"

	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// Compression is how the cluster compresses a stream's new records. Readers get the same records
// with every setting.
type Compression string

// The compression settings. "" means CompressionDefault.
const (
	CompressionDefault Compression = "default" // fast, or none while the stream is encrypted
	CompressionNone    Compression = "none"
	CompressionFast    Compression = "fast"
	CompressionSmall   Compression = "small" // stores fewer bytes, and uses more CPU time
)

// compressions is indexed by runnelv1.Compression.
var compressions = []Compression{CompressionDefault, CompressionNone, CompressionFast, CompressionSmall}

// message returns -1 for an unknown setting, which the server rejects.
func (c Compression) message() runnelv1.Compression {
	return runnelv1.Compression(slices.Index(compressions, cmp.Or(c, CompressionDefault)))
}

func compressionOf(m runnelv1.Compression) Compression {
	if m < 0 || int(m) >= len(compressions) {
		return Compression(m.String()) // from a newer server
	}
	return compressions[m]
}

// CompressionInfo describes a stream's compression.
type CompressionInfo struct {
	Setting       Compression // as chosen
	Effective     Compression // what applies to new records; never CompressionDefault
	Encrypted     bool        // new records are encrypted
	NeedsFinalize bool        // nothing is compressed until an operator runs "runnel cluster finalize"
	Stale         bool        // see StreamInfo.Stale
}

// Compression returns how a stream's new records are compressed. For the ratio, divide
// UncompressedBytes by Bytes in the response of Caps().GetStreamSize.
func (c *Client) Compression(ctx context.Context, name string) (CompressionInfo, error) {
	resp, err := runnelv1.NewCompressionServiceClient(serviceConn{c}).GetCompression(ctx, &runnelv1.GetCompressionRequest{Stream: name})
	if err != nil {
		return CompressionInfo{}, err
	}
	return CompressionInfo{
		Setting: compressionOf(resp.GetSetting()), Effective: compressionOf(resp.GetEffective()),
		Encrypted: resp.GetEncrypted(), NeedsFinalize: resp.GetNeedsFinalize(), Stale: resp.GetStale(),
	}, nil
}

// SetCompression chooses how a stream's new records are compressed. The stream stays ACTIVE.
//
// Compressed sizes can reveal what encrypted records contain, so encrypting a stream resets
// CompressionFast and CompressionSmall to the default. Choose again afterwards to accept that risk.
func (c *Client) SetCompression(ctx context.Context, name string, setting Compression) error {
	req := &runnelv1.SetCompressionRequest{Stream: name, Setting: setting.message()}
	_, err := runnelv1.NewCompressionServiceClient(serviceConn{c}).SetCompression(ctx, req)
	return err
}
