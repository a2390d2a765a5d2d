package benchcmd

import (
	"bufio"
	"context"
	"encoding/json"
	"math"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/workload"
	"github.com/runnel-io/runnel/internal/config"
)

// newRecords returns the command that prints the records of a load instead of putting them.
func newRecords(std cli.Stdio) *cobra.Command {
	b := &bench{std: std, settings: &config.Settings{}, load: "records"}
	count, output := 0, ""
	b.recordSettings()
	b.settings.Add(config.Setting{Name: "count", Usage: "number of `RECORDS` to print", Default: "5", Parse: config.Int(&count, 1, math.MaxInt)})
	b.settings.Add(config.Setting{Name: "output", Usage: "output `FORMAT`: raw for the payloads, or json for keys and payloads", Default: "raw", Parse: config.OneOf(&output, "raw", "json")})
	cmd := &cobra.Command{
		Use:   "records",
		Short: "Print the records that a load would put",
		Long: `Print records without connecting to a node, each followed by a line feed. Use it to try a template or a file of
samples, or to write test data.`,
		Example: `  runnel bench records --template order.json
  echo '{"id":"{{uuid}}","n":{{counter}}}' | runnel bench records --template -
  runnel bench records --samples orders.jsonl --key-field customer.id --output json
  runnel bench records --events --count 100000 > events.jsonl`,
		Args: cobra.NoArgs,
	}
	return cli.Bind(cmd, b.settings, func(ctx context.Context, _ []string) error {
		if err := b.workload.read(defaultLimits); err != nil {
			return cli.Usage("%w", err)
		}
		return b.printRecords(ctx, count, output == "json")
	})
}

// printedRecord has the members that "runnel tail --output json" gives a key and a payload.
type printedRecord struct {
	PartitionKey string  `json:"partitionKey"`
	Data         *string `json:"data,omitempty"` // nil if it is not text
	DataBase64   []byte  `json:"dataBase64,omitempty"`
}

func (b *bench) printRecords(ctx context.Context, count int, asJSON bool) error {
	records := b.records
	if records == nil {
		records = &workload.Workload{Sizes: b.run.Sizes, Keys: b.run.Keys}
	}
	source, out := records.Source(1, 1), bufio.NewWriter(b.std.Out)
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	for range count {
		r, err := source.Next(0, time.Now()).Records[0], context.Cause(ctx)
		switch {
		case err != nil:
		case !asJSON:
			_, _ = out.Write(r.Data) // the next write reports the error
			err = out.WriteByte('\n')
		case utf8.Valid(r.Data):
			err = encoder.Encode(printedRecord{PartitionKey: r.PartitionKey, Data: new(string(r.Data))})
		default:
			err = encoder.Encode(printedRecord{PartitionKey: r.PartitionKey, DataBase64: r.Data})
		}
		if err != nil {
			return err
		}
	}
	return out.Flush()
}
