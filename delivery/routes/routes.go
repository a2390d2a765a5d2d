// Package routes makes the routes of delivery streams of their definitions. It is where all
// destinations are known; what each needs beside its definition comes in Places.
package routes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/convert"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/httpendpoint"
	"github.com/runnel-io/runnel/delivery/destination/iceberg"
	"github.com/runnel-io/runnel/delivery/destination/kafka"
	"github.com/runnel-io/runnel/delivery/destination/objects"
	"github.com/runnel-io/runnel/delivery/destination/search"
	"github.com/runnel-io/runnel/delivery/destination/splunk"
	"github.com/runnel-io/runnel/delivery/destination/streams"
	"github.com/runnel-io/runnel/delivery/function"
	"github.com/runnel-io/runnel/delivery/internal/kinesisput"
	"github.com/runnel-io/runnel/delivery/internal/warehouse"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/delivery/reach"
	"github.com/runnel-io/runnel/delivery/secrets"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/stream"
)

// Places are what destinations are reached by.
type Places struct {
	// Buckets opens a bucket, whose objects are encrypted with a key if that is not "".
	Buckets func(bucket, kmsKey string) (destination.Store, error)
	Reach   reach.Policy // where destinations may be
	HTTP    *http.Client // that keeps to it
	// Tables are those of the catalogue of an account and region.
	Tables  func(stream.Realm) convert.Tables
	Schemas processing.Schemas      // of records, in all of them
	Home    stream.Realm            // of plain names
	AWS     aws.CredentialsProvider // of this node, for services of AWS; nil for none
	Secrets *secrets.Directory      // nil for none
	// Functions are those that processors may call; nil: there are none.
	Functions processing.Functions
	// FunctionsOf, if set, replaces Functions. It returns those that a realm's delivery streams may call.
	FunctionsOf func(stream.Realm) processing.Functions
	// Called hears of each call of a function, by the full name of the delivery stream; nil: nobody does.
	Called  func(delivery string, took time.Duration, err error)
	Iceberg *iceberg.Catalog // of tables; nil for none
	// OwnIceberg, if set, returns the catalog of a delivery stream with that full name while Iceberg is nil.
	OwnIceberg func(name string, d *definition.Definition) *iceberg.Catalog
}

// Check tells whether the places that a definition names are there, for a delivery stream of that full
// name.
func (p *Places) Check(name string, d *definition.Definition) error {
	if d.S3 != nil && d.S3.Conversion != nil && p.Tables == nil {
		return errors.New("no table catalog is available")
	}
	if d.Iceberg != nil && !p.usesOwnIceberg() || d.Channel != nil && d.Channel.Table != nil {
		if err := p.catalogFor(name); err != nil {
			return err
		}
	}
	for _, b := range []*definition.S3{d.Aside(), d.Backup} {
		if b == nil {
			continue
		}
		if _, err := p.Buckets(b.Bucket, b.KMSKey); err != nil {
			return err
		}
	}
	if d.Channel != nil && d.Channel.Table != nil {
		return nil
	}
	if d.Channel != nil {
		_, err := p.Buckets(d.Channel.Bucket, d.Channel.KMSKey)
		return err
	}
	if d.Redshift != nil {
		if err := p.checkDatabase(d.Redshift); err != nil {
			return err
		}
	}
	_, err := p.stages(name, d)
	return err
}

// stages are the processors of a definition.
func (p *Places) stages(name string, d *definition.Definition) ([]destination.Stage, error) {
	if !d.Processing.Enabled {
		return nil, nil
	}
	realm, _ := p.Home.Split(name)
	s := &processing.Surroundings{Functions: p.Functions, Delivery: p.Home.DeliveryARN(name), Region: realm.Region, Source: d.Source.StreamARN}
	if p.FunctionsOf != nil {
		s.Functions = p.FunctionsOf(realm)
	} else if s.Functions == nil || !p.ownAccount(name) { // they run as the node's user, or by its credentials
		s.Functions = function.First{}
	}
	if p.Called != nil {
		s.Functions = measured{s.Functions, func(took time.Duration, err error) { p.Called(name, took, err) }}
	}
	return processing.New(d.Processing.Processors, s)
}

