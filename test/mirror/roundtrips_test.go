//go:build faults

package mirror

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	"github.com/aws/aws-sdk-go-v2/service/kinesis/types"

	"github.com/runnel-io/runnel/internal/lib/retry"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// roundTrips is two sites that take turns as the primary.
type roundTrips struct {
	t                *testing.T
	primary, standby *securedSite
	book             *runbook
	// orders is encrypted and resharded. jobs is on-demand, as a queue requires.
	orders, jobs *ledger
	outputs      map[string]output
	kcl          kclApp
	handled      journal // by the consumer group
	leaveGroup   func()
}

// TestRoundTrips switches sites six times, as losing-a-site.md describes. Producers write to both sites all the
// time, so a moment with two writable sites would lose an acknowledged record. Only the KCL may repeat records,
// because its worker is killed before each switch.
func TestRoundTrips(t *testing.T) {
	r := startRoundTrips(t)
	var stops []func()
	for _, l := range []*ledger{r.orders, r.jobs} {
		stops = append(stops, l.produce(r.primary.site), l.produce(r.standby.site))
	}
	r.startApplications()
	r.awaitProgress() // so that the lease table exists
	r.book.follow("Set up the standby")
	// A trigger whose function has no role needs an owner in the standby.
	r.standby.awaitOutput("function describe audit", "orders")
	r.standby.run("function trigger set audit orders --enabled on")

	reshard := func(shards int) func() {
		return func() { r.primary.run(fmt.Sprint("stream reshard orders --shards ", shards)) }
	}
	nothing := func() {}
	for _, step := range []struct{ before, promoted func() }{
		{nothing, nothing},
		{reshard(4), nothing}, // consumers may still be at the parents
		{nothing, nothing},
		{func() { n := r.standby.Cluster[2]; n.Kill(); n.Start() }, reshard(2)}, // the old primary lacks these shards
		{nothing, func() { r.primary.run("stream update jobs --warm-throughput 6") }},
		{reshard(3), nothing},
	} {
		step.before()
		r.switchSites(step.promoted)
		r.awaitProgress()
	}
	for _, stop := range stops {
		stop()
	}
	r.checkOutputs()

	// A new start reads from the disks what the switches have left there.
	r.stopApplications()
	for _, s := range []*securedSite{r.primary, r.standby} {
		s.Kill()
		s.Start()
	}
	r.startApplications()
	for _, l := range []*ledger{r.orders, r.jobs} {
		testenv.EventuallyNoError(t, "the primary accepts puts", func() error { return l.put(r.primary.kinesis(), 100) })
	}
	r.checkOutputs()
	r.checkRestore()
}

func startRoundTrips(t *testing.T) *roundTrips {
	buckets := t.TempDir()
	east, west := startSecuredSites(t, "--function-uploads", "--delivery-to", buckets)
	r := &roundTrips{t: t, primary: east, standby: west, orders: newLedger(t, "orders"), jobs: newLedger(t, "jobs")}
	for _, l := range []*ledger{r.orders, r.jobs} {
		l.record, l.pause = orderRecord, 200*time.Millisecond
	}
	more := " --source-region " + east.region + " --key-id alias/aws/kinesis --lease-table orders=orders --lease-endpoint "
	r.book = openRunbook(t, "losing-a-site.md", processes.Runnel(t),
		"grpcs://east.example.com:7070", "grpcs://"+east.Endpoint()+more+east.awsURL(), "/mnt/east/secrets", east.secrets,
		"grpcs://west.example.com:7070", "grpcs://"+west.Endpoint()+more+west.awsURL(), "/mnt/west/secrets", west.secrets)
	clear(r.book.pending) // TestLosingASiteRunbook follows the whole page
	for _, s := range []*securedSite{east, west} {
		s.writeConfig(r.book.dir, s.name, s.file("ca.crt"))
		// Warm throughput, the only way to reshard an on-demand stream at will, requires this.
		_, err := s.kinesis().UpdateAccountSettings(t.Context(), &kinesis.UpdateAccountSettingsInput{
			MinimumThroughputBillingCommitment: &types.MinimumThroughputBillingCommitmentInput{Status: "ENABLED"},
		})
		must(t, err)
	}

	east.run("stream create jobs --mode on-demand")
	east.run("stream create orders --shards 2")
	source := foreign{Client: east.kinesis(), t: t}
	source.changed(source.StartStreamEncryption(t.Context(), &kinesis.StartStreamEncryptionInput{
		StreamName: orders, EncryptionType: types.EncryptionTypeKms, KeyId: new("alias/aws/kinesis"),
	}))
	copies, counts := r.attachSQL()
	r.outputs = map[string]output{
		"SQL": copies, "windowed SQL": counts, "delivery": r.attachDelivery(buckets), "trigger": r.attachTrigger(), "queue": r.attachQueue(),
		"group": {r.orders, r.handled.rows, rowsOf, true}, "KCL": {r.orders, r.kcl.rows, rowsOf, true},
	}
	return r
}

func (r *roundTrips) startApplications() {
	r.kcl.start(r.primary)
	r.leaveGroup = r.primary.joinGroup(&r.handled)
}

func (r *roundTrips) stopApplications() {
	r.kcl.kill(r.primary)
	r.leaveGroup()
}

