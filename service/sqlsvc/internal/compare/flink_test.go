//go:build real && linux

package compare

import (
	"bufio"
	"bytes"
	"flag"
	"fmt"
	"hash/maphash"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/prometheus/procfs"
)

const root = "../../../.."

var (
	withNode = flag.Bool("node", false, "make BenchmarkFlink also run each workload as an application on a node")
	warmUp   = flag.Int("warm-up", 3, "rounds that BenchmarkFlink runs before the three that it measures")
)

// BenchmarkFlink runs each workload in Runnel's engine and in embedded Flink, each in its own
// process. They take turns on the same rows, and must produce the same output. Rates are medians of
// three rounds, and memory is the resident size after the last.
func BenchmarkFlink(b *testing.B) {
	for _, w := range workloads {
		b.Run(w.name, func(b *testing.B) {
			runnel, flink := startFilter(b, embeddedCommand(b, w)), startFilter(b, tunedFlinkCommand(b, w))
			var ours, theirs []float64
			var events []byte
			for round := range *warmUp + 3 {
				events = appendEvents(events[:0], round*w.rows, w.rows)
				ours = append(ours, float64(w.rows)/runnel.feed(events))
				theirs = append(theirs, float64(w.rows)/flink.feed(events))
			}
			b.Logf("rows per CPU second in each round: Runnel %.0f, Flink %.0f", ours, theirs)
			ourRate, theirRate := median(ours[*warmUp:]), median(theirs[*warmUp:])
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(ourRate, "runnel-rows/cpu-s")
			b.ReportMetric(theirRate, "flink-rows/cpu-s")
			b.ReportMetric(ourRate/theirRate, "speed-ratio")
			b.ReportMetric(runnel.residentMiB(), "runnel-MiB")
			b.ReportMetric(flink.residentMiB(), "flink-MiB")
			b.ReportMetric(runnel.residentMiB()/flink.residentMiB(), "memory-ratio")
			for _, pattern := range []string{runnel.cmd.Dir + "/checkpoint", flink.cmd.Dir + "/checkpoints/*/chk-*/_metadata"} {
				if found, _ := filepath.Glob(pattern); len(found) == 0 {
					b.Errorf("no checkpoint matches %s", pattern)
				}
			}
			got, want := runnel.finish(), flink.finish()
			if got != want || got.lines == 0 {
				b.Fatalf("Runnel's output is %+v and Flink's is %+v", got, want)
			}
			if *withNode {
				rate, mib := measureNode(b, w, len(ours), want)
				b.ReportMetric(rate, "node-rows/cpu-s")
				b.ReportMetric(rate/theirRate, "node-speed-ratio")
				b.ReportMetric(mib, "node-MiB")
			}
		})
	}
}

func median(x []float64) float64 { return slices.Sorted(slices.Values(x))[len(x)/2] }

func embeddedCommand(t testing.TB, w workload) *exec.Cmd {
	self, err := os.Executable()
	must(t, err)
	cmd := exec.Command(self)
	cmd.Dir, cmd.Env = t.TempDir(), append(os.Environ(), workloadVariable+"="+w.name)
	return cmd
}

// flinkCommand runs a script with checkpoints every second. The small heap and the serial collector
// keep the JVM's memory use from depending on the size of the machine.
func flinkCommand(t testing.TB, script string) *exec.Cmd {
	jars, err := filepath.Abs(root + "/bin/real/flink")
	must(t, err)
	if _, err := os.Stat(jars + "/classes"); err != nil {
		t.Fatal("Flink is not installed: run test/real/flink/install.sh")
	}
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/job.sql", []byte(script), 0o600))
	cmd := exec.Command("java", "-cp", jars+"/classes:"+jars+"/*", "-Xmx384m", "-XX:+UseSerialGC", "-XX:-UsePerfData",
		"--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/java.util=ALL-UNNAMED",
		"-Duser.timezone=UTC", "-Djava.io.tmpdir="+dir, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"RunScript", "job.sql", "execution.checkpointing.interval=1s", "state.checkpoints.dir=file://"+dir+"/checkpoints")
	cmd.Dir = dir
	return cmd
}

// tunedFlinkCommand keeps state on the heap, does not copy rows between operators, and reserves
// little memory outside the heap.
func tunedFlinkCommand(t testing.TB, w workload) *exec.Cmd {
	cmd := flinkCommand(t, w.flinkScript())
	cmd.Args = append(cmd.Args, "state.backend.type=hashmap", "pipeline.object-reuse=true",
		"taskmanager.memory.network.min=8m", "taskmanager.memory.network.max=8m", "taskmanager.memory.managed.size=32m")
	return cmd
}

// A process runs until its test ends.
type process struct {
	t   testing.TB
	pid int
}

func start(t testing.TB, cmd *exec.Cmd) process {
	var log bytes.Buffer
	cmd.Stderr = &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // a suspended process would outlive Ctrl-C
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			fmt.Fprintf(os.Stderr, "%s:\n%.6000s\n", cmd.Path, log.Bytes()) // benchmarks cut their logs short
		}
	})
	return process{t, cmd.Process.Pid}
}

func (p process) stat() procfs.ProcStat {
	proc, err := procfs.NewProc(p.pid)
	must(p.t, err)
	stat, err := proc.Stat()
	must(p.t, err)
	return stat
}

func (p process) residentMiB() float64 { return float64(p.stat().ResidentMemory()) / (1 << 20) }

// A digest identifies lines regardless of their order.
type digest struct{ lines, sum uint64 }

var digestSeed = maphash.MakeSeed()

func (d *digest) add(line []byte) {
	d.lines++
	d.sum += maphash.Bytes(digestSeed, line)
}

// A filter is a process that turns input lines into output lines.
type filter struct {
	process
	cmd    *exec.Cmd
	input  io.WriteCloser
	output chan digest
}

func startFilter(t testing.TB, cmd *exec.Cmd) filter {
	input, err := cmd.StdinPipe()
	must(t, err)
	output, err := cmd.StdoutPipe()
	must(t, err)
	f := filter{start(t, cmd), cmd, input, make(chan digest, 1)}
	go func() {
		var d digest
		for lines := bufio.NewScanner(bufio.NewReaderSize(output, bufferBytes)); lines.Scan(); {
			d.add(lines.Bytes())
		}
		f.output <- d
	}()
	return f
}

// feed returns the CPU seconds that the process spends on lines. The process is suspended between
// calls, so work that it has buffered counts toward the next round.
func (f filter) feed(lines []byte) float64 {
	before := f.stat().CPUTime()
	must(f.t, f.cmd.Process.Signal(syscall.SIGCONT))
	_, err := f.input.Write(lines)
	must(f.t, err)
	must(f.t, f.cmd.Process.Signal(syscall.SIGSTOP))
	return f.stat().CPUTime() - before
}

// finish ends the input and returns the digest of all output.
func (f filter) finish() digest {
	must(f.t, f.cmd.Process.Signal(syscall.SIGCONT))
	must(f.t, f.input.Close())
	d := <-f.output
	must(f.t, f.cmd.Wait())
	return d
}
