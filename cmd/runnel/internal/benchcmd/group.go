package benchcmd

import (
	"time"

	"github.com/runnel-io/runnel/internal/config"
)

// groupSettings adds the settings of a consumer group.
func (b *bench) groupSettings() {
	s, run := b.settings, &b.run
	s.Add(config.Setting{Name: "members", Usage: "`COUNT` of members in the consumer group", Default: "2", Parse: config.Int(&run.Readers, 1, 1000)})
	s.Add(config.Setting{Name: "checkpoint-every", Usage: "`DURATION` between a member's checkpoints; with 0s, it waits for one after every batch", Default: "1s", Parse: config.Duration(&run.Checkpoints, 0, time.Hour)})
}
