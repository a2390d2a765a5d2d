package fault

// Points of spreading the key-value store. They are passed on the metadata leader, and
// TestCrashAtEveryStepOfAMove in package kv crashes at each.
const (
	KVGrown     Point = "kv: group added"
	KVEpoch     Point = "kv: epoch taken"
	KVReceiving Point = "kv: target receiving"
	KVFenced    Point = "kv: source fenced"
	KVLoaded    Point = "kv: page loaded"
	KVSealed    Point = "kv: copy sealed"
	KVRerouted  Point = "kv: rerouted"
	KVOpened    Point = "kv: opened"
	KVDropped   Point = "kv: old copy dropped"
)
