package control

import (
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/stream"
)

// Op is a call of the control plane that has a rate. Nodes tell each other its number:
// new ones go to the end.
type Op uint8

const (
	OpCreateStream Op = iota
	OpDeleteStream
	OpDescribeStream
	OpDescribeStreamSummary
	OpListStreams
	OpListShards
	OpSplitShard
	OpMergeShards
	OpUpdateShardCount
	OpIncreaseRetention
	OpDecreaseRetention
	OpSetMode
	OpSetMaxRecordSize
	OpSetWarmThroughput
	OpSetDistribution
	OpSetMonitoring
	OpSetEncryption
	OpSetPolicy
	OpGetPolicy
	OpTagResource
	OpListResourceTags
	OpRegisterConsumer
	OpDeregisterConsumer
	OpDescribeConsumer
	OpListConsumers
	OpSetCommitment
	OpGetCommitment
	OpDescribeLimits
	OpSetKey
	OpLockOutKey
	OpListKeys
	OpCreateDelivery
	OpUpdateDelivery
	OpDeleteDelivery
	OpTagDelivery
	OpDescribeDelivery
	OpListDeliveries
	OpSetDocument
	OpUntagResource
	OpAddStreamTags
	OpRemoveStreamTags
	OpListStreamTags
)

// controlLimit is calls per second, of an account in a region or of one stream.
type controlLimit struct {
	perSecond float64
	perStream bool
}

var controlLimits = [...]controlLimit{
	OpCreateStream:          {perSecond: 5},
	OpDeleteStream:          {perSecond: 5},
	OpDescribeStream:        {perSecond: 10},
	OpDescribeStreamSummary: {perSecond: 20},
	OpListStreams:           {perSecond: 5},
	OpListShards:            {perSecond: 1000, perStream: true},
	OpSplitShard:            {perSecond: 5},
	OpMergeShards:           {perSecond: 5},
	OpUpdateShardCount:      {perSecond: 10},
	OpIncreaseRetention:     {perSecond: 5, perStream: true},
	OpDecreaseRetention:     {perSecond: 5, perStream: true},
	OpSetMode:               {perSecond: 5},
	OpSetMaxRecordSize:      {perSecond: 5},
	OpSetWarmThroughput:     {perSecond: 5},
	OpSetDistribution:       {perSecond: 5},
	OpSetMonitoring:         {perSecond: 5, perStream: true},
	OpSetEncryption:         {perSecond: 5, perStream: true},
	OpSetPolicy:             {perSecond: 5},
	OpGetPolicy:             {perSecond: 5},
	OpTagResource:           {perSecond: 5, perStream: true},
	OpListResourceTags:      {perSecond: 5, perStream: true},
	OpRegisterConsumer:      {perSecond: 5, perStream: true},
	OpDeregisterConsumer:    {perSecond: 5, perStream: true},
	OpDescribeConsumer:      {perSecond: 20, perStream: true},
	OpListConsumers:         {perSecond: 5, perStream: true},
	OpSetCommitment:         {perSecond: 5},
	OpGetCommitment:         {perSecond: 5},
	OpDescribeLimits:        {perSecond: 1},
	OpSetKey:                {perSecond: 100},
	OpLockOutKey:            {perSecond: 100},
	OpListKeys:              {perSecond: 100},
	OpCreateDelivery:        {perSecond: 5},
	OpUpdateDelivery:        {perSecond: 5},
	OpDeleteDelivery:        {perSecond: 5},
	OpTagDelivery:           {perSecond: 5},
	OpDescribeDelivery:      {perSecond: 5},
	OpListDeliveries:        {perSecond: 5},
	OpSetDocument:           {perSecond: 100},
	OpUntagResource:         {perSecond: 5, perStream: true},
	OpAddStreamTags:         {perSecond: 5},
	OpRemoveStreamTags:      {perSecond: 5, perStream: true},
	OpListStreamTags:        {perSecond: 5, perStream: true},
}

// controlRates limit the calls of the control plane. They are kept by the node
// that leads the metadata.
type controlRates struct {
	account metadata.Account

	mu sync.Mutex
	of []*quota.Keyed[string] // by operation; nil without quotas
}

func newControlRates(account metadata.Account, enabled bool) *controlRates {
	c := &controlRates{account: account}
	if enabled {
		for _, l := range controlLimits {
			c.of = append(c.of, quota.NewKeyed[string](l.perSecond))
		}
	}
	return c
}

// charge counts a call about a stream, or refuses it. A call about an account has the full
// name of a stream without a name there. Accounts do not use up each other's rates.
func (c *controlRates) charge(op Op, name string, now time.Time) error {
	if c.of == nil {
		return nil
	}
	home := c.account.Realm()
	of, plain := home.Split(name)
	key := name
	if !controlLimits[op].perStream {
		key = home.Full(of, "")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of[op].Take(now, key) {
		return nil
	}
	if op == OpSetDocument { // CodeLimitExceeded is for a lack of room, which does not pass
		return stream.Errorf(stream.CodeOverloaded, "Rate of metadata document changes exceeded for account %s.", of.Account)
	}
	if plain == "" {
		return stream.Errorf(stream.CodeLimitExceeded, "Rate exceeded for account %s.", of.Account)
	}
	return c.account.RateExceeded(name)
}

// dryRuns limit the calls that only ask whether they would succeed, one a second for each
// stream. They cost little: each node keeps its own.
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
