package definition

import (
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/stream"
)

// Channel is a bucket, or a table, to which a channel of the Kinesis API delivers. Records that are
// not of the format go to the backup of the definition.
type Channel struct {
	ID              string            `json:"id"`             // tells it from others of its name, in any cluster
	Role            string            `json:"role,omitempty"` // told, not used: the node has its own rights
	StreamCreatedMs int64             `json:"streamCreatedMs"`
	Format          processing.Format `json:"format"`
	Table           *ChannelTable     `json:"table,omitempty"` // instead of a bucket
	Bucket          string            `json:"bucket,omitempty"`
	Owner           string            `json:"owner,omitempty"` // the account that the bucket must be of
	BackupOwner     string            `json:"backupOwner"`     // and that of the backup
	KeyTemplate     string            `json:"keyTemplate,omitempty"`
	Compression     pack.Format       `json:"compression,omitempty"`
	Class           string            `json:"class,omitempty"` // of storage
	KMSKey          string            `json:"kmsKey,omitempty"`
	FreshnessSec    int               `json:"freshnessSec"`
	Logging         Logging           `json:"logging,omitzero"`
}

// channelMiB is how much of a shard a channel delivers at once, if it comes before the time is
// over.
const channelMiB = 16

func (c *Channel) check(string) error {
	const least, most = 300, 900
	switch {
	case c.ID == "":
		return invalid("a channel needs an ID")
	case c.FreshnessSec < least || c.FreshnessSec > most:
		return invalid("DataFreshnessInSeconds must be from %d to %d, not %d", least, most, c.FreshnessSec)
	case c.Table != nil:
		if err := c.Table.check(c.Format); err != nil {
			return err
		}
		return c.Logging.check()
	case !bucketPattern.MatchString(c.Bucket):
		return invalid("%.300q is not a valid bucket name", c.Bucket)
	case !slices.Contains([]processing.Format{processing.JSON, processing.Text, processing.Bytes}, c.Format):
		return invalid("RecordFormatType %.50s is not supported for this destination.", c.Format)
	case !slices.Contains([]pack.Format{pack.None, pack.Gzip, pack.Zstd}, c.Compression):
		return invalid("CompressionType %.50s is not supported for this destination.", c.Compression)
	}
	return c.Logging.check()
}

// Buffering implements Kind.
func (c *Channel) Buffering() (bytes int, wait time.Duration) {
	return channelMiB << 20, time.Duration(c.FreshnessSec) * time.Second
}

// Keys names the objects of the channel of that name, which are of that stream.
func (c *Channel) Keys(name, streamARN string) (*objectname.Keys, error) {
	_, of, _ := strings.Cut(streamARN, ":stream/")
	return objectname.NewKeys(objectname.KeyConfig{Template: c.KeyTemplate, Channel: name, ID: c.ID, Stream: of, Extension: c.Compression.Extension()})
}

// checkChannel is Check for the channel of that name.
func (d *Definition) checkChannel(name string) error {
	if err := stream.CheckName(name); err != nil {
		return err
	}
	if d.Backup == nil || d.Processing.Enabled || d.BackupAll {
		return invalid("a channel needs a dead-letter bucket, and cannot have processors or a backup")
	}
	if d.Channel.Table != nil {
		return nil
	}
	_, err := d.Channel.Keys(name, d.Source.StreamARN)
	return err
}
