// Command runnel is the one binary: a node, and the tools to use and inspect
// it. This package only assembles the command tree and runs it; each family of
// commands has a package under internal.
package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"

	_ "golang.org/x/crypto/x509roots/fallback" // the container has no file of them

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/exec/sandbox"
	"github.com/runnel-io/runnel/internal/lib/termsafe"
)

func main() {
	sandbox.EnableViews()
	os.Exit(run(context.Background(), os.Args[1:], cli.Stdio{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}

// run runs one command and returns the exit code.
func run(ctx context.Context, args []string, std cli.Stdio) int {
	ctx, stop := cancelOnSignal(ctx)
	defer stop()

	// Every command writes through std, so none can send untrusted escape sequences to a terminal.
	defer escapeIfTerminal(&std.Out)()
	defer escapeIfTerminal(&std.Err)()

	root := newRoot(std)
	root.SetArgs(args)
	if cmd, err := root.ExecuteContextC(ctx); err != nil {
		return cli.Report(std.Err, cmd, err)
	}
	return cli.ExitOK
}

// cancelOnSignal returns a context that the first SIGINT or SIGTERM ends. The second ends the process at once.
func cancelOnSignal(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		select {
		case s := <-signals:
			signal.Stop(signals)
			cancel(&cli.Interrupted{Signal: s})
		case <-ctx.Done():
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		cancel(nil)
	}
}

// escapeIfTerminal makes *w escape control characters if it is a terminal.
func escapeIfTerminal(w *io.Writer) (flush func()) {
	if !cli.Terminal(*w) {
		return func() {}
	}
	escaping := termsafe.NewWriter(*w)
	*w = escaping
	return func() { _ = escaping.Flush() } // there is nowhere left to report an error
}
