package benchcmd

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/client/producer"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

// putSettings adds the settings that say how fast records are put.
func (b *bench) putSettings() {
	s, run := b.settings, &b.run
	s.Add(config.Setting{Name: "rate", Usage: "`RECORDS` per second to schedule, regardless of responses; with max, each caller sends its next put when the previous one returns", Default: b.defaultOf("rate", "1000"), Parse: parseRate(&run.Pace.Rate)})
	s.Add(config.Setting{Name: "ramp", Usage: "`DURATION` over which the rate rises from zero or, with --rate max, the callers start", Default: "0s", Parse: config.Duration(&run.Pace.Ramp, 0, 24*time.Hour)})
	s.Add(config.Setting{Name: "callers", Usage: "maximum number of concurrent `PUTS`", Default: "64", Parse: config.Int(&run.Callers, 1, 100_000)})
	s.Add(config.Setting{Name: "batch", Usage: "number of `RECORDS` per put", Default: b.defaultOf("batch", "1"), Parse: config.Int(&run.Batch, 1, stream.MaxPutRecords)})
}

// producerSettings adds the settings of the client's producer.
func (b *bench) producerSettings() {
	s, cfg, on := b.settings, &producer.Config{}, false
	s.AddSwitch("producer", "put through the Go client's batching producer", &on)
	s.Add(config.Setting{Name: "linger", Usage: "`DURATION` that a batch waits for more records; requires --producer", Default: "0s", Parse: config.Duration(&cfg.Linger, 0, time.Minute)})
	s.Add(config.Setting{Name: "batch-bytes", Usage: "maximum batch size in `BYTES`; requires --producer", Default: strconv.Itoa(stream.MaxOnceBytes), Parse: config.Int(&cfg.BatchBytes, 1, stream.MaxOnceBytes)})
	s.Check(func() error {
		if on {
			b.run.Producer = cfg
		} else if cfg.Linger != 0 || cfg.BatchBytes != stream.MaxOnceBytes {
			return errors.New("--linger and --batch-bytes require --producer")
		}
		return nil
	})
}

// fillSettings adds the setting of a load that fills its stream before it reads.
func (b *bench) fillSettings() {
	s, mebibytes := b.settings, 0
	s.Add(config.Setting{Name: "fill", Usage: "`MIB` of records to put into the temporary stream before reading", Default: "16", Parse: config.Int(&mebibytes, 1, 1<<20)})
	s.Check(func() error {
		b.run.Fill = int64(mebibytes) << 20
		return nil
	})
}

// readerSettings adds the number of readers, with its default.
func (b *bench) readerSettings(readers int) {
	s, run := b.settings, &b.run
	s.Add(config.Setting{Name: "readers", Usage: "`COUNT` of readers per shard", Default: strconv.Itoa(readers), Parse: config.Int(&run.Readers, 1, 10_000)})
}

// pollSettings adds the settings of readers that poll unless they are told to subscribe.
func (b *bench) pollSettings() {
	s, run := b.settings, &b.run
	s.AddSwitch("push", "read by subscription instead of polling", &run.Push)
	s.Add(config.Setting{Name: "idle", Usage: "`DURATION` between polls of a reader that has caught up", Default: "200ms", Parse: config.Duration(&run.Idle, 0, time.Minute)})
}

// drainSettings adds the setting of a load that waits for its readers at the end.
func (b *bench) drainSettings() {
	b.settings.Add(config.Setting{Name: "drain-timeout", Usage: "maximum `DURATION` to wait for readers after the last put; 0s waits while they make progress", Default: "0s", Parse: config.Duration(&b.run.DrainTimeout, 0, 24*time.Hour)})
}

// receiverSettings adds the settings of a queue's receivers.
func (b *bench) receiverSettings() {
	s, run := b.settings, &b.run
	s.Add(config.Setting{Name: "receivers", Usage: "`COUNT` of concurrent receivers", Default: "16", Parse: config.Int(&run.Readers, 1, 10_000)})
	s.Add(config.Setting{Name: "receive-batch", Usage: "maximum number of `RECORDS` per receive: up to 1000 over gRPC, or 10 over the AWS API", Default: "10", Parse: config.Int(&run.ReceiveBatch, 1, 1000)})
	s.AddSwitch("push", "receive and acknowledge on gRPC streams instead of polling", &run.Push)
	s.Check(func() error {
		if b.protocol != "grpc" && (run.Push || run.ReceiveBatch > 10) {
			return errors.New("--push and a --receive-batch above 10 require --protocol grpc")
		}
		return nil
	})
}

func parseRate(p *float64) func(string) error {
	return func(text string) error {
		if text == "max" {
			*p = 0
			return nil
		}
		v, err := strconv.ParseFloat(text, 64)
		if err != nil || !(v > 0) || v > 1e9 || math.IsInf(v, 0) {
			return fmt.Errorf("%q is not a rate: use a number of records per second, or max", text)
		}
		*p = v
		return nil
	}
}
