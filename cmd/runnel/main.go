// Command runnel is the one binary: a node, and the tools to use and inspect
// it. There is a file for each subcommand. They read flags, talk to a node
// through package client, and present; what they do is in other packages.
package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"

	_ "golang.org/x/crypto/x509roots/fallback" // the container has no file of them

	"github.com/runnel-io/runnel/cmd/runnel/internal/local"
	"github.com/runnel-io/runnel/internal/domain/sandbox"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
)

func main() {
	sandbox.EnableViews()
	os.Exit(run(context.Background(), os.Args[1:], stdio{os.Stdin, os.Stdout, os.Stderr}))
}

// stdio is where a command reads and writes.
type stdio struct {
	in       io.Reader
	out, err io.Writer
}

func (s stdio) local() local.Stdio { return local.Stdio{In: s.in, Out: s.out, Err: s.err} }

// run runs one command and returns the exit code. The first SIGINT or SIGTERM
// ends the context of the command, the second ends the process at once.
func run(ctx context.Context, args []string, std stdio) int {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(signals)
	go func() {
		select {
		case s := <-signals:
			signal.Stop(signals)
			cancel(&interrupted{s})
		case <-ctx.Done():
		}
	}()

	// Every command writes through std, so none can send untrusted escape sequences to a terminal.
	for _, w := range []*io.Writer{&std.out, &std.err} {
		if terminal(*w) {
			escaping := termsafe.NewWriter(*w)
			defer func() { _ = escaping.Flush() }() // there is nowhere left to report an error
			*w = escaping
		}
	}

	root := newRoot(std)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	return report(std.err, cmd, err)
}
