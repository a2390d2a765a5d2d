package routes

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/delivery/destination/redshift"
)

// database sets a route that leads to a table of PostgreSQL, or of Redshift.
func (p *Places) database(r *delivery.Route, s *delivery.Stream, version int, to *definition.Redshift) error {
	at, err := to.Database()
	if err != nil {
		return err
	}
	command, err := to.Command()
	if err != nil {
		return err
	}
	kept := p.secretsOf(s)
	server := &postgres.Server{At: at, Dial: p.Reach.Dialer().DialContext, RootCAs: p.Reach.Roots, Login: func() (user, password string, err error) {
		if !to.Kept.Enabled {
			return to.User, string(to.Password), nil
		}
		said, err := kept.Read(to.Kept.ARN, "username", "password")
		if err != nil {
			return "", "", err
		}
		return said[0], said[1], nil
	}}
	r.Retry = to.Retry()
	if !at.Redshift {
		r.Kind, r.Patience = postgres.Kind, 5*time.Minute
		d, err := postgres.New(server, p.Home.DeliveryARN(s.Name), command)
		if err != nil {
			return err
		}
		d.OpenObjectsWith(func(ctx context.Context, bucket, key string) (io.ReadCloser, error) {
			return p.openObject(ctx, s, bucket, key)
		})
		r.To = d
		return nil
	}
	store, err := p.staging(to.Bucket)
	if err != nil {
		return err
	}
	_, name := p.Home.Split(s.Name)
	names, err := to.Bucket.Namer(name, version)
	if err != nil {
		return err
	}
	d := redshift.New(redshift.Config{Server: server, Store: store, Names: names, Format: to.Bucket.Compression, Command: command, Role: to.Role})
	r.Kind, r.Patience, r.To = redshift.Kind, 15*time.Minute, d
	return nil
}

// openObject opens an object for a delivery stream. The buckets belong to the nodes' account.
func (p *Places) openObject(ctx context.Context, s *delivery.Stream, bucket, key string) (io.ReadCloser, error) {
	if !p.ownAccount(s.Name) {
		return nil, fmt.Errorf("only delivery streams of account %s can read from buckets", p.Home.Account)
	}
	store, err := p.Buckets(bucket, "")
	if err != nil {
		return nil, err
	}
	archive, ok := store.(destination.Archive)
	if !ok {
		return nil, errors.New("the buckets of this node cannot be read")
	}
	return archive.Open(ctx, key)
}

// staging is a bucket that Redshift can read.
func (p *Places) staging(b *definition.S3) (redshift.Store, error) {
	store, err := p.Buckets(b.Bucket, b.KMSKey)
	if err != nil {
		return nil, err
	}
	if s, ok := store.(redshift.Store); ok {
		return s, nil
	}
	return nil, errors.New("a Redshift destination loads only from S3 buckets; start the nodes with --delivery-to s3://?region=NAME")
}