// Open is a delivery.Open. It connects to nothing yet.
func (p *Places) Open(s *delivery.Stream, version int, d *definition.Definition) (*delivery.Route, error) {
	if err := d.Whole(); err != nil {
		return nil, err
	}
	if d.Mirror != nil {
		version = d.Mirror.Version
	}
	r := &delivery.Route{}
	if err := p.destination(r, s, version, d); err != nil {
		return nil, err
	}
	err := p.errorOutput(r, s, version, d)
	if err != nil {
		return nil, err
	}
	if d.Channel != nil {
		return r, p.channel(r, s, d)
	}
	if d.BackupAll {
		if r.Backup, err = p.bucket(d.Backup, s, version); err != nil {
			return nil, err
		}
	}
	if r.Stages, err = p.stages(s.Name, d); err != nil {
		return nil, err
	}
	if len(r.Stages) > 0 {
		r.Parts = processing.Parts(d.Processing.Processors)
		bytes, _ := d.To().Buffering()
		r.Patience = cmp.Or(r.Patience, time.Minute) + processing.Patience(d.Processing.Processors, bytes)
	}
	if d.S3 != nil && d.S3.Conversion != nil {
		err = p.convert(r, s, version, d.S3)
	}
	return r, err
}

// errorOutput sets the bucket for a route's dead letters. If there is none, the caller of Open must set Aside.
func (p *Places) errorOutput(r *delivery.Route, s *delivery.Stream, version int, d *definition.Definition) error {
	if d.Aside() == nil {
		return nil
	}
	store, names, err := p.store(d.Aside(), s, version)
	if err != nil {
		return err
	}
	if d.Channel != nil {
		r.Aside = setaside.New(destination.On(store, destination.Terms{Owner: d.Channel.BackupOwner}), names).Of(d.Source.StreamARN)
		return nil
	}
	aside := setaside.New(store, names).OwnedBy(p.owner(s.Name))
	r.Aside = aside
	if p.ownAccount(s.Name) { // other accounts must not read the buckets
		r.Failures = aside
	}
	if to, ok := r.To.(*warehouse.Destination); ok {
		r.Aside = &warehouse.Aside{To: to, DeadLetters: aside}
	}
	return nil
}

// destination sets where a route leads.
func (p *Places) destination(r *delivery.Route, s *delivery.Stream, version int, d *definition.Definition) (err error) {
	switch d.To().(type) {
	case *definition.HTTP, *definition.Kafka, *definition.Stream, *definition.Search, *definition.Splunk:
		r.RecordByRecord = true
	}
	switch to := d.To().(type) {
	case *definition.S3:
		r.Retry = delivery.Forever
		r.To, err = p.bucket(to, s, version)
	case *definition.HTTP:
		r.Kind, r.Retry, r.Patience = httpendpoint.Kind, to.Retry(), httpendpoint.Patience+time.Minute
		r.To, err = httpendpoint.New(to, p.Home.DeliveryARN(s.Name), p.HTTP, p.secretsOf(s))
	case *definition.Kafka:
		r.Kind, r.Retry = kafka.Kind, to.Retry()
		var d *kafka.Destination
		if d, err = kafka.NewWithTLS(to, p.Reach.Dialer(), p.Reach.TLS()); err == nil {
			r.To, r.Close = d, d.Close
		}
	case *definition.Stream:
		r.Kind, r.Retry = streams.Kind, to.Retry()
		if to.HasURL() {
			r.To, r.Patience = p.kinesis(s, to), kinesisput.Timeout
			break
		}
		var c *client.Client
		if c, err = p.cluster(to); err == nil {
			r.To, r.Close = streams.New(c, to.Name), func() { _ = c.Close() } // nothing is lost with it
		}
	case *definition.Search:
		r.Kind, r.Retry, r.Patience = search.Kind(to), to.Retry(), search.Patience+time.Minute
		r.To, err = search.New(to, p.Home.DeliveryARN(s.Name), p.HTTP, p.credentialsOf(s))
	case *definition.Splunk:
		r.Kind, r.Retry, r.Patience = splunk.Kind, to.Retry(), to.AckTimeout()+time.Minute
		r.To, err = splunk.New(to, p.HTTP, p.secretsOf(s))
	case *definition.Redshift:
		err = p.database(r, s, version, to)
	case *definition.Iceberg:
		r.Kind, r.Retry, r.Patience = iceberg.Kind, to.Retry(), 5*time.Minute
		if p.usesOwnIceberg() {
			r.To = iceberg.New(to, p.Home.DeliveryARN(s.Name), p.OwnIceberg(s.Name, d))
		} else {
			r.To, err = p.iceberg(s, to)
		}
	}
	return err
}

// ownAccount reports whether a delivery stream or channel belongs to the cluster's own account,
// in any region. Only these may use what the operator has configured.
func (p *Places) ownAccount(name string) bool {
	realm, _ := p.Home.Split(name)
	return realm.Account == p.Home.Account
}

