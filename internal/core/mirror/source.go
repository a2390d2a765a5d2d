package mirror

import "context"

// Source is an endpoint with streams to copy. It is safe for concurrent use. Its errors are a
// *stream.Error: CodeNotFound for a stream that is gone, and CodeUnavailable for what a retry may cure.
type Source interface {
	// Streams lists the names of all streams.
	Streams(ctx context.Context) ([]string, error)
	Describe(ctx context.Context, name string) (Stream, error)
	// Open returns a reader of the records after a place, or from the oldest for the zero Place.
	// It makes no call.
	Open(s Stream, shard uint32, after Place, memory Budget) Reader
	Close() error
}

// Budget bounds the memory of all readers of a node. A reader that waits for new records holds none of it.
type Budget interface {
	Acquire(ctx context.Context, bytes int64) error
	Release(bytes int64)
}

// Reader reads one shard in order, and never returns a record of another stream with the same name.
// One goroutine may use it. After an error it can only be closed, unless it has a method Resumable that returns true.
type Reader interface {
	// Next returns the next page, which is valid and charged to the Budget until the next call or Close.
	// It paces itself, and returns an empty page about once a second while the shard is idle.
	Next(ctx context.Context) (Page, error)
	Close()
}

// Page is the result of one read. It fits an Append.
type Page struct {
	Records   []Record
	Encrypted bool // the source stores some of the records encrypted
	// Expired, unless it is nil, describes records before Records that the source no longer has.
	Expired *Gap

	CaughtUp      bool  // the source had no later record when it was asked
	Ended         bool  // the shard is closed, and has no later record
	BehindMs      int64 // how long ago the next record arrived, about
	BehindRecords int64 // the number of later records, or -1 if the source cannot tell
	CompleteMs    int64 // as in Append
}

// Gap is the records between two places, which it does not include.
type Gap struct {
	After  Place `json:"after"`
	Before Place `json:"before"` // may have only a time
	// Certain is false if the source cannot tell whether the range had records.
	Certain bool `json:"certain,omitempty"`
}
