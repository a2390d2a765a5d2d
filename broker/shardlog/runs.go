package shardlog

import (
	"sync"

	"github.com/runnel-io/runnel/broker/internal/runindex"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

// runs walks the runs of one shard: the stretches of its blocks that lie in one
// segment each. It returns a long run in an indexed class as several, which begin no earlier than the
// block that was located.
type runs struct {
	m       *Machine
	id      stream.ShardID
	it      *storage.Iter
	last    stream.Position // the last published position
	current run
	end     stream.Position // before which the blocks of current begin
	afterMs int64           // when the run after current begins, if there is one

	from    stream.Position // blocks that end before it are left out
	floorMs int64
	before  uint64          // the shard's records before the row of current
	blocks  runindex.Blocks // the rest of that row
	part    [partBlocks]inPack
}

// partBlocks is how many blocks of a run are decoded at once.
const partBlocks = 128

var runsPool = sync.Pool{New: func() any { return new(runs) }}

func (m *Machine) openRuns(id stream.ShardID, l limit) (*runs, error) {
	lo, _ := key.ShardSegmentBounds(m.group, id)
	it, err := m.store.NewIter(lo, key.ShardSegment(m.group, id, l.last+1))
	if err != nil {
		return nil, m.readError(id, run{}, err)
	}
	r := runsPool.Get().(*runs)
	r.m, r.id, r.it, r.last = m, id, it, l.last
	return r, nil
}

// close ends the use of r, and of the list of its current run.
func (r *runs) close() error {
	err := r.it.Close()
	r.m, r.it, r.current = nil, nil, run{}
	runsPool.Put(r)
	return err
}

// locate goes to the run that holds position from, or the first after it, and
// past all runs whose every block arrived before floorMs.
func (r *runs) locate(from stream.Position, floorMs int64) (bool, error) {
	r.from, r.floorMs = from, floorMs
	if !r.it.SeekLT(key.ShardSegment(r.m.group, r.id, from+1)) && !r.it.First() {
		return false, r.m.readError(r.id, run{}, r.it.Error())
	}
	if ok, err := r.load(); !ok || err != nil {
		return ok, err
	}
	if r.end > r.last || r.afterMs >= floorMs {
		return true, nil
	}
	return r.skipTo(floorMs)
}

// skipTo finds the last run that begins before ms by bisection over the
// positions; the first block that arrived at or after ms is in it or begins
// the next. The current run begins before ms.
func (r *runs) skipTo(ms int64) (bool, error) {
	lo, hi := r.current.First, r.last+1 // the run at lo begins before ms, none at or after hi does
	for hi-lo > 1 {
		mid := lo + (hi-lo)/2
		if !r.it.SeekGE(key.ShardSegment(r.m.group, r.id, mid)) {
			if err := r.it.Error(); err != nil {
				return false, r.m.readError(r.id, r.current, err)
			}
			hi = mid
			continue
		}
		x, _, err := r.parse()
		if err != nil {
			return false, err
		}
		if x.FirstArrivalMs < ms {
			lo = x.First
		} else {
			hi = mid
		}
	}
	if !r.it.SeekGE(key.ShardSegment(r.m.group, r.id, lo)) {
		return false, r.m.readError(r.id, r.current, r.it.Error())
	}
	return r.load()
}

// load takes the run under the iterator and looks where the next one begins,
// to which it leaves the iterator.
func (r *runs) load() (bool, error) {
	x, list, err := r.parse()
	if err != nil {
		return false, err
	}
	r.current, r.end, r.before = x, r.last+1, x.Before
	// A search by time needs the whole list.
	if r.blocks.Reset(x.First, nil); isIndexed(x.Segment.Class) && len(list) > 0 && x.FirstArrivalMs >= r.floorMs {
		r.blocks.Reset(x.First, list)
		err = r.loadPart()
		r.blocks.Keep()
	} else {
		r.current, err = runindex.DecodeRun(x.First, r.it.Value())
	}
	if err != nil {
		return false, r.m.corrupt(err)
	}
	if r.it.Next() {
		after, _, err := r.parse()
		if err != nil {
			return false, err
		}
		r.end, r.afterMs = after.First, after.FirstArrivalMs
	}
	return true, r.m.readError(r.id, x, r.it.Error())
}

func (r *runs) loadPart() (err error) {
	var skipped uint64
	r.current.Packs, skipped, err = r.blocks.Next(r.part[:0], r.from, partBlocks)
	r.current.Before = r.before + skipped
	return err
}

func (r *runs) next() (bool, error) {
	if r.blocks.More() {
		if err := r.loadPart(); err != nil {
			return false, r.m.corrupt(err)
		}
		return true, nil
	}
	if r.end > r.last || !r.it.Valid() {
		return false, r.m.readError(r.id, r.current, r.it.Error())
	}
	return r.load()
}

// parse decodes the run under the iterator except for its list of blocks.
func (r *runs) parse() (x run, list []byte, err error) {
	_, _, first, err := key.ParseShardSegment(r.it.Key())
	if err == nil {
		x, list, err = runindex.DecodeRunHead(first, r.it.Value())
	}
	if err != nil {
		return run{}, nil, r.m.corrupt(err)
	}
	return x, list, nil
}
