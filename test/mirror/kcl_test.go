//go:build faults

package mirror

import (
	"fmt"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/client/packing"
	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/awsmodel"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// The hashes of these keys are in the lower and the upper half of the range.
var kclKeys = []string{"a", "b"}

// checkpointed is the only record of each key at which workers checkpoint. It is inside an aggregate.
const checkpointed = 24

func TestKCLApplicationMoves(t *testing.T) {
	for name, c := range map[string]struct {
		library, resume string
		multiStream     bool
		tables          func(testing.TB) *foreign // beside kinesalite; nil if f15e0d6 is the whole source
	}{
		"KCL 1":              {library: "v1", resume: "POLLING", tables: startRelease}, // moto rejects its checkpoints
		"KCL 2 multi-stream": {library: "v2", resume: "POLLING", multiStream: true, tables: startRelease},
		"KCL 3":              {library: "v3", resume: "FANOUT", tables: startMoto},
		"KCL 3 from f15e0d6": {library: "v3", resume: "POLLING"},
	} {
		t.Run(name, func(t *testing.T) {
			var source, tables *foreign
			if c.tables == nil {
				source = startRelease(t)
				tables = source
				source.create(1)
				putAggregates(t, source.Client, 0, 10)
				source.split(0, eighth(4))
			} else {
				source, tables = startKinesalite(t), c.tables(t)
				source.create(2)
				putAggregates(t, source.Client, 0, 10)
			}
			putAggregates(t, source.Client, 10, 40)
			gateway := startGateway(t, map[string]string{"Kinesis": source.addr, "DynamoDB": tables.addr})
			worker := startWorker(t, c.library, c.multiStream, "http://"+gateway, "orders", "old", "POLLING")
			target := startSite(t, 1)
			expectProcessed(t, worker, 0, 40)
			target.run("mirror create move --stream orders --lease-table orders --from " + source.url() + " --lease-endpoint " + tables.url())
			worker.Kill() // It still owns its leases.

			putAggregates(t, source.Client, 40, 60)
			target.run("mirror promote move --quiet-for 2s")
			putAggregates(t, target.kinesis(), 60, 80)
			worker = startWorker(t, c.library, c.multiStream, target.Cluster[0].URL(), "orders", "new", c.resume)
			expectProcessed(t, worker, checkpointed+1, 80)
		})
	}
}

// The other sources number their records much as Runnel does. The model of Kinesis does not.
func TestKCLResumesAtOpaqueNumbers(t *testing.T) {
	for retrieval, numbers := range map[string]awsmodel.Numbers{"POLLING": awsmodel.Arbitrary, "FANOUT": awsmodel.Published} {
		t.Run(retrieval, func(t *testing.T) {
			model := awsmodel.New(awsmodel.Options{Seed: testenv.Seed(t), Numbers: numbers, QueueCount: true, Disorder: time.Minute, EmptyRun: 5, ShortPages: true})
			model.Ago(time.Hour)
			source := model.CreateStream("orders", 1)
			model.Ago(0)
			for first := 0; first < 60; first += 10 {
				if first == 10 {
					source.Split(0)
					model.PutItems("orders", awsmodel.Lease(awsmodel.ShardID(0), "SHARD_END"))
				}
				for _, key := range kclKeys {
					if r := source.Put(key, aggregate(key, first)); first/10 == checkpointed/10 {
						lease := awsmodel.Lease(awsmodel.ShardID(r.Shard), r.Number)
						lease["checkpointSubSequenceNumber"] = awsmodel.Object{"N": fmt.Sprint(checkpointed % 10)}
						model.PutItems("orders", lease)
					}
				}
			}
			server := httptest.NewServer(model)
			t.Cleanup(server.Close)
			target, from := startSite(t, 1), " --stream orders --lease-table orders --from "+server.URL
			for _, command := range []string{"check" + from, "create move" + from, "status move --wait", "verify move", "promote move --quiet-for 2s"} {
				target.run("mirror " + command)
			}
			putAggregates(t, target.kinesis(), 60, 80)
			expectProcessed(t, startWorker(t, "v3", false, target.Cluster[0].URL(), "orders", "new", retrieval), checkpointed+1, 80)
		})
	}
}

func kclRecord(key string, n int) string { return fmt.Sprintf("%s-%d", key, n) }

// aggregate returns ten records of a key.
func aggregate(key string, first int) []byte {
	var records []client.Record
	for n := range 10 {
		records = append(records, client.Record{PartitionKey: key, Data: []byte(kclRecord(key, first+n))})
	}
	return packing.Join(records)
}

// putAggregates puts the records from first up to end for each key.
func putAggregates(t testing.TB, c *kinesis.Client, first, end int) {
	t.Helper()
	for ; first < end; first += 10 {
		for _, key := range kclKeys {
			_, err := c.PutRecord(t.Context(), &kinesis.PutRecordInput{StreamName: orders, PartitionKey: &key, Data: aggregate(key, first)})
			must(t, err)
		}
	}
}

// startWorker starts a worker of test/clients/kcl.
func startWorker(t testing.TB, library string, multiStream bool, args ...string) *processes.Process {
	return spawnWorker(t, thirdParty("java"), library, append([]string{
		fmt.Sprint("-DcheckpointMark=", kclRecord("", checkpointed)), fmt.Sprint("-DmultiStream=", multiStream), "Main",
	}, args...)...)
}

// spawnWorker takes Java's properties, the class and its arguments.
func spawnWorker(t testing.TB, java processes.Program, library string, args ...string) *processes.Process {
	dir := installed(t, "clients/kcl-"+library)
	if library != "v3" { // Their SDKs cannot parse the CBOR of kinesalite.
		java = java.With("AWS_CBOR_DISABLE=true", "CBOR_ENABLED=false")
	}
	// A worker stops when its input ends, which a pipe that is also open for writing never does.
	java.Wrapper = []string{"sh", "-c", `mkfifo "$0/input" && exec "$@" <>"$0/input"`, t.TempDir()}
	return java.Spawn(t, append([]string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-cp", dir + "/classes:" + dir + "/jars/*"}, args...)...)
}

var recordEvent = regexp.MustCompile(`(?m)^record \S+ (\S+)\n`)

// expectProcessed checks that a worker gets exactly the records from first up to end of each key, in order.
func expectProcessed(t testing.TB, worker *processes.Process, first, end int) {
	t.Helper()
	for _, key := range kclKeys {
		var got, want []string
		for n := first; n < end; n++ {
			want = append(want, kclRecord(key, n))
		}
		testenv.Within(t, 2*timeout, "the worker reaches the last record", func() error {
			got = nil
			for _, event := range recordEvent.FindAllStringSubmatch(worker.Log(), -1) {
				if strings.HasPrefix(event[1], key) {
					got = append(got, event[1])
				}
			}
			if !slices.Contains(got, want[len(want)-1]) && worker.Running() {
				retry.Sleep(t.Context(), 500*time.Millisecond)
				return fmt.Errorf("it has processed %v", got)
			}
			return nil
		})
		if !slices.Equal(got, want) {
			t.Fatalf("the worker processed %v, want %v", got, want)
		}
	}
}
