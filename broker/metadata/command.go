package metadata

import "github.com/runnel-io/runnel/stream"

// Command is a change to the metadata, and the content of one log entry. commandTable
// gives each command its number and its effect.
type Command interface {
	// fields lists the command's fields in their stored order.
	fields(f *codec)
}

// Limits are the limits that the leader's configuration sets. They come in the
// command so that every replica decides alike. 0 = no limit.
type Limits struct {
	Shards       uint32 // of the account
	Creating     uint32 // streams CREATING at once
	ScalesPerDay uint32 // UpdateShardCount calls for one stream

	OnDemand           uint32 // on-demand streams of the account
	SwitchesPerDay     uint32 // of one stream's mode
	RekeysPerDay       uint32 // starts of one stream's encryption, and as many ends
	Consumers          uint32 // registered with one stream
	ConsumersCommitted uint32 // the same while the account's commitment holds
	ConsumersCreating  uint32 // of one stream at once
}

func (l *Limits) fields(f *codec) {
	f.Uint32(&l.Shards)
	f.Uint32(&l.Creating)
	f.Uint32(&l.ScalesPerDay)
	f.Uint32(&l.OnDemand)
	f.Uint32(&l.SwitchesPerDay)
	f.Uint32(&l.RekeysPerDay)
	f.Uint32(&l.Consumers)
	f.Uint32(&l.ConsumersCommitted)
	f.Uint32(&l.ConsumersCreating)
}

// Init founds the cluster: data groups 1..Groups, none of them bootstrapped
// yet. It changes nothing if there is one already.
type Init struct {
	Cluster [16]byte
	Groups  uint32
	Key     [32]byte // the first key of tokens
}

func (c *Init) fields(f *codec) {
	f.Array(c.Cluster[:])
	f.Uint32(&c.Groups)
	f.Array(c.Key[:])
}

// GroupReady says that a data group has been bootstrapped by its home, "" being a
// node that is alone.
type GroupReady struct {
	Group uint32
	Home  string
}

func (c *GroupReady) fields(f *codec) {
	f.Uint32(&c.Group)
	f.String(&c.Home)
}

// RotateKey makes Key the current key of tokens if ID is the next one; the
// current one becomes the previous, whose tokens stay good.
type RotateKey struct{ Key stream.TokenKey }

func (c *RotateKey) fields(f *codec) {
	f.Uint32(&c.Key.ID)
	f.Array(c.Key.Secret[:])
}

// CreateStream makes a stream CREATING with even shards, one for each of Groups.
type CreateStream struct {
	Name           string
	RetentionHours uint32
	Groups         []uint32
	DueMs          int64
	Limits         Limits
	Settings       Settings
}

func (c *CreateStream) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.RetentionHours)
	f.Uint32s(&c.Groups)
	f.Time(&c.DueMs)
	c.Limits.fields(f)
	c.Settings.fields(f)
}

// DeleteStream makes a stream DELETING. One that has consumers is refused, unless they
// are to go with it.
type DeleteStream struct {
	Name             string
	EnforceConsumers bool
	DueMs            int64
}

func (c *DeleteStream) fields(f *codec) {
	f.String(&c.Name)
	f.Bool(&c.EnforceConsumers)
	f.Time(&c.DueMs)
}

// SplitShard plans two children and makes the stream UPDATING.
type SplitShard struct {
	Name   string
	Shard  uint32
	At     stream.HashKey
	Groups [2]uint32
	DueMs  int64
	Limits Limits
}

func (c *SplitShard) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.Shard)
	f.HashKey(&c.At)
	f.Uint32(&c.Groups[0])
	f.Uint32(&c.Groups[1])
	f.Time(&c.DueMs)
	c.Limits.fields(f)
}

// MergeShards plans one child and makes the stream UPDATING.
type MergeShards struct {
	Name            string
	Shard, Adjacent uint32
	Group           uint32
	DueMs           int64
}

func (c *MergeShards) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.Shard)
	f.Uint32(&c.Adjacent)
	f.Uint32(&c.Group)
	f.Time(&c.DueMs)
}

// UpdateShardCount makes the stream UPDATING; rounds are planned afterwards.
// Its answer is a ScaleAnswer.
type UpdateShardCount struct {
	Name   string
	Target uint32
	DueMs  int64
	Limits Limits
}

func (c *UpdateShardCount) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.Target)
	f.Time(&c.DueMs)
	c.Limits.fields(f)
}

// ScaleAnswer is the answer of UpdateShardCount.
type ScaleAnswer struct{ Current int }

// SetRetention makes the stream UPDATING unless it has that retention already.
// Its answer is a RetentionAnswer.
type SetRetention struct {
	Name        string
	Hours       uint32
	MayIncrease bool
	MayDecrease bool
	DueMs       int64
}

func (c *SetRetention) fields(f *codec) {
	f.String(&c.Name)
	f.Uint32(&c.Hours)
	f.Bool(&c.MayIncrease)
	f.Bool(&c.MayDecrease)
	f.Time(&c.DueMs)
}

// RetentionAnswer is the answer of SetRetention.
type RetentionAnswer struct {
	Stream stream.StreamID
	Begun  bool // false: nothing is to be done
}

