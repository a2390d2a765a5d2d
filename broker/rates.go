package broker

import (
	"sync"
	"time"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/broker/quota"
	"github.com/runnel-io/runnel/stream"
)

// controlOp is a call of the control plane that has a rate. Nodes tell each other its number:
// new ones go to the end.
type controlOp uint8

const (
	opCreateStream controlOp = iota
	opDeleteStream
	opDescribeStream
	opDescribeStreamSummary
	opListStreams
	opListShards
	opSplitShard
	opMergeShards
	opUpdateShardCount
	opIncreaseRetention
	opDecreaseRetention
	opSetMode
	opSetMaxRecordSize
	opSetWarmThroughput
	opSetDistribution
	opSetMonitoring
	opSetEncryption
	opSetPolicy
	opGetPolicy
	opTagResource
	opListResourceTags
	opRegisterConsumer
	opDeregisterConsumer
	opDescribeConsumer
	opListConsumers
	opSetCommitment
	opGetCommitment
	opDescribeLimits
	opSetKey
	opLockOutKey
	opListKeys
	opCreateDelivery
	opUpdateDelivery
	opDeleteDelivery
	opTagDelivery
	opDescribeDelivery
	opListDeliveries
	opSetDocument
	opUntagResource
	opAddStreamTags
	opRemoveStreamTags
	opListStreamTags
)

// controlLimit is calls per second, of an account in a region or of one stream.
type controlLimit struct {
	perSecond float64
	perStream bool
}

var controlLimits = [...]controlLimit{
	opCreateStream:          {perSecond: 5},
	opDeleteStream:          {perSecond: 5},
	opDescribeStream:        {perSecond: 10},
	opDescribeStreamSummary: {perSecond: 20},
	opListStreams:           {perSecond: 5},
	opListShards:            {perSecond: 1000, perStream: true},
	opSplitShard:            {perSecond: 5},
	opMergeShards:           {perSecond: 5},
	opUpdateShardCount:      {perSecond: 10},
	opIncreaseRetention:     {perSecond: 5, perStream: true},
	opDecreaseRetention:     {perSecond: 5, perStream: true},
	opSetMode:               {perSecond: 5},
	opSetMaxRecordSize:      {perSecond: 5},
	opSetWarmThroughput:     {perSecond: 5},
	opSetDistribution:       {perSecond: 5},
	opSetMonitoring:         {perSecond: 5, perStream: true},
	opSetEncryption:         {perSecond: 5, perStream: true},
	opSetPolicy:             {perSecond: 5},
	opGetPolicy:             {perSecond: 5},
	opTagResource:           {perSecond: 5, perStream: true},
	opListResourceTags:      {perSecond: 5, perStream: true},
	opRegisterConsumer:      {perSecond: 5, perStream: true},
	opDeregisterConsumer:    {perSecond: 5, perStream: true},
	opDescribeConsumer:      {perSecond: 20, perStream: true},
	opListConsumers:         {perSecond: 5, perStream: true},
	opSetCommitment:         {perSecond: 5},
	opGetCommitment:         {perSecond: 5},
	opDescribeLimits:        {perSecond: 1},
	opSetKey:                {perSecond: 100},
	opLockOutKey:            {perSecond: 100},
	opListKeys:              {perSecond: 100},
	opCreateDelivery:        {perSecond: 5},
	opUpdateDelivery:        {perSecond: 5},
	opDeleteDelivery:        {perSecond: 5},
	opTagDelivery:           {perSecond: 5},
	opDescribeDelivery:      {perSecond: 5},
	opListDeliveries:        {perSecond: 5},
	opSetDocument:           {perSecond: 100},
	opUntagResource:         {perSecond: 5, perStream: true},
	opAddStreamTags:         {perSecond: 5},
	opRemoveStreamTags:      {perSecond: 5, perStream: true},
	opListStreamTags:        {perSecond: 5, perStream: true},
}

// controlRates limit the calls of the control plane. They are kept by the node
// that leads the metadata.
type controlRates struct {
	account metadata.Account

	mu sync.Mutex
	of []*quota.Keyed[string] // by operation; nil without quotas
}

func newControlRates(cfg Config) *controlRates {
	c := &controlRates{account: metadata.Account{ID: cfg.Account, Region: cfg.Region}}
	if cfg.Quotas {
		for _, l := range controlLimits {
			c.of = append(c.of, quota.NewKeyed[string](l.perSecond))
		}
	}
	return c
}

// charge counts a call about a stream, or refuses it. A call about an account has the full
// name of a stream without a name there. Accounts do not use up each other's rates.
func (c *controlRates) charge(op controlOp, name string, now time.Time) error {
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
	if op == opSetDocument { // CodeLimitExceeded is for a lack of room, which does not pass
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

// ChargeDryRun counts a call that only asks whether it would succeed, or refuses it with
// CodeLimitExceeded.
func (b *Broker) ChargeDryRun(name string) error {
	b.dryRuns.mu.Lock()
	defer b.dryRuns.mu.Unlock()
	if b.dryRuns.of.Take(b.cfg.Now(), name) {
		return nil
	}
	return b.account.RateExceeded(name)
}
