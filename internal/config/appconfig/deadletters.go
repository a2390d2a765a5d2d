package appconfig

// The default caps on the dead letters that the cluster keeps.
const (
	DefaultDeadLetterStreamBytes  = 256 << 20
	DefaultDeadLetterAccountBytes = 2 << 30
)

// DeadLetters limits the dead letters of delivery streams that do not go to a bucket.
type DeadLetters struct {
	StreamBytes  int64 // the cap on one delivery stream
	AccountBytes int64 // the cap on all delivery streams of an account
}
