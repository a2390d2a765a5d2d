package control

import (
	"strconv"
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/internal/core/logstore"
	"github.com/runnel-io/runnel/stream"
)

// Op is a rate-limited control-plane call other than a metadata.Setting, whose rate is in the
// table of metadata commands. Peer calls carry the numbers of reads, so a number is never
// changed or reused. Those up to 41 that are missing here belonged to settings.
type Op uint8

const (
	OpCreateStream          Op = 0
	OpDeleteStream          Op = 1
	OpDescribeStream        Op = 2
	OpDescribeStreamSummary Op = 3
	OpListStreams           Op = 4
	OpListShards            Op = 5
	OpSplitShard            Op = 6
	OpMergeShards           Op = 7
	OpUpdateShardCount      Op = 8
	OpIncreaseRetention     Op = 9
	OpDecreaseRetention     Op = 10
	OpGetPolicy             Op = 18
	OpListResourceTags      Op = 20
	OpDescribeConsumer      Op = 23
	OpListConsumers         Op = 24
	OpGetCommitment         Op = 26
	OpDescribeLimits        Op = 27
	OpListKeys              Op = 30
	OpDescribeDelivery      Op = 35
	OpListDeliveries        Op = 36
	OpAddStreamTags         Op = 39
	OpRemoveStreamTags      Op = 40
	OpListStreamTags        Op = 41
)

var opRates = map[Op]metadata.Rate{
	OpCreateStream:          {PerSecond: 5},
	OpDeleteStream:          {PerSecond: 5},
	OpDescribeStream:        {PerSecond: 10},
	OpDescribeStreamSummary: {PerSecond: 20},
	OpListStreams:           {PerSecond: 5},
	OpListShards:            {PerSecond: 1000, PerStream: true},
	OpSplitShard:            {PerSecond: 5},
	OpMergeShards:           {PerSecond: 5},
	OpUpdateShardCount:      {PerSecond: 10},
	OpIncreaseRetention:     {PerSecond: 5, PerStream: true},
	OpDecreaseRetention:     {PerSecond: 5, PerStream: true},
	OpGetPolicy:             {PerSecond: 5},
	OpListResourceTags:      {PerSecond: 5, PerStream: true},
	OpDescribeConsumer:      {PerSecond: 20, PerStream: true},
	OpListConsumers:         {PerSecond: 5, PerStream: true},
	OpGetCommitment:         {PerSecond: 5},
	OpDescribeLimits:        {PerSecond: 1},
	OpListKeys:              {PerSecond: 100},
	OpDescribeDelivery:      {PerSecond: 5},
	OpListDeliveries:        {PerSecond: 5},
	OpAddStreamTags:         {PerSecond: 5},
	OpRemoveStreamTags:      {PerSecond: 5, PerStream: true},
	OpListStreamTags:        {PerSecond: 5, PerStream: true},
}

// admission describes a call about the stream with the given full name. For a call about an
// account, the name is the one that AccountKey returns.
func (op Op) admission(name string) metadata.Admission {
	return metadata.Admission{
		Subject: name, Class: strconv.Itoa(int(op)), Rate: opRates[op],
		WhenDiskFull: op == OpDeleteStream || op == OpDecreaseRetention, // these free space
	}
}

// controlRates enforces the rate limits of the control plane on the metadata leader.
type controlRates struct {
	account metadata.Account
	enabled bool

	mu      sync.Mutex
	byClass map[string]*quota.Keyed[string]
}

func newControlRates(account metadata.Account, enabled bool) *controlRates {
	return &controlRates{account: account, enabled: enabled, byClass: make(map[string]*quota.Keyed[string])}
}

// charge counts a request against its budget, or returns the throttling error. Each account and
// region has its own budgets.
func (c *controlRates) charge(a metadata.Admission, now time.Time) error {
	if !c.enabled || logstore.Managed(a.Subject) {
		return nil
	}
	home := c.account.Realm()
	realm, plain := home.Split(a.Subject)
	key := a.Subject
	if !a.Rate.PerStream {
		key = home.Full(realm, "")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	budgets := c.byClass[a.Class]
	if budgets == nil {
		budgets = quota.NewKeyed[string](a.Rate.PerSecond)
		c.byClass[a.Class] = budgets
	}
	switch {
	case budgets.Take(now, key):
		return nil
	case a.Class == documentClass:
		// For documents, CodeLimitExceeded means that there is no room, which a retry does not cure.
		return stream.Errorf(stream.CodeOverloaded, "Rate of metadata document changes exceeded for account %s.", realm.Account)
	case plain == "":
		return stream.Errorf(stream.CodeLimitExceeded, "Rate exceeded for account %s.", realm.Account)
	}
	return c.account.RateExceeded(a.Subject)
}

// documentClass is the Admission.Class of metadata.SetDocument.
const documentClass = "SetDocument"

// dryRuns limits dry-run requests to one per second and stream. They are cheap, so each node counts
// separately.
type dryRuns struct {
	mu sync.Mutex
	of *quota.Keyed[string]
}

func newDryRuns(cfg Config) *dryRuns {
	if !cfg.Quotas {
		return &dryRuns{of: quota.NewKeyed[string](0)}
	}
	return &dryRuns{of: quota.NewKeyed[string](1)}
}

// ChargeDryRun implements broker.Broker.ChargeDryRun, which documents it.
func (svc *Service) ChargeDryRun(name string) error {
	svc.dryRuns.mu.Lock()
	defer svc.dryRuns.mu.Unlock()
	if svc.dryRuns.of.Take(svc.cluster.Now(), name) {
		return nil
	}
	return svc.account.RateExceeded(name)
}
