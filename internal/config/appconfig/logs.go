package appconfig

// The default caps on logs.
const (
	DefaultLogGroupBytes   = 256 << 20
	DefaultLogAccountBytes = 2 << 30
)

// Logs configures the Logs service.
type Logs struct {
	GroupBytes   int64 // the cap on one log group
	AccountBytes int64 // the cap on all log groups of an account
}
