package benchcmd

import (
	"slices"
	"time"

	"github.com/runnel-io/runnel/internal/config"
)

// intervalSettings adds the setting of pollers that keep a fixed interval. Its maximum lets every poller
// start before the puts stop waiting for them.
func (b *bench) intervalSettings() {
	b.settings.Add(config.Setting{Name: "poll-every", Usage: "`DURATION` between two polls of a shard", Default: "1s", Parse: config.Duration(&b.run.Idle, time.Millisecond, 20*time.Second)})
}

// defaultToUsualRecords selects JSON events and random keys, unless the user has chosen other payloads or keys.
func (w *workloadChoice) defaultToUsualRecords() {
	if !slices.ContainsFunc([]string{"samples", "template", "events", "size", "sizes"}, w.given) {
		w.events = true
	}
	if len(w.chosen(keySettingNames...)) == 0 && !w.given("keys") && !w.settings.FromFlag("random-key") {
		w.keyTemplate = randomKeyTemplate
	}
}
