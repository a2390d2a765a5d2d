package benchcmd

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/lists"
)

// deliverySettings adds the settings of a delivery stream and its bucket.
func (b *bench) deliverySettings() {
	s, d, store := b.settings, &b.run.Delivery, ""
	formats := lists.Map(pack.Formats(), func(f pack.Format) string { return string(f) })
	s.Add(config.Setting{Name: "delivery", Usage: "`NAME` of an existing delivery stream to use (default: a temporary delivery stream)", Parse: cli.AnyText(&d.Name)})
	s.AddSwitch("direct", "put into the temporary delivery stream itself, instead of into a source stream", &d.Direct)
	s.Add(config.Setting{Name: "bucket", Usage: "`NAME` of an existing bucket in which to use a temporary folder (default: a temporary bucket)", Parse: cli.AnyText(&d.To.Name)})
	s.Add(config.Setting{Name: "buffer-size", Usage: "deliver when this many `MIB` are buffered, even before --buffer-for has passed", Default: "5", Parse: config.Int(&d.To.BufferMiB, 1, 128)})
	s.Add(config.Setting{Name: "buffer-for", Usage: "deliver after buffering for `DURATION`, in whole seconds, even if --buffer-size is not reached", Default: "5s", Parse: config.Duration(&d.To.BufferFor, 0, 15*time.Minute)})
	s.Add(config.Setting{Name: "compression", Usage: "compression `FORMAT` of objects: " + strings.Join(formats, ", "), Default: string(pack.None), Parse: func(text string) error {
		if strings.EqualFold(text, "none") {
			text = string(pack.None)
		}
		return config.OneOf(&d.To.Compression, formats...)(text)
	}})
	s.Add(config.Setting{Name: "object-store", Usage: "`PLACE` of the buckets, as in the nodes' --delivery-to; requires --bucket or --delivery (default: use the nodes' S3 API)", Parse: cli.AnyText(&store)})
	s.Check(func() error {
		if d.Buckets = (&nodeBuckets{bench: b}); store != "" {
			d.Buckets = storeBuckets{store}
		}
		if store != "" && d.Name == "" && d.To.Name == "" {
			return errors.New("--object-store requires --bucket or --delivery, because the load creates no bucket there")
		}
		return b.checkDelivery()
	})
}

// checkDelivery rejects settings that the load would ignore, or with which its figures would be wrong.
func (b *bench) checkDelivery() error {
	d := &b.run.Delivery
	for _, name := range []string{"stream", "shards", "direct", "bucket", "buffer-size", "buffer-for", "compression"} {
		switch {
		case !b.settings.FromFlag(name) && (name != "stream" || b.run.Stream == ""):
		case d.Name != "":
			return fmt.Errorf("--%s cannot be combined with --delivery, because an existing delivery stream keeps its source and settings", name)
		case d.Direct && (name == "stream" || name == "shards"):
			return fmt.Errorf("--%s cannot be combined with --direct, which uses no source stream", name)
		}
	}
	if strings.Contains(b.http, ",") {
		return errors.New("--http: this load takes one address; leave it out to use all nodes")
	}
	if d.To.BufferFor%time.Second != 0 {
		return fmt.Errorf("--buffer-for: %v is not a whole number of seconds", d.To.BufferFor)
	}
	return b.rejectEmpty("delivery", "bucket", "object-store")
}
