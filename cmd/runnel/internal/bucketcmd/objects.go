package bucketcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
)

// splitObjectPath splits [s3://]BUCKET[/KEY]. As in the AWS CLI, the key is not URL-decoded.
func splitObjectPath(path string) (bucket, key string) {
	bucket, key, _ = strings.Cut(strings.TrimPrefix(path, "s3://"), "/")
	return bucket, key
}

func oneObject(_ *cobra.Command, args []string) error {
	if len(args) == 1 {
		if bucket, key := splitObjectPath(args[0]); bucket != "" && key != "" {
			return cli.CheckUTF8(args...)
		}
	}
	return cli.Usage("specify one object as BUCKET/KEY")
}

// objectView is an object or folder as --output json shows it.
type objectView struct {
	Key      string `json:"key"`
	Folder   bool   `json:"folder,omitempty"`
	Bytes    int64  `json:"bytes"`
	Modified string `json:"modified,omitempty"`
	ETag     string `json:"etag,omitempty"`

	// Only stat sets these.
	ChecksumAlgorithm string            `json:"checksumAlgorithm,omitempty"`
	Checksum          string            `json:"checksum,omitempty"`
	Headers           map[string]string `json:"headers,omitempty"`
}

func viewOfObject(o *runnelv1.ObjectSummary) objectView {
	if o.GetFolder() {
		return objectView{Key: o.GetKey(), Folder: true}
	}
	return objectView{Key: o.GetKey(), Bytes: o.GetSize(), Modified: cli.Moment(time.UnixMilli(o.GetModifiedMs())), ETag: o.GetEtag()}
}

func newBucketLs(std cli.Stdio) *cobra.Command {
	r := remote.New(std, buckets, "table", "json")
	req := &runnelv1.ListObjectsRequest{}
	var limit int
	r.Settings.AddSwitch("recursive", "list the objects inside folders, instead of the folders", &req.Recursive)
	r.Settings.Add(config.Setting{Name: "limit", Usage: "exit after this many `ENTRIES`; 0 means no limit", Default: "0", Parse: config.Int(&limit, 0, math.MaxInt32)})
	cmd := &cobra.Command{
		Use:   "ls BUCKET[/PREFIX]",
		Short: "List the objects and folders under a prefix",
		Long: `List the objects and folders whose keys start with PREFIX, in key order. End the prefix with a slash to look inside a
folder. --output json prints one JSON object per line.`,
		Example: `  runnel bucket ls lake
  runnel bucket ls s3://lake/clicks/2026/ --recursive --output json`,
		Args: cli.UTF8(cli.OneArg(`specify one bucket, optionally with a prefix; "runnel bucket list" lists the buckets`)),
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		req.Bucket, req.Prefix = splitObjectPath(args[0])
		req.Region = r.Region
		for shown := 0; limit == 0 || shown < limit; {
			req.Limit = uint32(max(limit-shown, 0))
			page, err := bucketService(c).ListObjects(ctx, req)
			if err != nil {
				return err
			}
			if err := printObjects(r, page.GetEntries(), shown == 0); err != nil || page.GetNext() == "" {
				return err
			}
			req.After, req.Epoch, shown = page.GetNext(), page.GetEpoch(), shown+len(page.GetEntries())
		}
		return nil
	})
}

// printObjects prints one page of a listing. Columns have fixed widths, so that all pages line up.
func printObjects(r *remote.Remote, entries []*runnelv1.ObjectSummary, firstPage bool) error {
	const row = "%-24s  %10s  %s\n"
	var text strings.Builder
	switch {
	case firstPage && len(entries) == 0:
		fmt.Fprintln(r.Err, "No objects found.")
	case firstPage && !r.JSON():
		fmt.Fprintf(&text, row, "MODIFIED", "SIZE", "KEY")
	}
	lines := json.NewEncoder(&text)
	lines.SetEscapeHTML(false)
	for _, entry := range entries {
		switch v := viewOfObject(entry); {
		case r.JSON():
			if err := lines.Encode(v); err != nil {
				return err
			}
		case v.Folder:
			fmt.Fprintf(&text, row, "-", "folder", v.Key)
		default:
			fmt.Fprintf(&text, row, v.Modified, cli.Size(v.Bytes), v.Key)
		}
	}
	_, err := io.WriteString(r.Out, text.String())
	return err
}

func newBucketStat(std cli.Stdio) *cobra.Command {
	r := remote.New(std, buckets, "table", "json")
	cmd := &cobra.Command{
		Use:     "stat BUCKET/KEY",
		Short:   "Show an object's size, ETag, checksum and metadata",
		Example: "  runnel bucket stat lake/notes/README.md\n  runnel bucket stat s3://lake/notes/README.md --output json",
		Args:    oneObject,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		bucket, key := splitObjectPath(args[0])
		resp, err := bucketService(c).StatObject(ctx, &runnelv1.StatObjectRequest{Bucket: bucket, Key: key, Region: r.Region})
		if err != nil {
			return err
		}
		v := viewOfObject(resp.GetObject())
		v.ChecksumAlgorithm, v.Checksum, v.Headers = resp.GetChecksumAlgorithm(), resp.GetChecksum(), resp.GetHeaders()
		if r.JSON() {
			return cli.PrintJSON(r.Out, v)
		}
		t := cli.NewTable(r.Out)
		t.Row("key", v.Key)
		t.Row("size", cli.Plural(v.Bytes, "byte"))
		t.Row("modified", v.Modified)
		t.Row("etag", v.ETag)
		if v.Checksum != "" {
			t.Row(strings.ToLower(v.ChecksumAlgorithm), v.Checksum)
		}
		for _, name := range slices.Sorted(maps.Keys(v.Headers)) {
			t.Row(name, v.Headers[name])
		}
		return t.Flush()
	})
}

func newBucketCat(std cli.Stdio) *cobra.Command {
	r := remote.New(std, buckets)
	cmd := &cobra.Command{
		Use:   "cat BUCKET/KEY",
		Short: "Print an object's content",
		Long: `Write an object to standard output. Pipes and files receive the exact bytes; on a terminal, control characters are
escaped. The command fails if the object is replaced while it is being read.`,
		Example: `  runnel bucket cat lake/notes/README.md
  runnel bucket cat s3://lake/clicks/part-1.gz | gunzip | head`,
		Args: oneObject,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		req := &runnelv1.ReadObjectRequest{Region: r.Region}
		req.Bucket, req.Key = splitObjectPath(args[0])
		for {
			part, err := bucketService(c).ReadObject(ctx, req)
			if err != nil {
				return err
			}
			req.Etag, req.Offset = part.GetObject().GetEtag(), req.GetOffset()+int64(len(part.GetData()))
			if _, err := r.Out.Write(part.GetData()); err != nil || req.GetOffset() >= part.GetObject().GetSize() {
				return err
			}
		}
	})
}
