package videocmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/lib/matroska"
	"github.com/runnel-io/runnel/stream"
)

const (
	tick       = 250 * time.Millisecond
	pauseAfter = 3 * time.Second // without input; ffmpeg writes to a pipe about once a second

	// Ctrl-C also reaches ffmpeg, which then writes its last frames.
	readAfterSignal = 2 * time.Second
	sendAfterSignal = 8 * time.Second

	cameraExample = "  ffmpeg -i rtsp://camera/stream -c:v copy -c:a aac -f matroska - | runnel video put door"
)

func newPut(std cli.Stdio) *cobra.Command {
	s := newSession(std)
	cmd := &cobra.Command{
		Use: "put NAME [FILE]", Short: "Upload Matroska from a file or standard input", Args: cli.Args(1, 2, "specify a video stream, and optionally a file"),
		Long: `Upload Matroska, in fragments that begin at key frames. If a node fails, the upload resumes on another. The exit
code is 0 only if all the input was stored.`,
		Example: cameraExample + "\n  runnel video put door monday.mkv --start 2026-11-23T08:00:00Z",
	}
	var start time.Time
	timeFlag(cmd, &start, "start", "producer `TIME` of the first frame (default: now, unless the input's timestamps count from 1970)")
	timeout := cmd.Flags().Duration("timeout", 5*time.Minute, "give up if no fragment can be stored for this `DURATION`")
	defer cli.SetHint(cmd, stream.CodeNotFound, `Create it with "runnel video create NAME".`) // replaces the hint of Bind
	return s.Bind(cmd, func(ctx context.Context, args []string) error {
		in := std.In
		if len(args) > 1 && args[1] != "-" {
			file, err := os.Open(args[1])
			if err != nil {
				return cli.Usage("%w", err)
			}
			defer file.Close()
			in = file
		} else if cli.Terminal(in) {
			return cli.Usage("specify a file, or pipe Matroska to standard input")
		}
		info, err := s.describe(ctx, args[0])
		if err != nil {
			return err
		}
		out := &sender{nodes: s, stream: info, timeout: *timeout, observe: s.Retries.Observe}
		err = upload(ctx, in, start, out)
		if out.stored > 0 {
			s.Say("stored %s (%s) in %s, starting at %s", cli.Plural(out.stored, "fragment"), cli.Size(out.storedBytes), args[0], cli.Moment(out.first))
		}
		return explain(cmd, out, err)
	})
}

// explain adds what was lost, and advice, to the result of an upload.
func explain(cmd *cobra.Command, out *sender, err error) error {
	if err == nil && out.stored == 0 {
		return errors.New("the input has no frames")
	} else if err == nil {
		return nil
	}
	code, hint := cli.Classify(cmd, err)
	switch {
	case errors.Is(err, errSuperseded):
		code, hint = cli.ExitInUse, "A stream takes one upload at a time. Give each camera its own stream."
	case errors.Is(err, matroska.ErrInvalid) || errors.Is(err, matroska.ErrTooManyTracks):
		hint = `Convert the input with "ffmpeg -i INPUT -c copy -sn -f matroska -".`
	case code == cli.ExitUnavailable:
		hint = `Check the nodes with "runnel cluster status".`
	}
	lost := "The rest of the input was not stored."
	if len(out.queue) > 0 {
		lost = fmt.Sprintf("Video from %s on was not acknowledged.", cli.Moment(minTime.Add(out.queue[0].time)))
	} else if out.stored == 0 {
		lost = "Nothing was stored."
	}
	return &cli.Failure{Code: code, Err: err, Hint: strings.TrimSpace(lost + "\n" + hint)}
}

// upload returns nil once all the input is stored. After a fault in the input or the end of interrupt, it
// still stores the frames that it has read.
func upload(interrupt context.Context, in io.Reader, start time.Time, out *sender) (err error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(interrupt))
	defer cancel()
	blocks, cut, ticks := make(chan block), cutter{start: start, emit: out.enqueue}, time.Tick(tick)
	go readBlocks(ctx, in, blocks)

	var inputErr error
	var sinceBlock, sinceSignal time.Duration
	for err == nil && (inputErr == nil || len(out.queue) > 0) {
		input := blocks
		if inputErr != nil || out.queueBytes >= maxQueueBytes {
			input, sinceBlock = nil, 0
		}
		select {
		case b := <-input:
			if inputErr, sinceBlock = b.err, 0; inputErr == nil {
				inputErr = cut.add(b)
			}
		case a := <-out.send(ctx):
			err = out.receive(a)
		case <-ticks:
			if interrupt.Err() != nil {
				sinceSignal += tick
			}
			switch sinceBlock += tick; {
			case sinceSignal > sendAfterSignal:
				return context.Cause(interrupt)
			case sinceSignal > readAfterSignal:
				inputErr = cmp.Or(inputErr, context.Cause(interrupt))
			case sinceBlock > pauseAfter:
				inputErr = cut.pause()
			}
			err = out.checkProgress()
		}
		if inputErr != nil {
			inputErr = cmp.Or(cut.flush(), inputErr)
		}
	}
	if err == nil && out.request != nil {
		out.request.finish()
	}
	if inputErr == io.EOF {
		return err
	}
	return cmp.Or(err, inputErr)
}
