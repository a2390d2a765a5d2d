package mirror

// ExportVersion is the version of ExportedRecord. See docs/internals/formats/mirror-protocol.md.
const ExportVersion = 1

// ExportedRecord is one line of the file that "runnel mirror reverse" writes and "runnel put --exported" reads.
type ExportedRecord struct {
	Version        int    `json:"runnelExport"`
	Shard          string `json:"shardId"`
	SequenceNumber string `json:"sequenceNumber"`
	ArrivedMs      int64  `json:"arrivedMs"`
	PartitionKey   string `json:"partitionKey"`
	Data           []byte `json:"data"`
}
