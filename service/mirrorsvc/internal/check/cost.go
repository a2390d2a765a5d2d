package check

import (
	"fmt"
	"math"
	"time"

	"github.com/runnel-io/runnel/internal/core/mirror"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	// recordOverhead is what a record takes on disk besides its key, data and foreign number.
	recordOverhead = 20
	// startSeconds is about how long a copier takes to start, and to find the size for its reads.
	startSeconds = 2
	// maxHeadroomBytes limits the 5% of a disk that a mirror leaves to live streams.
	maxHeadroomBytes = 10 << 30
)

// Disks describes the storage of this cluster.
type Disks struct {
	Replicas int
	// Nodes is empty if their space is unknown or does not limit them.
	Nodes []Disk
}

// Disk is the space of one node.
type Disk struct{ UsedBytes, TotalBytes int64 }

// backlog is what a shard has now.
type backlog struct {
	records, bytes float64
	extraBytes     float64 // of foreign numbers
	// The rates are bytes a second.
	writeRate, readRate float64
}

func (b *backlog) add(other backlog, weight float64) {
	b.records += weight * other.records
	b.bytes += weight * other.bytes
	b.extraBytes += weight * other.extraBytes
	b.writeRate += weight * other.writeRate
}

// catchUp returns when a reader that starts after some seconds has caught up, or infinity.
func (b backlog) catchUp(start float64) float64 {
	switch {
	case b.bytes == 0:
		return start
	case b.writeRate >= b.readRate:
		return math.Inf(1)
	}
	return start + (b.bytes+b.writeRate*start)/(b.readRate-b.writeRate)
}

// cost estimates what copying a stream requires.
type cost struct {
	backlog
	seconds float64
	overrun string // why the seconds are infinite
}

// typical returns the mean of the sampled shards that are as open or closed as one that was left out.
func typical(shards []mirror.Shard, sampled map[uint32]backlog, closed bool) (mean backlog) {
	var alike []backlog
	for _, shard := range shards {
		if b, ok := sampled[shard.Index]; ok && shard.Closed == closed {
			alike = append(alike, b)
		}
	}
	for _, b := range alike {
		mean.add(b, 1/float64(len(alike)))
		mean.readRate = max(mean.readRate, b.readRate)
	}
	return mean
}

// costByShard is for a source that limits the reads of each shard. A shard is read after its parents.
func costByShard(shards []mirror.Shard, sampled map[uint32]backlog) *cost {
	if len(sampled) == 0 {
		return nil
	}
	c, done := &cost{}, map[int64]float64{}
	others := map[bool]backlog{false: typical(shards, sampled, false), true: typical(shards, sampled, true)}
	for _, shard := range shards {
		b, ok := sampled[shard.Index]
		if !ok {
			b = others[shard.Closed]
		}
		if shard.Closed {
			b.writeRate = 0
		}
		seconds := b.catchUp(max(done[shard.Parent], done[shard.Adjacent]) + startSeconds)
		if math.IsInf(seconds, 1) && c.overrun == "" {
			c.overrun = overrun(stream.ShardName(shard.Index), b)
		}
		c.add(b, 1)
		done[int64(shard.Index)], c.seconds = seconds, max(c.seconds, seconds)
	}
	return c
}

func overrun(what string, b backlog) string {
	return fmt.Sprintf("%s is written at %.0f KiB/s, and would be read at %.0f KiB/s", what, b.writeRate/1024, b.readRate/1024)
}

func (c *cost) estimate(replicas int) *runnelv1.CheckMirrorResponse_Estimate {
	e := &runnelv1.CheckMirrorResponse_Estimate{
		Records: uint64(math.Round(c.records)), Bytes: uint64(math.Round(c.bytes)), DurationMs: -1,
		DiskBytes: uint64(c.bytes+c.extraBytes+recordOverhead*c.records) * uint64(replicas),
	}
	if !math.IsInf(c.seconds, 1) {
		e.DurationMs = int64(1000 * c.seconds)
	}
	return e
}

func (s *streamCheck) reportCost() {
	f := s.about("estimate", s.name)
	if s.cost == nil {
		f.untested("no shard could be measured")
		return
	}
	f.estimate = s.cost.estimate(s.Disks.Replicas)
	advice := "Use --fan-out, raise --read-share, or split the busy shards."
	if s.Source.Runnel != nil {
		advice = "Use a faster network between the clusters."
	}
	switch retention := time.Duration(s.remote.RetentionHours) * time.Hour; {
	case s.cost.overrun != "":
		f.failed(advice, "the copy would never catch up: %s", s.cost.overrun)
	case s.cost.seconds > retention.Seconds():
		f.warning("Raise the stream's retention at the source. "+advice, "the copy would take longer than the retention period, so records may expire unread")
	default:
		f.passed("the copy would catch up")
	}
}

func (c *checker) reportTotal() {
	total, known := &cost{}, 0
	for _, s := range c.streams {
		if s.cost == nil {
			continue
		}
		known++
		if total.add(s.cost.backlog, 1); c.Source.Runnel != nil {
			total.seconds += s.cost.seconds - startSeconds // each was measured with the whole network
		} else {
			total.seconds = max(total.seconds, s.cost.seconds-startSeconds)
		}
	}
	total.seconds += startSeconds
	f := c.about("disk", "")
	if known == 0 {
		f.untested("no stream could be measured")
		return
	}
	f.estimate = total.estimate(c.Disks.Replicas)
	var room int64
	for _, d := range c.Disks.Nodes {
		room += max(d.TotalBytes-d.UsedBytes-min(d.TotalBytes/20, maxHeadroomBytes), 0)
	}
	const advice = "Add disk space or nodes, or copy fewer streams."
	needed := f.estimate.GetDiskBytes()
	sizes := fmt.Sprintf("the copies need %d MiB before compression, and the disks have %d MiB to spare", (needed+1<<20-1)>>20, room>>20)
	switch {
	case len(c.Disks.Nodes) == 0:
		f.untested("the nodes use tiered storage, or do not report their disks")
	case needed > uint64(room):
		f.failed(advice, "%s", sizes)
	case 2*needed > uint64(room):
		f.warning(advice, "%s; with new records, they can grow to twice that size in the first retention period", sizes)
	case known < len(c.streams):
		f.untested("%s, but that covers only %d of %d streams", sizes, known, len(c.streams))
	default:
		f.passed("%s", sizes)
	}
}
