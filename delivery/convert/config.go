package convert

import (
	"github.com/runnel-io/runnel/delivery/convert/orc"
	"github.com/runnel-io/runnel/delivery/convert/parquet"
	"github.com/runnel-io/runnel/internal/lake/hive"
	"github.com/runnel-io/runnel/stream"
)

// Config is how records are converted, in the words of Firehose.
type Config struct {
	Database  string `json:"database"`
	Table     string `json:"table"`
	Version   string `json:"version,omitempty"` // "" or LATEST: the latest at any time
	Region    string `json:"region,omitempty"`  // told, not used
	CatalogID string `json:"catalogID,omitempty"`
	Role      string `json:"role,omitempty"`

	Input  Input  `json:"input,omitzero"`
	Output Output `json:"output"`
}

// Input is how JSON is read: as OpenX's reader does, or Hive's.
type Input struct {
	Hive          bool              `json:"hive,omitempty"`
	TimeFormats   []string          `json:"timeFormats,omitempty"` // of Hive's
	CaseSensitive bool              `json:"caseSensitive,omitempty"`
	Dots          bool              `json:"dots,omitempty"` // in keys, are underscores
	Keys          map[string]string `json:"keys,omitempty"` // of columns
}

// Output is how files are written.
type Output struct {
	Format      string `json:"format"`      // Parquet or ORC
	Compression string `json:"compression"` // by the names of the format
	BlockBytes  int    `json:"blockBytes,omitempty"`
	PageBytes   int    `json:"pageBytes,omitempty"`
	V2          bool   `json:"v2,omitempty"`
	Old         bool   `json:"old,omitempty"` // version 0.11 of ORC
	// Options are told, not used.
	Options map[string]string `json:"options,omitempty"`
}

// Formats of files.
const (
	Parquet = "parquet"
	ORC     = "orc"
)

// Extension is what the names of such objects end with.
func (c *Config) Extension() string { return "." + c.Output.Format }

// groupBytes is how much data is in memory before it is written.
const groupBytes = 32 << 20

func (c *Config) version() string {
	if c.Version == "LATEST" {
		return ""
	}
	return c.Version
}

func (c *Config) reading() hive.Reading {
	return hive.Reading{
		CaseSensitive: c.Input.CaseSensitive && !c.Input.Hive, DotsInKeys: c.Input.Dots, Keys: c.Input.Keys, TimeFormats: c.Input.TimeFormats,
		LooseStringify: !c.Input.Hive, OpenX: !c.Input.Hive, ORC: c.Output.Format == ORC,
	}
}

func (c *Config) format(columns *hive.Type) (fileFormat, error) {
	if c.Output.Format == ORC {
		f, err := orc.New(orc.Config{Columns: columns, Compression: c.Output.Compression, StripeBytes: min(c.Output.BlockBytes, groupBytes), Old: c.Output.Old})
		return orcFormat{f}, err
	}
	f, err := parquet.New(parquet.Config{
		Columns: columns, Compression: c.Output.Compression, PageBytes: c.Output.PageBytes, GroupBytes: min(c.Output.BlockBytes, groupBytes), V2: c.Output.V2,
	})
	return parquetFormat{f}, err
}

// Check finds what is wrong with the configuration.
func (c *Config) Check() error {
	if c.Database == "" || c.Table == "" {
		return stream.Errorf(stream.CodeInvalidArgument, "SchemaConfiguration needs DatabaseName and TableName.")
	}
	any := &hive.Type{Kind: hive.Struct, Fields: []hive.Field{{Name: "c", Type: &hive.Type{Kind: hive.Int}}}}
	_, err := c.format(any)
	if err == nil {
		_, err = hive.NewTable(any, c.reading())
	}
	if err != nil {
		return stream.Errorf(stream.CodeInvalidArgument, "DataFormatConversionConfiguration: %v", err)
	}
	return nil
}
