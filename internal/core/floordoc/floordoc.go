// Package floordoc defines the metadata documents that record from which position a restored or recovered
// cluster continues. Groups that are added later start there too. Otherwise a new shard in such a group
// could reuse the sequence numbers of its namesake in the lost cluster.
//
// Each restore or recovery adds a document, because a recovery cannot know the version of an existing one.
package floordoc

import "strconv"

// Prefix begins the name of every such document.
const Prefix = "cluster/floor/"

// Encode returns the document for a floor.
func Encode(floor uint64) (name string, value []byte) {
	text := strconv.FormatUint(floor, 10)
	return Prefix + text, []byte(text)
}

// Decode returns the floor in a document's value.
func Decode(value []byte) (uint64, error) { return strconv.ParseUint(string(value), 10, 64) }
