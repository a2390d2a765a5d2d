package shardlog

import "github.com/runnel-io/runnel/broker/internal/runindex"

// Package runindex lists the classes.
const (
	firstPacked  = runindex.FirstPacked
	firstIndexed = runindex.FirstIndexed
	classes      = 11
)

// Indexed returns the segment class that stores a retention class from format version 5 on.
func Indexed(retention uint8) uint8 { return retention + firstIndexed }

// Packed returns the segment class that stores the packs of a retention class before format
// version 5. ClassRead has none, and is returned unchanged.
func Packed(class uint8) uint8 {
	if class >= ClassRead {
		return class
	}
	return class + firstPacked
}

// Retention returns the retention class of a segment class.
func Retention(class uint8) uint8 {
	switch {
	case isIndexed(class):
		return class - firstIndexed
	case isPacked(class):
		return class - firstPacked
	}
	return class
}

func isPacked(class uint8) bool  { return runindex.IsPacked(class) }
func isIndexed(class uint8) bool { return runindex.IsIndexed(class) }

const (
	// packedSegments is the factor by which a segment of packs exceeds the configured size. Each
	// shard costs four row writes per segment, which must be spread over many of its blocks.
	packedSegments = 64

	// These limits bound the memory of open runs and the rows that are read at startup.
	maxPackedBlocks = 1 << 18 // per segment
	maxRunBlocks    = 1 << 10
)

// fullBytes returns the size at which a segment of a class is full. Segments of ClassRead stay
// small, so that delivered records leave the disk soon.
func fullBytes(class uint8, segmentBytes uint64) uint64 {
	if isPacked(class) && Retention(class) != ClassRead {
		return segmentBytes * packedSegments
	}
	return segmentBytes
}