// switchSites promotes the standby, calls promoted, and makes the old primary follow the new one.
func (r *roundTrips) switchSites(promoted func()) {
	heading := map[string]string{"east": "Switch as planned", "west": "Switch back"}[r.primary.name]
	lines := slices.Collect(strings.Lines(r.book.take(heading)))
	reverseAt := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "mirror reverse") })
	r.stopApplications()
	r.book.run(heading, strings.Join(lines[:reverseAt], ""))
	r.primary, r.standby = r.standby, r.primary
	r.startApplications()
	promoted()
	r.orders.awaitMore(50)

	old, mirror := r.standby, "from-"+r.primary.name
	had, copiedBefore := old.read("orders"), old.copiedOrders(mirror)
	stopReading := inBackground(r.t, func(ctx context.Context) {
		for retry.Sleep(ctx, 500*time.Millisecond) {
			now, err := readStream(ctx, old.kinesis(), "orders")
			if err == nil {
				err = checkPrefix(had, now)
			}
			if err != nil && ctx.Err() == nil {
				r.t.Errorf("reading %s during the reversal: %v", old.name, err)
				return
			}
		}
	})
	r.book.run(heading, strings.Join(lines[reverseAt:], ""))
	stopReading()
	copied := old.copiedOrders(mirror) - copiedBefore
	if added := old.read("orders").count() - had.count(); copied <= 0 || copied > added {
		r.t.Errorf("%s has copied %d records, but has only %d new ones beside its %d", old.name, copied, added, had.count())
	}
	old.run("mirror verify " + mirror)
}

// copiedOrders returns how many records a mirror has copied into the stream "orders".
func (s *securedSite) copiedOrders(mirror string) (records int) {
	for _, n := range s.Cluster {
		// A node that has copied nothing has no such series.
		count, _ := n.Metric("runnel_mirror_copied_records_total", `mirror="`+mirror+`"`, `stream="`+s.fullName("orders")+`"`)
		records += int(count)
	}
	return records
}

// checkPrefix returns an error unless each shard still begins with the records that it had.
func checkPrefix(had, now *contents) error {
	for id, s := range had.shards {
		if got := now.shards[id].records; !slices.Equal(got[:min(len(got), len(s.records))], s.records) {
			return fmt.Errorf("the %d records of %s do not begin with the %d that it had", len(got), id, len(s.records))
		}
	}
	return nil
}

// awaitProgress waits until each output has a record that is put from now on.
func (r *roundTrips) awaitProgress() {
	next := map[*ledger]int{r.orders: r.orders.nextID(), r.jobs: r.jobs.nextID()}
	r.awaitOutputs("makes no progress", func(o output) error {
		rows, err := o.rows()
		if err == nil && !slices.ContainsFunc(rows, func(r row) bool { return r.ID >= next[o.input] }) {
			err = fmt.Errorf("its %d rows lack record %d and all later ones", len(rows), next[o.input])
		}
		return err
	})
}

// awaitOutputs reports the outputs that fail a check until the timeout, and leaves them out of later checks.
func (r *roundTrips) awaitOutputs(problem string, check func(output) error) {
	deadline := time.Now().Add(timeout)
	for name, o := range r.outputs {
		err := check(o)
		for ; err != nil && time.Now().Before(deadline); err = check(o) {
			retry.Sleep(r.t.Context(), time.Second) // each check reads everything
		}
		if err != nil {
			r.t.Errorf("%s %s at %s, with worker %d: %v", name, problem, r.primary.name, len(r.kcl.workers)-1, err)
			delete(r.outputs, name)
		}
	}
}

// checkOutputs needs the producers to have stopped.
func (r *roundTrips) checkOutputs() {
	inputs := map[*ledger]*contents{}
	for _, l := range []*ledger{r.orders, r.jobs} {
		inputs[l] = awaitEqual(r.t, r.primary.kinesis(), r.standby.kinesis(), l.stream)
		must(r.t, l.check(inputs[l]))
		r.t.Logf("%s has %d records in %d shards", l.stream, inputs[l].count(), len(inputs[l].shards))
	}
	r.awaitOutputs("is wrong", func(o output) error { return o.check(inputs[o.input]) })
	if err := r.kcl.checkRepeats(inputs[r.orders]); err != nil {
		r.t.Error(err)
	}
	for _, name := range []string{"copies", "counts"} {
		awaitEqual(r.t, r.primary.kinesis(), r.standby.kinesis(), name)
	}
	for _, s := range []*securedSite{r.primary, r.standby} {
		out, err := s.kinesis().DescribeStreamSummary(r.t.Context(), &kinesis.DescribeStreamSummaryInput{StreamName: orders})
		if must(r.t, err); out.StreamDescriptionSummary.EncryptionType != types.EncryptionTypeKms {
			r.t.Errorf("the stream is not encrypted at %s", s.name)
		}
	}
}

// checkRestore replaces the primary with one node from its backup, in which put and copied records alternate.
func (r *roundTrips) checkRestore() {
	s, backups := r.primary, r.t.TempDir()
	r.stopApplications()
	had := s.read("orders")
	s.run("backup " + backups)
	s.Kill()
	n := s.Cluster[0]
	n.Dir, n.Args = filepath.Join(r.t.TempDir(), "data"), append(n.Args, "--join=", "--bootstrap-expect", "1")
	n.MustRun(r.t, "restore", backups, "--data-dir", n.Dir)
	n.Start()
	s.signIn()
	must(r.t, compare(had, s.read("orders")))
	must(r.t, r.orders.put(s.kinesis(), 100))
	now := s.read("orders")
	must(r.t, errors.Join(checkPrefix(had, now), r.orders.check(now)))
}
