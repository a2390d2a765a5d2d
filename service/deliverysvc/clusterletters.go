package deliverysvc

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/datakeys"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/setaside"
	"github.com/runnel-io/runnel/internal/aws/envelope"
	"github.com/runnel-io/runnel/internal/config/appconfig"
	"github.com/runnel-io/runnel/internal/host/supervise"
	"github.com/runnel-io/runnel/internal/lib/metric"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/service/deliverysvc/internal/letterstore"
	"github.com/runnel-io/runnel/service/internal/jobs"
	"github.com/runnel-io/runnel/stream"
)

// This file connects delivery streams to the dead letters that the cluster keeps.

const (
	clusterFolder = "cluster/"
	// clusterPrefix makes the names of objects sort by the arrival of their first records.
	clusterPrefix = clusterFolder + "!{timestamp:yyyyMMdd'T'HHmmss.SSS}/!{firehose:error-output-type}/"

	censusInterval = 10 * time.Second
	censusTimeout  = time.Minute
)

func (s *Service) registerClusterLetters(r *service.Registry) {
	s.letters = letterstore.New(letterstore.Config{
		KV: s.env.KV, Keys: s.env.Keys, AwaitBackup: s.catalog.AwaitBackup,
		StreamCap:  cmp.Or(s.DeadLetterCaps.StreamBytes, appconfig.DefaultDeadLetterStreamBytes),
		AccountCap: cmp.Or(s.DeadLetterCaps.AccountBytes, appconfig.DefaultDeadLetterAccountBytes),
	})
	s.registerLetterServer(r)
	r.Metrics().MustRegister(&metric.Collector[letterstore.Usage]{Items: s.eachUsage, Metrics: []metric.Scraped[letterstore.Usage]{
		metric.Gauge("runnel_delivery_dead_letter_records", "Dead letters that the cluster keeps.", deliveryLabels,
			func(u letterstore.Usage) float64 { return float64(u.Records) }),
		metric.Gauge("runnel_delivery_dead_letter_bytes", "Stored size of the dead letters that the cluster keeps.", deliveryLabels,
			func(u letterstore.Usage) float64 { return float64(u.Bytes) }),
		metric.Gauge("runnel_delivery_dead_letter_cap_ratio", "Used fraction of the delivery stream's or its account's cap on dead letters, whichever is larger. From 1, a record that fails makes delivery wait.",
			deliveryLabels, letterstore.Usage.Ratio),
	}})
}

// placeDeadLetters marks a new definition whose error bucket cannot be checked, because the cluster has no bucket storage.
func (s *Service) placeDeadLetters(d *definition.Definition) {
	if s.BucketsUnshared() && d.BucketUse() == "" && d.ErrorBucket() != nil {
		d.DeadLettersInCluster = true
	}
}

// acceptClusterLetters rejects a definition without an error bucket while an older node could get it.
func (s *Service) acceptClusterLetters(d *definition.Definition) error {
	if d.Aside() != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), claimTimeout)
	defer cancel()
	return s.broker.Cluster().RequireVersion(ctx, metadata.VersionStrictAuth, "delivery without a bucket for dead letters (S3Configuration and --delivery-to)")
}

// lettersInCluster reports whether this node gives the dead letters of a definition to the cluster. It also does
// for a delivery stream that had bucket storage: on a single node that has since got peers, or before a restore.
func (s *Service) lettersInCluster(d *definition.Definition) bool {
	return d.Aside() == nil || s.BucketsUnshared() && d.BucketUse() == "" && s.canKeepLetters()
}

func (s *Service) ownerOf(d *broker.Delivery) letterstore.Owner {
	realm, _ := s.env.Home.Split(d.Name)
	return letterstore.Owner{ID: d.ID, CreatedMs: d.CreatedMs, Account: realm.Account}
}

