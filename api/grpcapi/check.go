package grpcapi

import (
	"math"
	"unicode/utf8"

	"github.com/runnel-io/runnel/stream"
)

const (
	maxCount       = math.MaxInt32
	maxPage        = 10_000
	defaultStreams = 100
	defaultShards  = 1_000
	maxShardName   = 128
	maxSequence    = 129
	maxIterator    = 512
)

func clamp(n int) uint32 { return uint32(min(max(n, 0), math.MaxUint32)) }

func checkRange(what string, n, least, most uint32) error {
	if n < least || n > most {
		return stream.Errorf(stream.CodeValidation, "%s is %d; it must be from %d to %d", what, n, least, most)
	}
	return nil
}

func checkRetention(hours uint32) error {
	return checkRange("retention in hours", hours, stream.MinRetentionHours, stream.MaxRetentionHours)
}

func checkGiven(what string, given bool) error {
	if !given {
		return stream.Errorf(stream.CodeValidation, "%s is missing", what)
	}
	return nil
}

func checkText(what, text string, most int) error {
	if text == "" || len(text) > most {
		return stream.Errorf(stream.CodeValidation, "%s has %d bytes; it must have 1 to %d", what, len(text), most)
	}
	return nil
}

func checkShard(name string) error { return checkText("shard id", name, maxShardName) }

// checkRecord is about form; what a stream allows, the broker says.
func checkRecord(key string, data int) *stream.Error {
	if runes := utf8.RuneCountInString(key); runes > stream.MaxPartitionKeyRunes {
		return stream.Errorf(stream.CodeValidation, "partition key has %d characters; the limit is %d", runes, stream.MaxPartitionKeyRunes)
	}
	if size := len(key) + data; size > stream.MaxRecordBytes {
		return stream.Errorf(stream.CodeValidation, "record has %d bytes; the limit is %d", size, stream.MaxRecordBytes)
	}
	return nil
}

func checkBatch(records int, bytes int) *stream.Error {
	if records < 1 || records > stream.MaxPutRecords {
		return stream.Errorf(stream.CodeValidation, "batch has %d records; it must have 1 to %d", records, stream.MaxPutRecords)
	}
	if bytes > stream.MaxPutBytes {
		return stream.Errorf(stream.CodeValidation, "batch has %d bytes; the limit is %d", bytes, stream.MaxPutBytes)
	}
	return nil
}
