package metadata

import "github.com/runnel-io/runnel/stream"

// Setting is a command that changes what is set about a stream, a consumer, the account
// or a key. Whoever asks for it says what; the leader of the metadata says until when it
// lasts and within which limits.
type Setting interface {
	Command
	Bound(dueMs int64, l Limits)
}

// SetMode changes who counts the shards of a stream, and for how much traffic it is
// kept ready.
type SetMode struct {
	Name      string
	Mode      Mode
	WarmMiBps uint32
	DueMs     int64
	Limits    Limits
}

// Bound implements Setting.
func (c *SetMode) Bound(dueMs int64, l Limits) { c.DueMs, c.Limits = dueMs, l }

func (c *SetMode) subject() string { return c.Name }

func (c *SetMode) fields(f *codec) {
	f.String(&c.Name)
	f.mode(&c.Mode)
	f.Uint32(&c.WarmMiBps)
	f.Time(&c.DueMs)
	c.Limits.fields(f)
}

// SetWarmThroughput sets for how much traffic an on-demand stream is kept ready.
type SetWarmThroughput struct {
	Name  string
	MiBps uint32
	DueMs int64
}

// Bound implements Setting.
func (c *SetWarmThroughput) Bound(dueMs int64, _ Limits) { c.DueMs = dueMs }

func (c *SetWarmThroughput) subject() string { return c.Name }

func (c *SetWarmThroughput) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.MiBps)
	f.Time(&c.DueMs)
}

// SetDistribution chooses who places records: their keys, or the cluster.
type SetDistribution struct {
	Name    string
	Scatter bool
}

// Bound implements Setting: it takes effect at once.
func (c *SetDistribution) Bound(int64, Limits) {}

func (c *SetDistribution) subject() string { return c.Name }

func (c *SetDistribution) fields(f *codec) {
	f.String(&c.Name)
	f.Bool(&c.Scatter)
}

// SetMonitoring adds shard-level metrics or takes them away. Its answer is a
// MetricsAnswer.
type SetMonitoring struct {
	Name    string
	Enable  bool
	Metrics ShardMetrics
	DueMs   int64
}

// Bound implements Setting.
func (c *SetMonitoring) Bound(dueMs int64, _ Limits) { c.DueMs = dueMs }

func (c *SetMonitoring) subject() string { return c.Name }

func (c *SetMonitoring) fields(f *codec) {
	f.String(&c.Name)
	f.Bool(&c.Enable)
	f.metrics(&c.Metrics)
	f.Time(&c.DueMs)
}

// SetEncryption begins to encrypt new records with a key, or ends that.
type SetEncryption struct {
	Name   string
	On     bool
	KeyID  string
	DueMs  int64
	Limits Limits

	Stream  stream.StreamID // that the data key was wrapped for
	Wrapped []byte          // a new data key, unless it ends
}

// Bound implements Setting.
func (c *SetEncryption) Bound(dueMs int64, l Limits) { c.DueMs, c.Limits = dueMs, l }

func (c *SetEncryption) subject() string { return c.Name }

func (c *SetEncryption) fields(f *codec) {
	f.String(&c.Name)
	f.Bool(&c.On)
	f.String(&c.KeyID)
	f.Time(&c.DueMs)
	c.Limits.fields(f)
	f.StreamID(&c.Stream)
	f.Blob(&c.Wrapped)
}

// SetPolicy replaces the policy of a resource; "" removes it.
type SetPolicy struct {
	Resource Resource
	Policy   string
}

// Bound implements Setting: it takes effect at once.
func (c *SetPolicy) Bound(int64, Limits) {}

func (c *SetPolicy) subject() string { return c.Resource.Stream }

func (c *SetPolicy) fields(f *codec) {
	c.Resource.fields(f)
	f.String(&c.Policy)
}

// SetTags removes tags of a resource and then sets others.
type SetTags struct {
	Resource Resource
	Set      []Tag
	Remove   []string
}

// Bound implements Setting: it takes effect at once.
func (c *SetTags) Bound(int64, Limits) {}

func (c *SetTags) subject() string { return c.Resource.Stream }

func (c *SetTags) fields(f *codec) {
	c.Resource.fields(f)
	f.tags(&c.Set)
	f.Strings(&c.Remove)
}

// RegisterConsumer adds a consumer, CREATING until its time has come. Its answer is the
// *Consumer.
type RegisterConsumer struct {
	Stream string
	Name   string
	Tags   []Tag
	DueMs  int64
	Limits Limits
}

// Bound implements Setting.
func (c *RegisterConsumer) Bound(dueMs int64, l Limits) { c.DueMs, c.Limits = dueMs, l }

func (c *RegisterConsumer) subject() string { return c.Stream }

func (c *RegisterConsumer) fields(f *codec) {
	f.String(&c.Stream)
	f.String(&c.Name)
	f.tags(&c.Tags)
	f.Time(&c.DueMs)
	c.Limits.fields(f)
}

// DeregisterConsumer makes a consumer DELETING, and gone when its time has come.
type DeregisterConsumer struct {
	Resource Resource
	DueMs    int64
}

// Bound implements Setting.
func (c *DeregisterConsumer) Bound(dueMs int64, _ Limits) { c.DueMs = dueMs }

func (c *DeregisterConsumer) subject() string { return c.Resource.Stream }

func (c *DeregisterConsumer) fields(f *codec) {
	c.Resource.fields(f)
	f.Time(&c.DueMs)
}

// SetCommitment makes or ends the account's commitment. Its answer is the *Commitment.
type SetCommitment struct{ On bool }

// Bound implements Setting: it takes effect at once.
func (c *SetCommitment) Bound(int64, Limits) {}

func (*SetCommitment) subject() string { return "" }

func (c *SetCommitment) fields(f *codec) { f.Bool(&c.On) }

// AddKey adds an access key. One that is there is never replaced.
type AddKey struct{ Key AccessKey }

// Bound implements Setting: it takes effect at once.
func (c *AddKey) Bound(int64, Limits) {}

func (*AddKey) subject() string { return "" }

func (c *AddKey) fields(f *codec) {
	f.String(&c.Key.ID)
	c.Key.fields(f)
}

// ChangeKey changes an access key, or removes it. One that is no more does not come back.
type ChangeKey struct {
	ID     string
	Change KeyChange
	AtMs   int64 // of ExpireKey
}

// Bound implements Setting: it takes effect at once.
func (c *ChangeKey) Bound(int64, Limits) {}

func (*ChangeKey) subject() string { return "" }

func (c *ChangeKey) fields(f *codec) {
	f.String(&c.ID)
	f.Byte((*byte)(&c.Change))
	f.Time(&c.AtMs)
}

// KeyChange is what becomes of an access key.
type KeyChange uint8

// Changes.
const (
	EnableKey KeyChange = iota + 1
	DisableKey
	DeleteKey
	ExpireKey // at a time, unless it does so earlier
)
