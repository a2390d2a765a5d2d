package benchcmd

import (
	"bytes"
	"fmt"

	"github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/textfile"
	"github.com/runnel-io/runnel/stream"
)

// maxSizesFile limits the decoded size of the file of --sizes.
const maxSizesFile = 1 << 20

// recordSettings adds the settings that say which records are put.
func (b *bench) recordSettings() {
	s, run := b.settings, &b.run
	size := 0
	s.Add(config.Setting{Name: "size", Usage: "data size of each record in `BYTES`", Default: "1024", Parse: config.Int(&size, 0, stream.MaxRecordBytes-256)})
	s.Add(config.Setting{Name: "sizes", Usage: "`FILE` with a histogram of record sizes, one \"BYTES WEIGHT\" pair per line; overrides --size", Parse: cli.AnyText(&b.sizesFile)})
	s.Add(config.Setting{Name: "keys", Usage: "distribution of partition `KEYS`: uniform, zipf or hot; uniform:1000 uses 1000 keys, zipf:1.5 sets the exponent, hot:0.9 gives 90% of the records one key", Default: "uniform", Parse: func(text string) (err error) {
		run.Keys, err = load.ParseKeys(text)
		return err
	}})
	s.Check(func() (err error) {
		run.Sizes, err = readSizes(b.sizesFile, size)
		return err
	})
	b.workloadSettings()
}

func readSizes(file string, size int) (load.Sizes, error) {
	if file == "" {
		return load.Fixed(size), nil
	}
	text, err := textfile.ReadFile(file, maxSizesFile)
	if err != nil {
		return load.Sizes{}, fmt.Errorf("--sizes: %w", err)
	}
	sizes, err := load.ReadSizes(bytes.NewReader(text))
	if err != nil {
		return load.Sizes{}, fmt.Errorf("--sizes: %s: %w", file, err)
	}
	return sizes, nil
}
