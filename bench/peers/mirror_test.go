package main

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/runnel-io/runnel/bench/internal/harness"
)

// "make bench-mirror" runs the benchmarks of mirrors. docs/reference/benchmarks.md describes their method.
var (
	mirrorProgram  = flag.String("mirror.runnel", "../../bin/runnel", "the program")
	mirrorJars     = flag.String("mirror.peers", "../../bin/peers", "the directory that install.sh fills; empty leaves MirrorMaker 2 out")
	mirrorBacklog  = flag.Int64("mirror.backlog", 500<<20, "bytes of the backlog")
	mirrorRounds   = flag.Int("mirror.rounds", 3, "measured rounds")
	mirrorWarmUps  = flag.Int("mirror.warmups", 7, "backlogs that MirrorMaker 2 copies before the first round")
	mirrorProfiles = flag.String("mirror.profiles", "", "a directory for CPU profiles of a copy")
)

var mirrorLoad = load{callers: 16, batch: 500, events: true, partitions: shards, variant: variant{flushes: true}}

// byRound collects a value of each metric in each round.
type byRound map[string][]float64

func (f byRound) add(unit string, value float64) {
	f[unit] = append(f[unit], value)
	fmt.Printf("%-32s %.2f\n", unit, f[unit])
}

func (f byRound) report(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	for _, unit := range slices.Sorted(maps.Keys(f)) {
		b.ReportMetric(harness.SpreadOf(f[unit]).Median, unit)
	}
}

func must(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

// BenchmarkMirrorRate compares the copy of a backlog with puts, with a copy over a distance, and with
// MirrorMaker 2. It then measures the lag.
func BenchmarkMirrorRate(b *testing.B) {
	var maker *mirrorMaker
	if *mirrorJars != "" {
		maker = startMirrorMaker(b)
	}
	sites := startSites(b)
	far := delayedProxy(b, sites.source.running.GRPC[0], 25*time.Millisecond)
	backlog := sites.fill("backlog", *mirrorBacklog)
	sites.copy("backlog", sites.source.running.GRPC[0], backlog) // warms up
	if *mirrorProfiles != "" {
		sites.profile(func() { sites.copy("backlog", sites.source.running.GRPC[0], backlog) })
	}
	f := byRound{}
	for round := range *mirrorRounds {
		puts := sites.putRate(fmt.Sprint("puts-", round))
		near, distant := sites.copy("backlog", sites.source.running.GRPC[0], backlog), sites.copy("backlog", far, backlog)
		f.add("put-records/s", puts)
		f.add("copied-records/s", near.rate)
		f.add("copied-CPU-µs/record", near.cpuMicros)
		f.add("50ms-records/s", distant.rate)
		f.add("copied/put", near.rate/puts)
		f.add("50ms/copied", distant.rate/near.rate)
		if maker != nil {
			theirs := maker.copy()
			f.add("MM2-records/s", theirs.rate)
			f.add("MM2-CPU-µs/record", theirs.cpuMicros)
			f.add("copied/MM2", near.rate/theirs.rate)
		}
		// Both clusters share the machine, so at full load it has just the time to put and copy each record.
		half := 0.5 / (1/puts + 1/near.rate)
		lag := sites.lag(fmt.Sprint("live-", round), far, half)
		f.add("half-load-records/s", half)
		f.add("lag-p50-ms", lag.At(0.5).Seconds()*1000)
		f.add("lag-p99-ms", lag.At(0.99).Seconds()*1000)
	}
	f.report(b)
}

// BenchmarkMirrorMemory reports the peak memory of the largest node of each side, for two sizes of backlog.
func BenchmarkMirrorMemory(b *testing.B) {
	sites := startSites(b)
	backlogs := []harness.Tally{sites.fill("0", *mirrorBacklog), sites.fill("1", 4**mirrorBacklog)}
	must(b, sites.source.running.Stop()) // so that the peak is not that of the puts
	must(b, sites.source.running.Start(b.Context()))
	f := byRound{}
	for i, backlog := range backlogs {
		sites.copy(strconv.Itoa(i), sites.source.running.GRPC[0], backlog)
		for name, side := range map[string]*runnel{"source": sites.source, "target": sites.target} {
			used, err := side.running.Usage()
			must(b, err)
			f.add(fmt.Sprintf("%s-MiB/%dMiB", name, backlog.Bytes>>20), float64(used.PeakMemory>>20))
		}
	}
	f.report(b)
}

// copied is the measurement of one copy: records per second, and the CPU time of all servers per record.
type copied struct{ rate, cpuMicros float64 }

// timeCopy polls the number of copied records, and measures from the first of them to the last. That leaves
// out the time that either system takes to start.
func timeCopy(b *testing.B, servers harness.Servers, total int64, count func() int64) copied {
	var first int64
	var begun time.Time
	var before harness.Usage
	for deadline := time.Now().Add(5 * time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		n, now := count(), time.Now()
		if n == 0 || first > 0 && n < total {
			if n > first { // polling takes CPU time from the servers, so skip a third of the expected rest
				time.Sleep(min(time.Second, time.Duration(float64(now.Sub(begun))*float64(total-n)/float64(n-first)/3)))
			}
			continue
		}
		used, err := servers.Usage()
		must(b, err)
		if first > 0 {
			return copied{rate: float64(n-first) / now.Sub(begun).Seconds(), cpuMicros: float64(used.Since(before).CPU.Microseconds()) / float64(n-first)}
		}
		if first, begun, before = n, now, used; first > total/2 {
			b.Fatal("the backlog is too small to be measured")
		}
	}
	b.Fatalf("only %d of %d records were copied", count(), total)
	return copied{}
}

// delayedProxy returns an address that leads to a server with a delay in each direction.
func delayedProxy(b *testing.B, server string, delay time.Duration) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(b, err)
	b.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", server)
			if err != nil {
				_ = near.Close()
				continue
			}
			go forwardLater(near, far, delay)
			go forwardLater(far, near, delay)
		}
	}()
	return listener.Addr().String()
}

func forwardLater(from, to net.Conn, delay time.Duration) {
	type packet struct {
		data []byte
		due  time.Time
	}
	queue := make(chan packet, 4096)
	defer close(queue)
	go func() {
		defer to.Close()
		for p := range queue {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // the other direction notices a failure
		}
	}()
	for buffer := make([]byte, 256<<10); ; {
		n, err := from.Read(buffer)
		if queue <- (packet{bytes.Clone(buffer[:n]), time.Now().Add(delay)}); err != nil {
			return
		}
	}
}
