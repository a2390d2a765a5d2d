// Package preview runs a query or draft application code for one caller, without a lease,
// checkpoints or outputs. It checks no permissions.
package preview

import (
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/runnel-io/runnel/internal/host/memory"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/source"
	"github.com/runnel-io/runnel/stream"
)

// Limits of previews on one node.
const (
	MaxPreviews   = 32
	MaxPerAccount = 16
	// MaxStateBytes limits the windows and the reference table of one preview.
	MaxStateBytes = 64 << 20

	maxObjectBytes = 16 << 20
	// maxBatchTime limits the computing for one batch of records, which delays other previews.
	maxBatchTime = 30 * time.Second
	// bufferBytes is reserved for a preview's input and output, and memory grows in such steps.
	bufferBytes = 2 << 20
)

// Pool admits the previews of a node and shares its resources. It is safe for concurrent use.
type Pool struct {
	source    source.Env
	memory    *memory.Share
	cores     *semaphore.Weighted // held while a preview computes
	compilers *semaphore.Weighted

	mu        sync.Mutex
	total     int
	byAccount map[string]int
}

// NewPool returns a Pool whose previews take their memory from share.
func NewPool(env source.Env, share *memory.Share) *Pool {
	cores := int64(max(2, runtime.GOMAXPROCS(0)/4))
	return &Pool{
		source: env, memory: share, byAccount: map[string]int{},
		cores: semaphore.NewWeighted(cores), compilers: semaphore.NewWeighted(cores),
	}
}

// Preview is an admitted preview. It is not safe for concurrent use.
type Preview struct {
	pool     *Pool
	account  string
	reserved *memory.Reservation
}

// Admit returns a Preview, which the caller must close, or an error if too many are running.
func (p *Pool) Admit(account string) (*Preview, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.total == MaxPreviews || p.byAccount[account] == MaxPerAccount {
		return nil, stream.Errorf(stream.CodeLimitExceeded,
			"a node runs at most %d queries and tails at once, and %d for one account; end one or use another node", MaxPreviews, MaxPerAccount)
	}
	v := &Preview{pool: p, account: account, reserved: p.memory.Reserve()}
	if err := v.cover(0); err != nil {
		return nil, err
	}
	p.total++
	p.byAccount[account]++
	return v, nil
}

// Close releases the preview's place and memory.
func (v *Preview) Close() {
	v.reserved.Release()
	p := v.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total--
	if p.byAccount[v.account]--; p.byAccount[v.account] == 0 {
		delete(p.byAccount, v.account)
	}
}

// cover extends the reservation for a state of that size. Most queries have little state, so
// reserving the limit in advance would reject them needlessly.
func (v *Preview) cover(stateBytes int64) error {
	if !v.reserved.GrowTo((stateBytes/bufferBytes + 1) * bufferBytes) {
		return stream.Errorf(stream.CodeLimitExceeded, "the node's memory for SQL is full; use shorter windows or fewer keys, or end other queries")
	}
	return nil
}
