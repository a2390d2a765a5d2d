package wire

// VerifyCheckpoints is the request header that makes VerifyMirror send a response about each consumer. Without
// it, only their problems are sent, because older clients take every response for a shard or a stream.
const VerifyCheckpoints = "runnel-verify-checkpoints"
