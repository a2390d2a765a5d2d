package load

import (
	"context"
	"time"
)

// Queue is a queue that a load has created. It is safe for concurrent use.
type Queue interface {
	// Receiver returns a receiver of up to batch records at a time, which is valid until ctx ends.
	// With push, the server sends records without being polled.
	Receiver(ctx context.Context, batch int, push bool) (Receiver, error)
	// Delete returns when the queue no longer prevents the deletion of its stream.
	Delete(ctx context.Context) error
}

// Receiver receives from a queue for one goroutine. It stays usable after an error.
type Receiver interface {
	// Receive waits for records. It may return none.
	Receive() ([]Delivery, error)
	// Acknowledge returns a result for each handle, or an error.
	Acknowledge(handles []string) ([]error, error)
}

// Delivery is a record that a queue has delivered.
type Delivery struct {
	Handle       string
	PartitionKey string
	Data         []byte
	Shard        uint32    // 0 if the protocol does not say
	Requested    time.Time // the visibility timeout began no earlier
}
