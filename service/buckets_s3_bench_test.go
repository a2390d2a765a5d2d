package service_test

import (
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/node/testcluster"
)

// timings holds the seconds that each kind of work took in each round.
type timings map[string][]float64

func (t timings) measure(name string, work func()) {
	cpu, begun := cpuSeconds(), time.Now()
	work()
	t[name] = append(t[name], time.Since(begun).Seconds())
	t[name+"-cpu"] = append(t[name+"-cpu"], cpuSeconds()-cpu)
}

// cpuSeconds returns the CPU time of the node, its client and finished child processes.
func cpuSeconds() (total float64) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		_ = syscall.Getrusage(who, &usage) // fails only for invalid arguments
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
	}
	return total
}

func (t timings) median(name string) float64 {
	return slices.Sorted(slices.Values(t[name]))[len(t[name])/2]
}

// BenchmarkLargeObject moves 1 GiB over HTTP, and compares the rate with that of cp and a sync. The
// upload has a SHA-256 and a CRC32 to verify, as boto3's does. The download is written to a file and
// synced. Run it with -benchtime 3x.
func BenchmarkLargeObject(b *testing.B) {
	const size, partSize = 1 << 30, 8 << 20
	s3, dir, t := &s3Endpoint{tb: b}, b.TempDir(), timings{}
	testcluster.Start(b, broker.Config{}, s3.serving(dir))
	s3.expect("PUT /bench", "", 200, "")
	source, err := os.Create(dir + "/source")
	s3.check(err)
	defer source.Close()
	sha, crc := sha256.New(), crc32.NewIEEE()
	_, err = io.CopyN(io.MultiWriter(source, sha, crc), rand.NewChaCha8([32]byte{}), size)
	s3.check(err)
	s3.check(source.Sync())
	send := func(request string, body io.Reader, w io.Writer, headers ...string) {
		if status := s3.do(request, body, w, headers...); status != 200 {
			b.Errorf("%s: status %d", request, status)
		}
	}
	toFile := func(name string, write func(*os.File)) {
		target, err := os.Create(dir + "/target")
		s3.check(err)
		t.measure(name, func() { write(target); s3.check(target.Sync()) })
		s3.check(errors.Join(target.Close(), os.Remove(target.Name())))
	}
	multipart := func() {
		var created, parts strings.Builder
		send("POST /bench/k?uploads", nil, &created)
		upload := " /bench/k?uploadId=" + regexp.MustCompile(`<UploadId>(\w+)`).FindStringSubmatch(created.String())[1]
		var senders errgroup.Group
		senders.SetLimit(10) // as the AWS CLI
		for i := range int64(size / partSize) {
			senders.Go(func() error {
				send(fmt.Sprint("PUT", upload, "&partNumber=", i+1), io.NewSectionReader(source, i*partSize, partSize), io.Discard)
				return nil
			})
		}
		s3.check(senders.Wait())
		send("GET"+upload, nil, &parts)
		s3.expect("POST"+upload, parts.String(), 200, "-128&quot;")
	}
	for b.Loop() {
		toFile("cp", func(f *os.File) { s3.check(exec.Command("cp", source.Name(), f.Name()).Run()) })
		t.measure("put", func() {
			send("PUT /bench/k", io.NewSectionReader(source, 0, size), io.Discard,
				fmt.Sprintf("X-Amz-Content-Sha256: %x", sha.Sum(nil)), "X-Amz-Checksum-Crc32: "+base64.StdEncoding.EncodeToString(crc.Sum(nil)))
		})
		toFile("get", func(f *os.File) { send("GET /bench/k", nil, f) })
		s3.expect("DELETE /bench/k", "", 204, "")
		t.measure("multipart", multipart)
		s3.expect("DELETE /bench/k", "", 204, "")
	}
	b.Logf("seconds: %.2f %.2f %.2f %.2f (cp, put, get, multipart)", t["cp"], t["put"], t["get"], t["multipart"])
	b.Logf("CPU seconds: %.2f %.2f %.2f %.2f", t["cp-cpu"], t["put-cpu"], t["get-cpu"], t["multipart-cpu"])
	b.ReportMetric(1024/t.median("cp"), "cp-MiB/s")
	for _, name := range []string{"put", "get", "multipart"} {
		b.ReportMetric(t.median("cp")/t.median(name), name+"/cp-rate")
	}
}

// BenchmarkListPage compares the time for a page of 1,000 keys at a random place in a bucket of a million
// with that in a bucket of a thousand. Another program adds a file before each page. The files are hard
// links, 1,000 for each inode, which shortens the set-up. Run it with -benchtime 101x.
func BenchmarkListPage(b *testing.B) {
	for _, layout := range [][2]string{{"flat", "events-%03d-%03d.json"}, {"folders", "events-%03d/%03d.json"}} {
		b.Run(layout[0], func(b *testing.B) {
			s3, dir, t := &s3Endpoint{tb: b}, b.TempDir(), timings{}
			key := func(i int) string { return fmt.Sprintf(layout[1], i/1000, i%1000) }
			for i := range 1_000_000 {
				small, large := dir+"/small/"+key(i%1000), dir+"/large/"+key(i)
				if i%1000 == 0 {
					s3.check(errors.Join(os.MkdirAll(filepath.Dir(small), 0o755), os.MkdirAll(filepath.Dir(large), 0o755)))
				}
				if i < 1000 {
					s3.check(os.WriteFile(small, nil, 0o644))
				}
				s3.check(os.Link(small, large))
			}
			testcluster.Start(b, broker.Config{}, s3.serving(dir))
			page := func(name, bucket, after string) {
				t.measure(name, func() { s3.expect("GET /"+bucket+"?list-type=2&start-after="+after, "", 200, "<KeyCount>1000<") })
			}
			before, random := liveHeapMiB(), rand.New(rand.NewPCG(1, 2))
			page("first", "large", "")
			for b.Loop() {
				after := key(random.IntN(999_000))
				s3.check(os.WriteFile(dir+"/large/"+after+".new", nil, 0o644))
				page("small", "small", "")
				page("large", "large", after)
			}
			b.ReportMetric(1000*t.median("first"), "first-page-ms")
			b.ReportMetric(1000*t.median("large"), "page-ms")
			b.ReportMetric(t.median("large")/t.median("small"), "million/thousand")
			b.ReportMetric(liveHeapMiB()-before, "retained-MiB")
		})
	}
}

func liveHeapMiB() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc) / (1 << 20)
}
