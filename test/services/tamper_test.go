//go:build faults

package services

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/testkit/mkvtest"
	"github.com/runnel-io/runnel/internal/testkit/tabletest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/test/internal/videoclient"
	"github.com/runnel-io/runnel/test/internal/workload"
)

// tamper shows that the checks can fail. It adds to each service's data what a faulty service might
// have left there, and requires that the service's check reports it.
func (s *scenario) tamper() {
	for _, name := range withClients {
		ctx, cancel := context.WithTimeout(s.t.Context(), 100*time.Millisecond)
		if s.workloads[name].AwaitProgress(ctx) == nil {
			s.t.Errorf("%s reports progress without a load", name)
		}
		cancel()
	}

	s.put("ledger", "a record that no writer has put")
	s.mustReport("stream", "invented")

	s.repeatAnObject("archive")
	s.mustReport("delivery", "the delivered objects")

	s.put(workload.QueueName, "a record that no producer has put")
	s.mustReport("queue", "a record that no producer has put")

	s.repeatARecord("live")
	s.mustReport("SQL", "live has")

	s.put("events", "0:1000000\n") // overtakes the rounds before it
	s.mustReport("trigger", "want a round from")

	s.repeatARecord(tabletest.Stream)
	s.mustReport("table", "and then comes")

	up, err := videoclient.Stream{URL: s.nodes[0].URL(), Name: lightCamera.Stream}.Upload(s.t.Context())
	s.check(err)
	s.check(up.Put(mkvtest.Fragment(time.Now().UnixMilli(), 1, 100)))
	s.mustReport("video", "follows the camera's last")

	s.nodes.Kill() // to empty the caches
	s.check(errors.Join(os.RemoveAll(s.tier), os.Mkdir(s.tier, 0o755)))
	s.nodes.Start()
	s.mustReport("stream", "missing")
	s.mustReport("tier", "reads found")
}

func (s *scenario) mustReport(name, text string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), testenv.WaitTimeout)
	defer cancel()
	testenv.EventuallyNoError(s.t, "the check of "+name+" reports "+text, func() error {
		if name == "queue" { // Its check judges only what consumers have received.
			brief, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			_ = s.workloads[name].Drain(brief) // It cannot end, because it leaves a foreign record alone.
		}
		err := s.workloads[name].Check(ctx)
		if err == nil {
			return errors.New("it passes")
		}
		if !strings.Contains(err.Error(), text) {
			return err
		}
		s.t.Logf("%s reports, as it must: %.200v", name, err)
		return nil
	})
}

func (s *scenario) put(stream, data string) {
	s.t.Helper()
	testenv.EventuallyNoError(s.t, "a put succeeds", func() error {
		_, err := s.client.Put(s.t.Context(), stream, client.Record{PartitionKey: "0", Data: []byte(data)})
		return err
	})
}

func (s *scenario) repeatARecord(stream string) {
	s.t.Helper()
	records, err := workload.Records(s.t.Context(), s.client, stream)
	s.check(err)
	s.put(stream, records[0])
}

func (s *scenario) repeatAnObject(bucket string) {
	s.t.Helper()
	names, err := filepath.Glob(filepath.Join(s.buckets, bucket, "*/*/*/*/*")) // year, month, day, hour
	s.check(err)
	s.check(os.Link(names[0], names[0]+"-again"))
}

func (s *scenario) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
