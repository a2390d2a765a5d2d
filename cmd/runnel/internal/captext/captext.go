// Package captext prints stored sizes and caps, and parses the flags that change a cap.
package captext

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// The values of --when-full.
const (
	throttle = "throttle"
	expire   = "expire"
)

// Cap is a cap as --output json shows it.
type Cap struct {
	Bytes    int64    `json:"bytes,omitempty"`
	WhenFull string   `json:"whenFull,omitempty"`
	Regions  []string `json:"regions,omitempty"`
}

// CapOf returns nil if there is no cap.
func CapOf(c *runnelv1.Cap) *Cap {
	if c == nil {
		return nil
	}
	view := &Cap{Bytes: c.GetMaxBytes(), Regions: c.GetRegions()}
	if c.GetExpire() {
		view.WhenFull = expire
	} else if view.Bytes > 0 {
		view.WhenFull = throttle
	}
	return view
}

func (c *Cap) String() string {
	if c == nil || c.Bytes == 0 {
		return "-"
	}
	return cli.Size(c.Bytes) + " (" + c.WhenFull + ")"
}

// Storage holds the JSON members for a size and its cap. The zero value is an unknown size.
type Storage struct {
	StoredBytes *int64 `json:"storedBytes,omitempty"`
	TieredBytes int64  `json:"tieredBytes,omitempty"`
	Partial     bool   `json:"storedBytesPartial,omitempty"`
	Cap         *Cap   `json:"cap,omitempty"`
	AccountCap  *Cap   `json:"accountCap,omitempty"`

	UncompressedBytes int64   `json:"uncompressedBytes,omitempty"`
	CompressionRatio  float64 `json:"compressionRatio,omitempty"`
}

// StorageOf converts a size, which may be nil.
func StorageOf(s *runnelv1.StoredSize) Storage {
	if s == nil {
		return Storage{}
	}
	view := Storage{StoredBytes: &s.Bytes, TieredBytes: s.GetTieredBytes(), Partial: s.GetPartial(), Cap: CapOf(s.GetCap())}
	if s.GetBytes() > 0 {
		view.UncompressedBytes = s.GetUncompressedBytes()
		view.CompressionRatio = math.Round(100*float64(view.UncompressedBytes)/float64(s.GetBytes())) / 100
	}
	return view
}

// Stored formats the size.
func (s Storage) Stored() string {
	switch {
	case s.StoredBytes == nil:
		return "-"
	case s.Partial:
		return "at least " + cli.Size(*s.StoredBytes)
	}
	return cli.Size(*s.StoredBytes)
}

// Describe adds the rows of "stream describe".
func (s Storage) Describe(t *cli.Table) {
	if s.CompressionRatio > 0 {
		t.Row("uncompressed", fmt.Sprintf("%s (ratio %.2f)", cli.Size(s.UncompressedBytes), s.CompressionRatio))
	}
	t.Row("stored", s.Stored())
	if s.TieredBytes > 0 {
		t.Row("of that, tiered", cli.Size(s.TieredBytes))
	}
	if s.Cap != nil {
		t.Row("cap", s.Cap)
	}
	if s.AccountCap != nil {
		t.Row("account cap", s.AccountCap)
	}
}

// Row is an account or a stream in the output of "runnel cap".
type Row struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	Storage
}

// Rows converts sizes of one kind, "account" or "stream".
func Rows(kind string, sizes ...*runnelv1.StoredSize) []Row {
	rows := make([]Row, len(sizes))
	for i, s := range sizes {
		rows[i] = Row{kind, s.GetName(), StorageOf(s)}
	}
	return rows
}

// Print prints rows as a table.
func Print(w io.Writer, rows []Row) error {
	t := cli.NewTable(w, "KIND", "NAME", "STORED", "CAP", "REGIONS")
	for _, r := range rows {
		regions := "-"
		if r.Kind == "account" {
			regions = cmp.Or(strings.Join(cmp.Or(r.Cap, &Cap{}).Regions, ","), "all")
		}
		t.Row(r.Kind, r.Name, r.Stored(), r.Cap, regions)
	}
	return t.Flush()
}

// Flags holds the flags that change a cap. An empty one keeps its setting.
type Flags struct{ Size, WhenFull, Regions string }

// Request returns the change, without its subject.
func (f Flags) Request() (*runnelv1.SetCapRequest, error) {
	req := &runnelv1.SetCapRequest{}
	if f == (Flags{}) {
		return nil, cli.Usage(`specify what to change, such as --size 10GiB; "runnel cap list" shows the caps`)
	}
	if f.Size != "" {
		req.MaxBytes = new(int64)
	}
	if f.Size != "" && f.Size != "none" {
		if err := config.ByteSize(req.MaxBytes)(f.Size); err != nil {
			return nil, cli.Usage("--size: %v", err)
		}
		if req.GetMaxBytes() == 0 {
			return nil, cli.Usage("--size must be at least 1MiB, or none to remove the cap")
		}
	}
	switch f.WhenFull {
	case "":
	case throttle, expire:
		req.Expire = new(f.WhenFull == expire)
	default:
		return nil, cli.Usage("--when-full must be throttle or expire, not %q", f.WhenFull)
	}
	switch f.Regions {
	case "":
	case "all":
		req.Regions = &runnelv1.SetCapRequest_Regions{}
	default:
		req.Regions = &runnelv1.SetCapRequest_Regions{Names: strings.Split(strings.ReplaceAll(f.Regions, ", ", ","), ",")}
	}
	return req, nil
}
