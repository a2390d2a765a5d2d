package key

// rowKinds lists every kind of row, named after the function that builds its key.
// A row that is missing here makes "runnel inspect" report corruption and a
// restore fail, so a test compares this list with the package's Parse functions.
var rowKinds = []struct {
	name  string
	parse func([]byte) error
}{
	{"Block", func(k []byte) error { _, err := ParseBlock(k); return err }},
	{"Node", func(k []byte) error { _, err := ParseNode(k); return err }},
	{"Log", func(k []byte) error { _, _, err := ParseLog(k); return err }},
	{"Stable", func(k []byte) error { _, _, err := ParseStable(k); return err }},
	{"GroupState", func(k []byte) error { _, _, err := ParseGroupState(k); return err }},
	{"Shard", func(k []byte) error { _, _, err := ParseShard(k); return err }},
	{"Segment", func(k []byte) error { _, _, _, err := ParseSegment(k); return err }},
	{"SegmentShard", func(k []byte) error { _, _, _, _, err := ParseSegmentShard(k); return err }},
	{"ShardSegment", func(k []byte) error { _, _, _, err := ParseShardSegment(k); return err }},
	{"Producer", func(k []byte) error { _, _, _, err := ParseProducer(k); return err }},
	{"ConsumerGroup", func(k []byte) error { _, _, _, err := ParseConsumerGroup(k); return err }},
	{"Checkpoint", func(k []byte) error { _, _, _, err := ParseCheckpoint(k); return err }},
	{"KVItem", func(k []byte) error { _, _, _, err := ParseKVItem(k); return err }},
	{"KVOutbox", func(k []byte) error { _, _, _, err := ParseKVOutbox(k); return err }},
	{"KVEvent", func(k []byte) error { _, _, _, _, err := ParseKVEvent(k); return err }},
	{"MetaState", func(k []byte) error { _, err := ParseMetaState(k); return err }},
	{"MetaName", func(k []byte) error { _, err := ParseMetaName(k); return err }},
	{"MetaStream", func(k []byte) error { _, err := ParseMetaStream(k); return err }},
	{"MetaShard", func(k []byte) error { _, err := ParseMetaShard(k); return err }},
	{"MetaNode", func(k []byte) error { _, err := ParseMetaNode(k); return err }},
	{"MetaGroup", func(k []byte) error { _, err := ParseMetaGroup(k); return err }},
	{"MetaSettings", func(k []byte) error { _, err := ParseMetaSettings(k); return err }},
	{"MetaConsumer", func(k []byte) error { _, _, err := ParseMetaConsumer(k); return err }},
	{"MetaAccessKey", func(k []byte) error { _, err := ParseMetaAccessKey(k); return err }},
	{"MetaDelivery", func(k []byte) error { _, err := ParseMetaDelivery(k); return err }},
	{"MetaDocument", func(k []byte) error { _, err := ParseMetaDocument(k); return err }},
}

// KindOf returns the kind of row that k is the key of, as the name of the
// function that builds such keys, for example "MetaStream". It returns "" if k
// is not a valid key.
func KindOf(k []byte) string {
	for _, kind := range rowKinds {
		if kind.parse(k) == nil {
			return kind.name
		}
	}
	return ""
}
