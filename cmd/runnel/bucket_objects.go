package main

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
	"github.com/runnel-io/runnel/internal/domain/config"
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
			return checkUTF8(args...)
		}
	}
	return usage("specify one object as BUCKET/KEY")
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
	return objectView{Key: o.GetKey(), Bytes: o.GetSize(), Modified: moment(time.UnixMilli(o.GetModifiedMs())), ETag: o.GetEtag()}
}

func newBucketLs(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	req := &runnelv1.ListObjectsRequest{}
	var limit int
	r.settings.Add(config.Setting{Name: "recursive", Usage: "`on|off`: list the objects inside folders, instead of the folders", Default: "off", Bool: true, Parse: config.Switch(&req.Recursive)})
	r.settings.Add(config.Setting{Name: "limit", Usage: "exit after this many `ENTRIES`; 0 means no limit", Default: "0", Parse: config.Int(&limit, 0, math.MaxInt32)})
	cmd := &cobra.Command{
		Use:   "ls BUCKET[/PREFIX]",
		Short: "List the objects and folders under a prefix",
		Long: `List the objects and folders whose keys start with PREFIX, in key order. End the prefix with a slash to look inside a
folder. --output json prints one JSON object per line.`,
		Example: `  runnel bucket ls lake
  runnel bucket ls s3://lake/clicks/2026/ --recursive --output json`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage(`specify one bucket, optionally with a prefix; "runnel bucket list" lists the buckets`)
			}
			return checkUTF8(args...)
		},
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		req.Bucket, req.Prefix = splitObjectPath(args[0])
		req.Region = r.region
		for shown := 0; limit == 0 || shown < limit; {
			req.Limit = uint32(max(limit-shown, 0))
			page, err := bucketService(c).ListObjects(ctx, req)
			if err != nil {
				return err
			}
			if err := r.printObjects(page.GetEntries(), shown == 0); err != nil || page.GetNext() == "" {
				return err
			}
			req.After, req.Epoch, shown = page.GetNext(), page.GetEpoch(), shown+len(page.GetEntries())
		}
		return nil
	})
}

// printObjects prints one page of a listing. Columns have fixed widths, so that all pages line up.
func (r *remote) printObjects(entries []*runnelv1.ObjectSummary, firstPage bool) error {
	const row = "%-24s  %10s  %s\n"
	var text strings.Builder
	switch {
	case firstPage && len(entries) == 0:
		fmt.Fprintln(r.std.err, "No objects found.")
	case firstPage && !r.json():
		fmt.Fprintf(&text, row, "MODIFIED", "SIZE", "KEY")
	}
	lines := json.NewEncoder(&text)
	lines.SetEscapeHTML(false)
	for _, entry := range entries {
		switch v := viewOfObject(entry); {
		case r.json():
			if err := lines.Encode(v); err != nil {
				return err
			}
		case v.Folder:
			fmt.Fprintf(&text, row, "-", "folder", v.Key)
		default:
			fmt.Fprintf(&text, row, v.Modified, size(v.Bytes), v.Key)
		}
	}
	_, err := io.WriteString(r.std.out, text.String())
	return err
}

func newBucketStat(std stdio) *cobra.Command {
	r := newRemote(std, "table", "json")
	cmd := &cobra.Command{
		Use:     "stat BUCKET/KEY",
		Short:   "Show an object's size, ETag, checksum and metadata",
		Example: "  runnel bucket stat lake/notes/README.md\n  runnel bucket stat s3://lake/notes/README.md --output json",
		Args:    oneObject,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		bucket, key := splitObjectPath(args[0])
		resp, err := bucketService(c).StatObject(ctx, &runnelv1.StatObjectRequest{Bucket: bucket, Key: key, Region: r.region})
		if err != nil {
			return err
		}
		v := viewOfObject(resp.GetObject())
		v.ChecksumAlgorithm, v.Checksum, v.Headers = resp.GetChecksumAlgorithm(), resp.GetChecksum(), resp.GetHeaders()
		if r.json() {
			return printJSON(r.std.out, v)
		}
		t := newTable(r.std.out)
		t.Row("key", v.Key)
		t.Row("size", plural(v.Bytes, "byte"))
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

func newBucketCat(std stdio) *cobra.Command {
	r := newRemote(std)
	cmd := &cobra.Command{
		Use:   "cat BUCKET/KEY",
		Short: "Print an object's content",
		Long: `Write an object to standard output. Pipes and files receive the exact bytes; on a terminal, control characters are
escaped. The command fails if the object is replaced while it is being read.`,
		Example: `  runnel bucket cat lake/notes/README.md
  runnel bucket cat s3://lake/clicks/part-1.gz | gunzip | head`,
		Args: oneObject,
	}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		req := &runnelv1.ReadObjectRequest{Region: r.region}
		req.Bucket, req.Key = splitObjectPath(args[0])
		for {
			part, err := bucketService(c).ReadObject(ctx, req)
			if err != nil {
				return err
			}
			req.Etag, req.Offset = part.GetObject().GetEtag(), req.GetOffset()+int64(len(part.GetData()))
			if _, err := r.std.out.Write(part.GetData()); err != nil || req.GetOffset() >= part.GetObject().GetSize() {
				return err
			}
		}
	})
}