func (p *Places) usesOwnIceberg() bool { return p.Iceberg == nil && p.OwnIceberg != nil }

// catalogFor tells why a delivery stream can not use the operator's catalog of tables, which is not
// for other accounts.
func (p *Places) catalogFor(name string) error {
	if p.Iceberg == nil {
		return errors.New("no Iceberg catalog is configured; start the nodes with --iceberg-catalog")
	}
	if !p.ownAccount(name) {
		return fmt.Errorf("only the cluster's own account, %s, can use the Iceberg catalog", p.Home.Account)
	}
	return nil
}

func (p *Places) iceberg(s *delivery.Stream, to *definition.Iceberg) (destination.Destination, error) {
	if err := p.catalogFor(s.Name); err != nil {
		return nil, err
	}
	return iceberg.New(to, p.Home.DeliveryARN(s.Name), p.Iceberg), nil
}

// secretsOf are the secrets that a delivery stream may name. The operator keeps none for other
// accounts.
func (p *Places) secretsOf(s *delivery.Stream) *secrets.Directory {
	if !p.ownAccount(s.Name) {
		return nil
	}
	return p.Secrets
}

// credentialsOf are those of the node, for delivery streams of its own account.
func (p *Places) credentialsOf(s *delivery.Stream) aws.CredentialsProvider {
	if !p.ownAccount(s.Name) {
		return nil
	}
	return p.AWS
}

// channel sets the way of the records of a channel.
func (p *Places) channel(r *delivery.Route, s *delivery.Stream, d *definition.Definition) (err error) {
	to := d.Channel
	r.Retry = delivery.Forever
	if to.Table != nil {
		r.Kind, r.Patience = iceberg.Kind, 5*time.Minute
		r.Stages = []destination.Stage{processing.NewReader(to.Table.Schema, p.Schemas).Stage}
		r.To, err = p.iceberg(s, to.Table.Iceberg())
		return err
	}
	store, err := p.Buckets(to.Bucket, to.KMSKey)
	if err != nil {
		return err
	}
	_, name := p.Home.Split(s.Name)
	keys, err := to.Keys(name, d.Source.StreamARN)
	if err != nil {
		return err
	}
	r.Stages = []destination.Stage{to.Format.Stage}
	r.To = objects.New(destination.On(store, destination.Terms{Class: to.Class, Owner: to.Owner}), keys, objects.Plain(to.Compression))
	return nil
}

// cluster is a client of the cluster that a stream is of.
func (p *Places) cluster(to *definition.Stream) (*client.Client, error) {
	dial := p.Reach.Dialer()
	options := []client.Option{client.WithGivenNodes(), client.WithRetryUnknown(), client.WithDialOptions(
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			return dial.DialContext(ctx, "tcp", address)
		}),
	)}
	if to.TLS {
		options = append(options, client.WithTLS(p.Reach.TLS()))
	}
	if to.KeyID != "" {
		options = append(options, client.WithKey(to.KeyID, string(to.Key), ""))
	}
	return client.New(to.Endpoint, options...)
}

// store opens a bucket, with the names that its objects get.
func (p *Places) store(b *definition.S3, s *delivery.Stream, version int) (destination.Store, *objectname.Namer, error) {
	store, err := p.Buckets(b.Bucket, b.KMSKey)
	if err != nil {
		return nil, nil, err
	}
	_, name := p.Home.Split(s.Name)
	names, err := b.Namer(name, version)
	return store, names, err
}

func (p *Places) bucket(b *definition.S3, s *delivery.Stream, version int) (destination.Destination, error) {
	store, names, err := p.store(b, s, version)
	if err != nil {
		return nil, err
	}
	return objectsOf(b, store, names, objects.Plain(b.Format())), nil
}

// objectsOf delivers each batch as an object, or as one for each partition.
func objectsOf(b *definition.S3, store destination.Store, names *objectname.Namer, content objects.Content) destination.Destination {
	if b.Partitions != nil {
		return objects.NewPartitioned(store, names, content)
	}
	return objects.New(store, names, content)
}

// convert has a route end in files of rows.
func (p *Places) convert(r *delivery.Route, s *delivery.Stream, version int, to *definition.S3) error {
	store, names, err := p.store(to, s, version)
	if err != nil {
		return err
	}
	realm, _ := p.Home.Split(s.Name)
	c := convert.New(*to.Conversion, p.Tables(realm))
	r.Stages = append(r.Stages, c.Stage)
	r.To = objectsOf(to, c.Store(to.Bucket, store), names, c.Content)
	return nil
}
