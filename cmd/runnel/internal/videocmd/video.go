// Package videocmd implements "runnel video" on the Kinesis Video Streams API.
package videocmd

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/aws/awsjson"
	"github.com/runnel-io/runnel/internal/config"
)

// New returns "runnel video".
func New(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "video", Short: "Record and play video streams", GroupID: "use",
		Example: "  runnel video create door\n" + cameraExample + "\n  runnel video url door",
	}
	cmd.AddCommand(newCreate(std), newDelete(std), newList(std), newPut(std), newURL(std), newClip(std))
	return cmd
}

type object = map[string]any

// session is the state of one command.
type session struct{ *remote.AWS }

func newSession(std cli.Stdio, outputs ...string) session {
	return session{remote.NewAWS(std, "runnel video", remote.Resource{
		ListHint: `Run "runnel video list" to list the video streams, or "runnel video list NAME" for the recorded periods of one.`,
	}, outputs...)}
}

func (s session) warn(format string, args ...any) {
	fmt.Fprintf(s.Err, "warning: "+format+"\n", args...)
}

var oneStream = cli.OneArg("specify one video stream")

// streamInfo has the members of StreamInfo that the commands use.
type streamInfo struct {
	StreamName, StreamARN string
	DataRetentionInHours  int
	CreationTime          float64
}

func (s session) describe(ctx context.Context, name string) (streamInfo, error) {
	var output struct{ StreamInfo streamInfo }
	err := s.Call(ctx, awsjson.Video, "DescribeStream", object{"StreamName": name}, &output)
	return output.StreamInfo, err
}

func fromSeconds(s float64) time.Time { return time.UnixMilli(int64(math.Round(s * 1000))) }

func toSeconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }

func newCreate(std cli.Stdio) *cobra.Command {
	s := newSession(std)
	cmd := &cobra.Command{Use: "create NAME", Short: "Create a video stream", Args: oneStream, Example: "  runnel video create door --retention 7d"}
	text := cmd.Flags().String("retention", "24h", "`DURATION` for which video is kept, in whole hours")
	ifAbsent := cmd.Flags().Bool("if-not-exists", false, "succeed if the video stream exists")
	return s.Bind(cmd, func(ctx context.Context, args []string) error {
		retention, err := config.ParseDuration(*text)
		if err != nil || retention%time.Hour != 0 {
			return cli.Usage("--retention: %q must be whole hours, such as 36h or 7d", *text)
		}
		err = s.Client(awsjson.Video).Do(ctx, "CreateStream", object{"StreamName": args[0], "DataRetentionInHours": int(retention.Hours())}, nil)
		if exists := awsjson.Is(err, "ResourceInUse"); exists && *ifAbsent {
			return s.Done(nil, "video stream %s already exists", args[0])
		} else if exists {
			return &cli.Failure{Code: cli.ExitInUse, Err: err}
		}
		return s.Done(err, "video stream %s created", args[0])
	})
}

func newDelete(std cli.Stdio) *cobra.Command {
	s := newSession(std)
	cmd := &cobra.Command{Use: "delete NAME", Short: "Delete a video stream with all its video", Args: oneStream, Example: "  runnel video delete door"}
	return s.Bind(cmd, func(ctx context.Context, args []string) error {
		info, err := s.describe(ctx, args[0])
		if err == nil {
			err = s.Client(awsjson.Video).Do(ctx, "DeleteStream", object{"StreamARN": info.StreamARN}, nil)
		}
		return s.Done(err, "video stream %s deleted", args[0])
	})
}

func newList(std cli.Stdio) *cobra.Command {
	s := newSession(std, "table", "json")
	cmd := &cobra.Command{
		Use: "list [NAME]", Short: "List the video streams, or the recorded periods of one", Args: cli.Args(0, 1, "specify at most one video stream"),
		Example: "  runnel video list\n  runnel video list door --from 2h",
	}
	wanted := periodFlags(cmd)
	return s.Bind(cmd, func(ctx context.Context, args []string) error {
		if len(args) > 0 {
			return s.printPeriods(ctx, args[0], *wanted)
		} else if *wanted != (period{}) {
			return cli.Usage("--from and --to need the name of a video stream")
		}
		var views []object
		for input := (object{"MaxResults": 1000}); input["NextToken"] != ""; {
			var page struct {
				StreamInfoList []streamInfo
				NextToken      string
			}
			if err := s.Call(ctx, awsjson.Video, "ListStreams", input, &page); err != nil {
				return err
			}
			for _, v := range page.StreamInfoList {
				views = append(views, object{"name": v.StreamName, "arn": v.StreamARN, "retentionHours": v.DataRetentionInHours, "created": cli.Moment(fromSeconds(v.CreationTime))})
			}
			input["NextToken"] = page.NextToken
		}
		return remote.List(s.Remote, views, `No video streams. Create one with "runnel video create NAME".`, []string{"NAME", "RETENTION", "CREATED"},
			func(t *cli.Table, v object) { t.Row(v["name"], cli.Hours(v["retentionHours"].(int)), v["created"]) })
	})
}

func (s session) printPeriods(ctx context.Context, name string, wanted period) error {
	found, err := s.recorded(ctx, name, wanted, false, math.MaxInt)
	if err != nil {
		return err
	}
	views := remote.Views(found.periods, func(p period) object {
		return object{"from": cli.Moment(p.from), "to": cli.Moment(p.to), "seconds": float64(p.to.Sub(p.from).Milliseconds()) / 1000}
	})
	return remote.List(s.Remote, views, "No video.", []string{"FROM", "TO", "SECONDS"},
		func(t *cli.Table, v object) {
			t.Row(v["from"], v["to"], strconv.FormatFloat(v["seconds"].(float64), 'f', 1, 64))
		})
}
