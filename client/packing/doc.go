// Package packing aggregates and compresses records in formats that other tools can read.
//
// [Join] builds a container: an aggregated record in the format of the Kinesis Producer Library,
// which the AWS consumer libraries and many others can deaggregate. [Compress] writes a zstd frame
// preceded by a skippable marker frame, so any zstd decoder can read it.
//
// Package producer applies both when configured to, and package consumer reverses both
// automatically. Other readers call [Open]:
//
//	for _, r := range records {
//		opened, err := packing.Open(r)
//		...
//	}
//
// Open returns ordinary records unchanged, so it is safe to call on every record.
package packing
