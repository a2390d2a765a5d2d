// Package redshift delivers to tables of Amazon Redshift as Firehose does: each batch is an
// object in a bucket, which a manifest names, which a COPY loads. What can not be loaded stays
// in the bucket, with its manifest below errors/manifests/.
package redshift

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/objects"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/delivery/setaside"
)

// Kind is the category of batches that are not loaded.
const Kind = "redshift-failed"

// Store is a bucket that Redshift can read.
type Store interface {
	destination.Store
	// URL is that of an object, s3://BUCKET/NAME.
	URL(name string) string
}

// Config is what a Destination is made of.
type Config struct {
	Server  *postgres.Server
	Store   Store
	Names   *objectname.Namer
	Format  pack.Format
	Command *copycommand.Command
	Role    string // by which Redshift reads the bucket
}

// Destination is a destination.Destination.
type Destination struct {
	cfg     Config
	objects *objects.Destination
}

var _ destination.Destination = (*Destination)(nil)

// New makes a Destination.
func New(cfg Config) *Destination {
	return &Destination{cfg, objects.New(cfg.Store, cfg.Names, objects.Plain(cfg.Format))}
}

// Deliver implements destination.Destination. Redshift takes a batch or does not.
func (d *Destination) Deliver(ctx context.Context, b *destination.Batch) ([]destination.Failure, error) {
	some := false
	staged := *b
	staged.Records = func(yield func(destination.Record, error) bool) {
		for r, err := range b.Records {
			some = some || err == nil
			if !yield(r, err) {
				return
			}
		}
	}
	if _, err := d.objects.Deliver(ctx, &staged); err != nil || !some {
		return nil, err
	}
	manifest, err := d.manifest(ctx, b, "manifests/")
	if err != nil {
		return nil, err
	}
	return nil, d.load(ctx, manifest)
}

// manifest stores the list of a batch's objects, and gives its URL.
func (d *Destination) manifest(ctx context.Context, b *destination.Batch, below string) (url string, err error) {
	name, err := d.cfg.Names.Records(objectname.Batch{ID: b.ID, Arrived: b.Arrived})
	if err != nil {
		return "", &destination.Error{Refused: true, Err: err}
	}
	type entry struct {
		URL       string `json:"url"`
		Mandatory bool   `json:"mandatory"`
	}
	text, err := json.Marshal(map[string][]entry{"entries": {{d.cfg.Store.URL(name), true}}})
	if err != nil {
		return "", err
	}
	name = below + name
	return d.cfg.Store.URL(name), d.cfg.Store.Put(ctx, destination.Object{Name: name, Write: func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	}})
}

func (d *Destination) load(ctx context.Context, manifest string) error {
	if strings.ContainsAny(manifest+d.cfg.Role, `'\`) { // both mean something in a text of Redshift
		return &destination.Error{Code: "Redshift.SyntaxError", Refused: true, Err: fmt.Errorf("the manifest name %s or the role contains a quote or backslash, which COPY cannot take", manifest)}
	}
	c, err := d.cfg.Server.Connect(ctx)
	if err != nil {
		return err
	}
	defer postgres.Close(ctx, c)
	statement := fmt.Sprintf("COPY %s FROM '%s' IAM_ROLE '%s' MANIFEST%s", d.cfg.Command.Target(), manifest, d.cfg.Role, d.cfg.Command.Options())
	if err := c.Exec(ctx, statement).Close(); err != nil { // Close discards rows instead of collecting them
		return &destination.Error{Code: postgres.CodeOf(err), Refused: errors.As(err, new(*pgconn.PgError)), Err: err}
	}
	return nil
}

// Aside sets aside what processors have given up, and notes the objects that are not loaded.
type Aside struct {
	To   *Destination
	Rest *setaside.Output
}

// Put takes what setaside.Output takes.
func (a *Aside) Put(ctx context.Context, b *destination.Batch, failed []destination.Failure, t setaside.Try) error {
	var rest []destination.Failure
	for i := range failed {
		switch {
		case failed[i].Kind != Kind:
			rest = append(rest, failed[i])
		case !fromDatabase(failed[i].Code):
			return fmt.Errorf("cannot stage the records in the bucket for Redshift: %s", failed[i].Message)
		}
	}
	if len(rest) > 0 {
		if err := a.Rest.Put(ctx, b, rest, t); err != nil {
			return err
		}
	}
	if len(rest) == len(failed) {
		return nil
	}
	_, err := a.To.manifest(ctx, b, "errors/manifests/")
	return err
}

// fromDatabase reports whether an error code comes from postgres.CodeOf, and so from the step after
// the object was stored. InternalError is its code for an unknown SQLSTATE.
func fromDatabase(code string) bool {
	return strings.HasPrefix(code, "Redshift.") || code == "InternalError"
}
