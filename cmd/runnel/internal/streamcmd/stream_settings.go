package streamcmd

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/stream"
)

// streamSettings are what "stream create" sets and "stream update" changes. What is not
// given has its zero value, or -1.
type streamSettings struct {
	mode         client.Mode
	maxRecordKiB int
	warmMiBps    int
	distribution string // auto or partition-key
	compression  string
}

func (s *streamSettings) add(to *config.Settings) {
	to.Add(config.Setting{Name: "mode", Usage: "`provisioned|on-demand`: capacity mode; an on-demand stream scales its shards with the traffic", Default: "", Parse: s.parseMode})
	to.Add(config.Setting{Name: "max-record-size", Usage: "maximum `SIZE` of a record's data and partition key, 1MiB to 10MiB", Default: "", Parse: s.parseSize})
	to.Add(config.Setting{Name: "warm-throughput", Usage: "write throughput in `MIB` per second for which an on-demand stream keeps shards open", Default: "", Parse: s.parseWarm})
	to.Add(config.Setting{
		Name: "distribution", Usage: "`partition-key|auto`: route records by partition key, or spread them over all shards (on-demand streams only)", Default: "",
		Parse: cli.OptionalValue(config.OneOf(&s.distribution, "partition-key", "auto")),
	})
	to.Add(config.Setting{
		Name: "compression", Usage: "`default|none|fast|small`: how new records are compressed; default means fast, or none for an encrypted stream", Default: "",
		Parse: cli.OptionalValue(config.OneOf(&s.compression, "default", "none", "fast", "small")),
		// The variable and the configuration key set the object format of delivery streams.
		FlagOnly: true,
	})
}

func (s *streamSettings) parseMode(text string) error {
	switch strings.ToLower(text) {
	case "":
	case "provisioned":
		s.mode = client.Provisioned
	case "on-demand", "on_demand":
		s.mode = client.OnDemand
	default:
		return fmt.Errorf("%q is neither provisioned nor on-demand", text)
	}
	return nil
}

func (s *streamSettings) parseWarm(text string) error {
	s.warmMiBps = -1
	return cli.OptionalValue(config.Int(&s.warmMiBps, 0, 10_240))(text)
}

// parseSize takes whole KiB or MiB.
func (s *streamSettings) parseSize(text string) error {
	if text == "" {
		return nil
	}
	unit := 1
	number, ok := strings.CutSuffix(text, "KiB")
	if !ok {
		number, ok = strings.CutSuffix(text, "MiB")
		unit = 1 << 10
	}
	n, err := strconv.Atoi(number)
	if !ok || err != nil {
		return fmt.Errorf("%q is not a size: write for example 1536KiB or 10MiB", text)
	}
	const least, most = stream.DefaultMaxRecordBytes >> 10, stream.MaxRecordBytes >> 10
	if n < 0 || n > most || n*unit < least || n*unit > most {
		return fmt.Errorf("%s is not between 1MiB and 10MiB", text)
	}
	s.maxRecordKiB = n * unit
	return nil
}
