// Package feed splits text into records and sends them. Scanner reads lines, CSV rows or JSON
// documents within a size limit. Feed, which implements `runnel put`, finds each record's
// partition key, hands it to a producer, and tracks how much of the input is stored. ReadAll
// reads the same records into memory, as samples for `runnel bench`.
//
// It does not batch or retry requests: the producer does.
package feed