func (f *codec) children(v *[]Child) {
	list(f, v, 35, func(c *Child) {
		f.HashRange(&c.Range)
		f.Uint32(&c.Parent)
		f.OptionalIndex(&c.Adjacent)
		f.Uint32(&c.Group)
	})
}

// PlanRound plans the children of the next round of a change of the shard count.
type PlanRound struct {
	Stream   stream.StreamID
	First    uint32 // the index the first child will have: holds the command against the state
	Children []Child
}

func (c *PlanRound) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32(&c.First)
	f.children(&c.Children)
}

// Rescale plans a round of splits or merges of an ACTIVE on-demand stream, which stays
// ACTIVE.
type Rescale struct {
	Stream   stream.StreamID
	First    uint32 // as in PlanRound
	Children []Child
	Limits   Limits
}

func (c *Rescale) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32(&c.First)
	f.children(&c.Children)
	c.Limits.fields(f)
}

// Ending is how a parent's group answered Close.
type Ending struct {
	Shard    uint32
	End      stream.Position
	ClosedMs int64
}

// Flip takes the round's parents out of the map and its children into it, at once.
type Flip struct {
	Stream  stream.StreamID
	First   uint32
	Endings []Ending // one for each parent, by shard
}

func (c *Flip) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32(&c.First)
	list(f, &c.Endings, 3, func(e *Ending) {
		f.Uint32(&e.Shard)
		f.Position(&e.End)
		f.Time(&e.ClosedMs)
	})
}

// Opened says that the groups have opened the shards of the round.
type Opened struct {
	Stream stream.StreamID
	First  uint32
}

func (c *Opened) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32(&c.First)
}

// RetentionDone says that the data groups keep the stream's records that long.
type RetentionDone struct {
	Stream stream.StreamID
	Hours  uint32
}

func (c *RetentionDone) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32(&c.Hours)
}

// Finish ends an operation whose time has come.
type Finish struct{ Stream stream.StreamID }

func (c *Finish) fields(f *codec) { f.StreamID(&c.Stream) }

// Removed says that the data groups have deleted all shards of a stream.
type Removed struct{ Stream stream.StreamID }

func (c *Removed) fields(f *codec) { f.StreamID(&c.Stream) }

// Forget drops closed shards whose records have expired and whose groups have
// deleted them.
type Forget struct {
	Stream stream.StreamID
	Shards []uint32
}

func (c *Forget) fields(f *codec) {
	f.StreamID(&c.Stream)
	f.Uint32s(&c.Shards)
}

// SetUp sets how many replicas groups have, and how many data groups there are to be
// for each node. Expect, which counts until the cluster is formed, is how many nodes
// it is to begin with.
type SetUp struct {
	Replication    uint32
	Expect         uint32
	PerNode        uint32
	ReplaceAfterMs int64
}

func (c *SetUp) fields(f *codec) {
	f.Uint32(&c.Replication)
	f.Uint32(&c.Expect)
	f.Uint32(&c.PerNode)
	f.Time(&c.ReplaceAfterMs)
}

// Join makes a node a member, or takes its addresses and what it supports anew.
// State and JoinedMs of the node are not looked at.
type Join struct{ Node Node }

func (c *Join) fields(f *codec) { c.Node.fields(f) }

// SetNode changes the state of a member.
type SetNode struct {
	ID    string
	State NodeState
}

func (c *SetNode) fields(f *codec) {
	f.String(&c.ID)
	f.Byte((*byte)(&c.State))
}

// Place says which nodes are to hold a data group, which were Was.
type Place struct {
	Group uint32
	Was   []string
	Nodes []string
}

func (c *Place) fields(f *codec) {
	f.Uint32(&c.Group)
	f.Strings(&c.Was)
	f.Strings(&c.Nodes)
}

// Grow adds data group number Group, the next one, which Home bootstraps.
type Grow struct {
	Group uint32
	Home  string
}

func (c *Grow) fields(f *codec) {
	f.Uint32(&c.Group)
	f.String(&c.Home)
}

// Complete says that a group has these voters, by a committed configuration.
type Complete struct {
	Group  uint32
	Voters []string
}

func (c *Complete) fields(f *codec) {
	f.Uint32(&c.Group)
	f.Strings(&c.Voters)
}

// Formed says that every group has its replicas: records may come.
type Formed struct{}

func (*Formed) fields(*codec) {}

// Freeze holds off changes of streams until a time, or prolongs that if the token
// is the same.
type Freeze struct {
	Token   [16]byte
	UntilMs int64
}

func (c *Freeze) fields(f *codec) {
	f.Array(c.Token[:])
	f.Time(&c.UntilMs)
}

// Unfreeze ends a freeze. It is refused if the freeze has not held until now.
type Unfreeze struct{ Token [16]byte }

func (c *Unfreeze) fields(f *codec) { f.Array(c.Token[:]) }

// Recover goes on with one node of a cluster whose majority is lost for good: it
// gets a new identity, all other nodes are removed, and every group is to be on
// Node alone. It is written while no leader is there.
type Recover struct {
	Cluster [16]byte
	Node    string
}

func (c *Recover) fields(f *codec) {
	f.Array(c.Cluster[:])
	f.String(&c.Node)
}

// Finalize raises the version of formats in use. There is no way back.
type Finalize struct{ Version uint32 }

func (c *Finalize) fields(f *codec) { f.Uint32(&c.Version) }