func (s *Service) archiveOf(d *broker.Delivery) *letterstore.Archive {
	return s.letters.Archive(s.ownerOf(d), d.Name, func(ctx context.Context) (*envelope.Ref, error) { return s.dataKey(ctx, d.Source) })
}

// dataKey returns the key with which a source stream encrypts new records, or nil if it does not.
func (s *Service) dataKey(ctx context.Context, source string) (*envelope.Ref, error) {
	c := s.broker.Cluster()
	if err := c.ReadBarrier(ctx); err != nil { // a record can reach this node before the news that it is encrypted
		return nil, err
	}
	found, ok := c.Metadata().Stream(source)
	if !ok {
		return nil, stream.Errorf(stream.CodeNotFound, "the source stream %s does not exist, so its encryption setting is unknown; create it again", source)
	}
	settings := found.Settings()
	if settings.KeyID == "" || len(settings.DataKeys) == 0 {
		return nil, nil
	}
	return &envelope.Ref{Purpose: datakeys.Purpose(found.ID), Wrapped: settings.DataKeys[len(settings.DataKeys)-1].Wrapped}, nil
}

func clusterNames(fullName string, version int) (*objectname.Namer, error) {
	_, name := stream.Realm{}.Split(fullName)
	return objectname.New(objectname.Config{Stream: name, Version: version, Errors: clusterPrefix})
}

func clusterOutput(a *letterstore.Archive, fullName string, version int) (*setaside.Output, error) {
	names, err := clusterNames(fullName, version)
	return setaside.New(a, names), err
}

// isClusterObject reports whether a position in the dead letters of a delivery stream is in the cluster.
func isClusterObject(fullName, object string) bool {
	names, err := clusterNames(fullName, 1)
	if err != nil || !strings.HasPrefix(object, clusterFolder) {
		return false
	}
	_, _, ok := names.Failed(object)
	return ok
}

// tendLetters keeps the census fresh for alarms and metrics. On one node it also removes what nothing refers to.
func (s *Service) tendLetters(ctx context.Context) {
	for retry.Sleep(ctx, censusInterval) {
		if s.env.KV == nil || !s.env.KV.InUse() || !s.canKeepLetters() {
			continue
		}
		if err := s.takeCensus(ctx); err != nil && ctx.Err() == nil {
			s.log.Debug("cannot count or clean up the dead letters in the cluster; will retry", "error", err)
		}
	}
}

func (s *Service) takeCensus(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, censusTimeout)
	defer cancel()
	census, err := s.letters.Census(ctx)
	if err != nil {
		return err
	}
	if s.census.Store(census); !s.ownsLetters() {
		return nil
	}
	if err := s.broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	live := map[string]bool{}
	for _, d := range s.broker.Cluster().Metadata().Deliveries().All() {
		live[s.ownerOf(d).Key()] = true
	}
	return census.Sweep(ctx, live)
}

func (s *Service) ownsLetters() bool {
	return jobs.Owner{KV: s.env.KV, Service: supervise.Delivery}.Owns(letterstore.Partition)
}

// lastUsage returns a delivery stream's usage in the last census, if its new dead letters go to the cluster.
func (s *Service) lastUsage(d *broker.Delivery) (_ letterstore.Usage, ok bool) {
	census := s.census.Load()
	def, err := definition.Decode(d.Definition)
	if census == nil || err != nil || !s.lettersInCluster(def) {
		return letterstore.Usage{}, false
	}
	usage, _ := census.Usage(s.ownerOf(d))
	return usage, true
}

// eachUsage yields the delivery streams that have had dead letters in the cluster. Only one node reports
// them, so that the metrics can be summed like the others.
func (s *Service) eachUsage(yield func(letterstore.Usage, ...string)) {
	census := s.census.Load()
	if census == nil || !s.ownsLetters() {
		return
	}
	for _, d := range s.broker.Cluster().Metadata().Deliveries().All() {
		if usage, stored := census.Usage(s.ownerOf(d)); stored {
			yield(usage, d.Name)
		}
	}
}
