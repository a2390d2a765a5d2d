package backupcmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/streamrestore"
)

// restoredView is the result of "runnel stream restore" as --output json shows it.
type restoredView struct {
	Stream          string   `json:"stream"`
	DryRun          bool     `json:"dryRun,omitempty"`
	AlreadyRestored bool     `json:"alreadyRestored,omitempty"` // the records were not counted
	Backup          string   `json:"backup"`
	Cluster         string   `json:"cluster"`
	Original        string   `json:"original"`
	OriginalCreated string   `json:"originalCreated"`
	FirstArrival    string   `json:"firstArrival,omitempty"`
	LastArrival     string   `json:"lastArrival,omitempty"`
	Records         uint64   `json:"records"`
	Resumed         uint64   `json:"resumed,omitempty"`
	Revived         uint64   `json:"revived,omitempty"` // records that had expired since the backup
	Bytes           int64    `json:"bytes"`
	OpenShards      int      `json:"openShards"`
	ClosedShards    int      `json:"closedShards"`
	Consumers       int      `json:"consumers"`
	Groups          []string `json:"groups,omitempty"`
	Differences     []string `json:"differences"`
	Warnings        []string `json:"warnings,omitempty"`
}

func restoredViewOf(name string, src *streamrestore.Source, res streamrestore.Result, dryRun bool) restoredView {
	v := restoredView{
		Stream: name, DryRun: dryRun, AlreadyRestored: res.Repeated, Backup: src.Manifest.ID, Cluster: src.Manifest.Cluster,
		Original: src.Stream.Name, OriginalCreated: cli.Moment(time.UnixMilli(src.Stream.CreatedMs)),
		Records: res.Records, Resumed: res.Resumed, Revived: res.Revived, Bytes: res.Bytes, OpenShards: res.OpenShards, ClosedShards: res.ClosedShards,
		Consumers: res.Consumers, Groups: res.Groups, Differences: differences(src, res),
	}
	if res.Records > 0 {
		v.FirstArrival, v.LastArrival = cli.Moment(time.UnixMilli(res.FirstArrivalMs)), cli.Moment(time.UnixMilli(res.LastArrivalMs))
	}
	return v
}

// differences lists how the restored stream differs from the original.
func differences(src *streamrestore.Source, res streamrestore.Result) (all []string) {
	add := func(applies bool, format string, args ...any) {
		if applies {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	queues := int(src.Stream.Settings().Queues)
	add(true, "Sequence numbers are new, and old ones are rejected. Reset checkpoints that are kept elsewhere, such as the KCL's.")
	add(true, "Arrival times are those of the restore, so the retention of %s starts again.", cli.Hours(int(src.Stream.RetentionHours)))
	add(res.Revived > 0, "Expired since the backup, and readable again: %s. --since %dh leaves such records out.", cli.Plural(res.Revived, "record"), src.Stream.RetentionHours)
	add(len(res.Groups) > 0, "Consumer groups continue from their checkpoints in the backup, and repeat what they processed after it.")
	add(true, "SQL applications, and delivery streams without a checkpoint in the backup, process all restored records as new.")
	add(true, "Not restored: producers' deduplication state.")
	add(queues > 0, "Not restored: %s.", cli.Plural(queues, "queue"))
	add(res.OmittedPolicies > 0, "Not restored: resource policies (%d), because they name the original stream.", res.OmittedPolicies)
	add(res.OmittedWarm, "Not restored: the warm throughput, because the cluster has no billing commitment.")
	add(res.LostRecords > 0, "Lost before the backup: at least %s.", cli.Plural(res.LostRecords, "record"))
	add(src.LostObjects > 0, "Lost before the backup: the records of %s.", cli.Plural(src.LostObjects, "tiered object"))
	add(res.Decrypted > 0, "No longer encrypted: %s from before the stream's encryption was stopped.", cli.Plural(res.Decrypted, "record"))
	add(res.Capped, "A storage cap has already expired the oldest restored records.")
	return all
}

func (v restoredView) String() string {
	if v.AlreadyRestored {
		return fmt.Sprintf("stream %s has already been restored from backup %s; nothing was changed", v.Stream, v.Backup)
	}
	verb := "restored"
	if v.DryRun {
		verb = "would restore"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s stream %s from backup %s\n", verb, v.Stream, v.Backup)
	fmt.Fprintf(&b, "  original: %s, created %s in cluster %s\n", v.Original, v.OriginalCreated, v.Cluster)
	fmt.Fprintf(&b, "  records:  %s (%s)", cli.Number(v.Records), cli.Size(v.Bytes))
	if v.Records > 0 {
		fmt.Fprintf(&b, ", written from %s to %s", v.FirstArrival, v.LastArrival)
	}
	if v.Resumed > 0 {
		fmt.Fprintf(&b, "; an earlier attempt had stored %s", cli.Number(v.Resumed))
	}
	fmt.Fprintf(&b, "\n  shards:   %d open, %d closed\n", v.OpenShards, v.ClosedShards)
	fmt.Fprintf(&b, "  readers:  %s, %s\n", cli.Plural(len(v.Groups), "consumer group"), cli.Plural(v.Consumers, "registered consumer"))
	return b.String() + strings.Join(v.Differences, "\n")
}
