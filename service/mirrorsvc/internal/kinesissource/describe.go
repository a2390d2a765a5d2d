package kinesissource

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/core/mirror"
	"github.com/runnel-io/runnel/stream"
)

// maxListed limits the streams of a source and the shards of a stream.
const maxListed = 100_000

// Streams implements mirror.Source.
func (s *Source) Streams(ctx context.Context) ([]string, error) {
	var names []string
	for in := (input{"Limit": 100}); len(names) < maxListed; {
		var out struct {
			StreamNames    []string
			HasMoreStreams bool
		}
		if err := s.control(ctx, "ListStreams", "", in, &out); err != nil {
			return nil, err
		}
		for _, name := range out.StreamNames {
			if err := stream.CheckName(name); err != nil {
				return nil, invalid("the source lists an invalid stream: %v", err)
			}
		}
		names = append(names, out.StreamNames...)
		if !out.HasMoreStreams {
			slices.Sort(names)
			return slices.Compact(names), nil
		}
		if len(out.StreamNames) == 0 || in["ExclusiveStartStreamName"] == names[len(names)-1] {
			return nil, unavailable("the source's list of streams does not advance")
		}
		in["ExclusiveStartStreamName"] = names[len(names)-1] // kinesalite has no NextToken
	}
	return nil, invalid("the source has more than %d streams; name those to copy", maxListed)
}

// Describe implements mirror.Source.
func (s *Source) Describe(ctx context.Context, name string) (mirror.Stream, error) {
	r := s.remote(name)
	for range 2 {
		before, err := r.summary(ctx, time.Hour)
		if err != nil {
			return mirror.Stream{}, err
		}
		// If the identity has changed, the shards may be those of the deleted stream.
		if d, err := r.describe(ctx, before); err != nil || d.Identity == before.identity() {
			return d, err
		}
		r.policy.latest.Store(nil)
		r.product.latest.Store(nil)
	}
	return mirror.Stream{}, unavailable("the creation time of the source's stream %s keeps changing", name)
}

// describe reads the summary last, so that its identity vouches for the other parts.
func (r *remote) describe(ctx context.Context, before *summary) (mirror.Stream, error) {
	d := mirror.Stream{Name: r.name}
	var source product
	listed, err := r.listShards(ctx, fresh)
	if err == nil {
		source, err = r.recognize(ctx, listed)
	}
	if err == nil {
		d.Tags, err = r.tags(ctx)
	}
	if err == nil {
		d.Policy, err = r.resourcePolicy(ctx, before.StreamARN)
	}
	if err != nil && stream.CodeOf(err) != stream.CodeNotFound {
		return d, err
	}
	s, summaryErr := r.summary(ctx, fresh)
	if summaryErr != nil {
		return d, summaryErr
	}
	if err != nil {
		return d, unavailable("the source has stream %s, but %v", r.name, err)
	}
	if d.Shards, err = r.resolveShards(listed, source, s.StreamCreationTimestamp.ms()); err != nil {
		return d, stream.Errorf(stream.CodeOf(err), "cannot copy stream %s: %w", r.name, err)
	}
	s.settings(&d)
	d.Consumers, err = r.consumers(ctx, s)
	return d, err
}

func (s *summary) settings(d *mirror.Stream) {
	d.Identity, d.CreatedMs, d.RetentionHours = s.identity(), s.StreamCreationTimestamp.ms(), s.RetentionPeriodHours
	d.OnDemand, d.ScatterKeys = s.StreamModeDetails.StreamMode == "ON_DEMAND", s.RecordDistributionStrategy == "AUTO"
	d.WarmMiBps = s.WarmThroughput.TargetMiBps
	if s.MaxRecordSizeInKiB != stream.DefaultMaxRecordBytes>>10 {
		d.MaxRecordKiB = s.MaxRecordSizeInKiB
	}
	for _, m := range s.EnhancedMonitoring {
		d.Monitored = append(d.Monitored, m.ShardLevelMetrics...)
	}
	if encrypted(s.EncryptionType) {
		d.KeyID = cmp.Or(s.KeyID, s.EncryptionType)
	}
}

func encrypted(encryptionType string) bool { return encryptionType != "" && encryptionType != "NONE" }

func (r *remote) tags(ctx context.Context) (tags map[string]string, _ error) {
	const maxPages = 10 // a stream has at most 50 tags
	in := input{"StreamName": r.name}
	for range maxPages {
		var out struct {
			Tags        []struct{ Key, Value string }
			HasMoreTags bool
		}
		if err := r.call(ctx, "ListTagsForStream", in, &out); err != nil {
			return nil, err
		}
		for _, tag := range out.Tags {
			if tags == nil {
				tags = map[string]string{}
			}
			tags[tag.Key], in["ExclusiveStartTagKey"] = tag.Value, tag.Key
		}
		if !out.HasMoreTags {
			return tags, nil
		}
	}
	return nil, unavailable("the source's list of the tags of stream %s does not end", r.name)
}

// resourcePolicy may be a minute old, because all streams of an account share five such calls a second.
func (r *remote) resourcePolicy(ctx context.Context, arn string) (string, error) {
	return r.policy.get(ctx, time.Minute, func() (string, error) {
		var out struct{ Policy string }
		err := r.call(ctx, "GetResourcePolicy", input{"ResourceARN": arn}, &out)
		if out.Policy == "{}" || awsjson.Is(err, "ResourceNotFound", "UnknownOperation") {
			return "", nil
		}
		return out.Policy, err
	})
}

// consumers returns the registered consumers except the mirror's own. All fit one page.
func (r *remote) consumers(ctx context.Context, s *summary) (names []string, _ error) {
	if s.ConsumerCount != nil && *s.ConsumerCount == 0 {
		return nil, nil
	}
	var out struct{ Consumers []consumer }
	if err := r.call(ctx, "ListStreamConsumers", input{"StreamARN": s.StreamARN}, &out); err != nil && !awsjson.Is(err, "UnknownOperation") {
		return nil, err
	}
	for _, c := range out.Consumers {
		if c.ConsumerName != r.source.cfg.Consumer && c.ConsumerStatus != "DELETING" {
			names = append(names, c.ConsumerName)
		}
	}
	slices.Sort(names)
	return names, nil
}
