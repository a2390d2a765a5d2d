package planner

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/auth/policy"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/internal/aws/tags"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/standby"
	"github.com/runnel-io/runnel/stream"
)

// rejectionLifetime is how long a setting that this cluster has rejected is not proposed again.
const rejectionLifetime = 30 * time.Second

type rejection struct {
	at     time.Time
	reason string
}

type setting struct {
	name    string
	differs bool
	apply   func() error
}

// followSettings applies the settings that differ. It returns those that this cluster rejects, and an
// error if one has to wait.
func (f *follower) followSettings(ctx context.Context) (lacking []standby.Item, unsettled error) {
	rejected := map[string]rejection{}
	for _, s := range f.settings(ctx) {
		if !s.differs {
			continue
		}
		r := f.rejected[s.name]
		if time.Since(r.at) > rejectionLifetime {
			err := s.apply()
			if err == nil {
				continue
			}
			if definition.HasCode(err, stream.CodeInUse, stream.CodeUnavailable, stream.CodeUnknownOutcome, stream.CodeOverloaded) {
				unsettled = wait("the copy to take the source's " + s.name)
				continue
			}
			r = rejection{time.Now(), definition.Text(err)}
		}
		rejected[s.name], lacking = r, append(lacking, standby.Item{Kind: "setting", Name: s.name, Reason: r.reason})
	}
	f.rejected = rejected
	return lacking, unsettled
}

func (f *follower) settings(ctx context.Context) []setting {
	b, name, want, have, key := f.env.Broker, f.local.Name, &f.remote, &f.local, f.m.Spec.KeyID
	kib := func(set uint32) int { return cmp.Or(int(set), stream.DefaultMaxRecordBytes>>10) }
	monitor := func(title string, enable bool, metrics []string) setting {
		return setting{title, len(metrics) > 0, func() error {
			_, _, err := b.SetMonitoring(ctx, name, enable, metrics)
			return err
		}}
	}
	// Consumers are never removed, because local applications may register their own.
	consumers := slices.DeleteFunc(without(want.Consumers, consumerNames(&have.Stream)), func(c string) bool { return strings.HasPrefix(c, connect.ConsumerPrefix) })
	filters := f.changedFilters()
	return []setting{
		{"retention", want.RetentionHours != have.RetentionHours, func() error { return b.SetRetention(ctx, name, int(want.RetentionHours), stream.RetentionSet) }},
		// It is never removed, because that needs a right of its own in this cluster.
		{"protection", want.Protected && !have.Protected, func() error { return b.Undo().Protect(ctx, name, true) }},
		{"encryption key", key != "" && key != have.KeyID, func() error { return b.StartEncryption(ctx, name, key) }},
		{"encryption", key == "" && want.KeyID != "" && have.KeyID == "", func() error { return errors.New("the mirror stores the copy in clear text") }},
		{"end of encryption", key == "" && want.KeyID == "" && have.KeyID != "", func() error { return errors.New("a mirror never turns encryption off") }},
		{"maximum record size", kib(want.MaxRecordKiB) != kib(have.MaxRecordKiB), func() error { return b.SetMaxRecordSize(ctx, name, kib(want.MaxRecordKiB)) }},
		{"key distribution", have.ScatterKeys && !want.ScatterKeys, func() error { return b.SetDistribution(ctx, name, false) }},
		{"capacity mode", want.OnDemand != have.OnDemand, func() error { return b.SetStreamMode(ctx, name, want.OnDemand, 0) }},
		{"key distribution", want.ScatterKeys && !have.ScatterKeys, func() error { return b.SetDistribution(ctx, name, true) }},
		{"warm throughput", want.OnDemand && want.WarmMiBps != have.WarmMiBps, func() error {
			_, err := b.SetWarmThroughput(ctx, name, int(want.WarmMiBps))
			return err
		}},
		{"compression", f.source.Runnel != nil && want.Compression != have.Compression, func() error { return b.SetCompression(ctx, name, want.Compression) }},
		monitor("enabled shard metrics", true, without(want.Monitored, have.Monitored)),
		monitor("disabled shard metrics", false, without(have.Monitored, want.Monitored)),
		{"tags", !maps.Equal(userTags(want.Tags), userTags(have.Tags)), func() error { return f.copyTags(ctx) }},
		{"resource policy", want.Policy != have.Policy && (want.Policy != "" || f.sameARN()), func() error { return f.copyPolicy(ctx) }},
		{"registered consumers", len(consumers) > 0, func() error { return f.register(ctx, consumers) }},
		{"consumers' filters", len(filters) > 0, func() error { return f.copyFilters(ctx, filters) }},
	}
}

func without(all, unwanted []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(s string) bool { return slices.Contains(unwanted, s) })
}

// userTags omits the tags that tie a stream to a stack of its own cluster.
func userTags(all map[string]string) map[string]string {
	all = maps.Clone(all)
	maps.DeleteFunc(all, func(key, _ string) bool { return strings.HasPrefix(key, "aws:") })
	return all
}

func (f *follower) copyTags(ctx context.Context) error {
	want := userTags(f.remote.Tags)
	keys := slices.Sorted(maps.Keys(want))
	var set []broker.Tag
	for _, key := range keys {
		set = append(set, broker.Tag{Key: key, Value: want[key]})
	}
	if _, err := (tags.Rules{}).Apply(nil, want, nil); err != nil {
		return err
	}
	return f.env.Broker.ChangeStreamTags(ctx, f.local.Name, set, without(slices.Sorted(maps.Keys(userTags(f.local.Tags))), keys))
}

// sameARN reports whether a policy means the same on both sides.
func (f *follower) sameARN() bool {
	return f.m.Spec.Realm() == stream.Realm{Account: f.m.SourceAccount, Region: f.m.Spec.SourceRegion}
}

func (f *follower) copyPolicy(ctx context.Context) error {
	text := f.remote.Policy
	if !f.sameARN() {
		return errors.New("it is copied only between Runnel clusters with the same account and region, because it contains ARNs")
	}
	if len(text) > policy.MaxBytes {
		return errors.New("it is too long")
	}
	if _, err := policy.ParseResource(text); text != "" && err != nil {
		return err
	}
	return f.env.Broker.SetPolicy(ctx, broker.Resource{Stream: f.local.Name}, text)
}

func (f *follower) register(ctx context.Context, consumers []string) error {
	for i, name := range consumers {
		if err := stream.CheckName(name); err != nil {
			return err
		}
		if _, err := f.env.Broker.RegisterConsumer(ctx, f.local.Name, name, nil); err != nil {
			if i > 0 { // only a few can be registered at a time
				return stream.Wrap(stream.CodeUnavailable, err, "register a consumer")
			}
			return err
		}
	}
	return nil
}
