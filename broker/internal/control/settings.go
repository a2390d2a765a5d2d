package control

import (
	"context"
	"strings"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/cluster"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/raftlog"
	"github.com/runnel-io/runnel/stream"
)

// Limits that hold while quotas are on.
const (
	MaxOnDemand           = 50 // on-demand streams of the account
	maxSwitchesPerDay     = 2  // of one stream's mode
	maxRekeysPerDay       = 25 // of one stream
	maxConsumers          = 20 // of one stream
	maxConsumersCommitted = 50
	maxConsumersCreating  = 5
)

// SettingResult holds the result of a setting change, if it has one.
type SettingResult struct {
	Metrics    *metadata.MetricsAnswer `json:"Metrics"`
	Consumer   *metadata.Consumer      `json:"Consumer"`
	Commitment *metadata.Commitment    `json:"Commitment"`
}

// ProposeSetting changes a setting on the metadata leader.
func (svc *Service) ProposeSetting(ctx context.Context, c metadata.Setting) (SettingResult, error) {
	admission, err := metadata.AdmissionOf(c)
	if err != nil {
		return SettingResult{}, err
	}
	// Check the version before forwarding: an older leader could not even decode the setting.
	if err := svc.cluster.RequireVersion(ctx, admission.MinVersion, admission.Class); err != nil {
		return SettingResult{}, err
	}
	a, err := changeMetadata(ctx, svc, callSetting, metadata.Encode(c, 0))
	if err == nil {
		svc.awaitChange(ctx, c) // changeMetadata sees only the encoded setting
	}
	return a, err
}

func (svc *Service) handleSetting(ctx context.Context, command []byte) (SettingResult, error) {
	return svc.applySetting(ctx, command, metadata.AdmissionOf)
}

// signedOutDocuments begins the names of the documents in docs/internals/formats/sessions.md. Their size is bounded.
const signedOutDocuments = "console/signed-out/"

// UnreadDocument names the document in which package unread keeps its alarms. Its size is bounded.
const UnreadDocument = "cluster/expired-unread"

// applySetting admits and proposes an encoded setting on the metadata leader.
func (svc *Service) applySetting(ctx context.Context, command []byte, admissionOf func(metadata.Setting) (metadata.Admission, error)) (SettingResult, error) {
	decoded, _, err := metadata.Decode(command)
	if err != nil {
		return SettingResult{}, stream.Wrap(stream.CodeInvalidArgument, err, "decode the setting")
	}
	c, ok := decoded.(metadata.Setting)
	if !ok {
		return SettingResult{}, stream.Errorf(stream.CodeInvalidArgument, "unsupported setting type %T", decoded)
	}
	admission, err := admissionOf(c)
	if err != nil {
		return SettingResult{}, err
	}
	if d, ok := c.(*metadata.SetDocument); ok && d.Name == caps.Document {
		admission.WhenDiskFull = true // a cap is a way to free space
	} else if ok && strings.HasPrefix(d.Name, signedOutDocuments) {
		admission.WhenDiskFull = true // like disabling a key, signing out cannot wait
	} else if ok && d.Name == UnreadDocument {
		admission.WhenDiskFull = true // a full disk is one of the causes that it records
	}
	if err := svc.admit(admission); err != nil {
		return SettingResult{}, err
	}
	c.Bound(svc.dueMs(), svc.limits())
	if e, ok := c.(*metadata.SetEncryption); ok && e.On {
		if err := svc.addDataKey(ctx, e); err != nil {
			return SettingResult{}, err
		}
	}
	answer, err := svc.propose(ctx, c)
	if e, ok := c.(*metadata.SetEncryption); ok && err == nil {
		err = svc.awaitEncryption(ctx, e.Name)
	}
	if err != nil {
		return SettingResult{}, err
	}
	switch a := answer.(type) {
	case nil:
		return SettingResult{}, nil
	case *metadata.MetricsAnswer:
		return SettingResult{Metrics: a}, nil
	case *metadata.Consumer:
		return SettingResult{Consumer: a}, nil
	case *metadata.Commitment:
		return SettingResult{Commitment: a}, nil
	}
	return SettingResult{}, stream.Errorf(stream.CodeInternal, "request %T got unexpected response %T", c, answer)
}

// AllShardMetrics stands for every shard-level metric.
const AllShardMetrics = "ALL"

// shardMetrics are the names of the shard-level metrics, in the order of their bits.
var shardMetrics = []string{
	"IncomingBytes", "IncomingRecords", "OutgoingBytes", "OutgoingRecords",
	"WriteProvisionedThroughputExceeded", "ReadProvisionedThroughputExceeded", "IteratorAgeMilliseconds",
}

// MetricNames returns the names of a set of shard-level metrics.
func MetricNames(m metadata.ShardMetrics) []string {
	names := []string{}
	for i, name := range shardMetrics {
		if m&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// MetricBits parses names of shard-level metrics.
func MetricBits(names []string) (m metadata.ShardMetrics, err error) {
next:
	for _, name := range names {
		if name == AllShardMetrics {
			m = metadata.AllShardMetrics
			continue
		}
		for i, known := range shardMetrics {
			if name == known {
				m |= 1 << i
				continue next
			}
		}
		return 0, stream.Errorf(stream.CodeValidation, "unknown shard-level metric %.128q", name)
	}
	return m, nil
}

// ChangeStreamTags is ChangeTags for a stream, with separate rate limits.
func (svc *Service) ChangeStreamTags(ctx context.Context, name string, set []metadata.Tag, remove []string) error {
	c := &metadata.SetTags{Resource: metadata.Resource{Stream: name}, Set: set, Remove: remove}
	_, err := changeMetadata(ctx, svc, callTagStream, metadata.Encode(c, 0))
	return err
}

func (svc *Service) handleTagStream(ctx context.Context, command []byte) (SettingResult, error) {
	return svc.applySetting(ctx, command, func(c metadata.Setting) (metadata.Admission, error) {
		t, ok := c.(*metadata.SetTags)
		switch {
		case !ok:
			return metadata.Admission{}, stream.Errorf(stream.CodeInvalidArgument, "%T is not a stream tagging command", c)
		case len(t.Set) == 0:
			return OpRemoveStreamTags.admission(t.Resource.Stream), nil
		}
		return OpAddStreamTags.admission(t.Resource.Stream), nil
	})
}

// readCall charges a metadata read to its rate limit.
type readCall struct {
	Op   Op     `json:"Op"`
	Name string `json:"Name"`
}

// ChargeRead charges a metadata read to its rate limit, and is also a read barrier.
func (svc *Service) ChargeRead(ctx context.Context, op Op, name string) error {
	index, err := cluster.AtLeader(ctx, svc.cluster, raftlog.MetadataGroup, callRead, readCall{op, name})
	if err != nil {
		return err
	}
	return svc.cluster.WaitApplied(ctx, index)
}

func (svc *Service) handleRead(ctx context.Context, c readCall) (uint64, error) {
	if _, known := opRates[c.Op]; !known {
		return 0, stream.Errorf(stream.CodeInvalidArgument, "unknown operation %d", c.Op)
	}
	if err := svc.rates.charge(c.Op.admission(c.Name), svc.cluster.Now()); err != nil {
		return 0, err
	}
	return svc.cluster.ReadIndex(ctx)
}

// AccountKey returns the name that calls about a whole realm are charged to. The zero Realm is the
// cluster's own.
func (svc *Service) AccountKey(of stream.Realm) string {
	if of == (stream.Realm{}) {
		return ""
	}
	return svc.account.Realm().Full(of, "")
}
