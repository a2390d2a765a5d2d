package local

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
)

// healthPatience is how long a node may take to say how it does.
const healthPatience = 5 * time.Second

// Health returns "runnel health".
func Health(std cli.Stdio) *cobra.Command {
	var admin string
	s := &config.Settings{}
	s.Add(config.Setting{Name: "admin", Usage: "admin `ADDRESS` of the node", Default: "127.0.0.1:7071", Parse: config.Address(&admin)})
	cmd := &cobra.Command{
		Use:     "health",
		Short:   "Check whether a node is ready",
		GroupID: "node",
		Long: `Check whether the node at --admin accepts records and has caught up after a restart. If it is not ready, the command
prints the reason and exits with code 3. Use it as a container health check.

The admin address serves the same check at /readyz, and a liveness check at /healthz.`,
		Example: "  runnel health\n  runnel health --admin 10.0.0.1:7071",
		Args:    cobra.NoArgs,
	}
	return cli.Bind(cmd, s, func(ctx context.Context, _ []string) error {
		ctx, cancel := context.WithTimeout(ctx, healthPatience)
		defer cancel()
		said, err := AskReady(ctx, admin)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(std.Out, said)
		return err
	})
}

const adminPortHint = "--admin takes the node's admin address, on port 7071 by default."

// AskReady returns the response of a node that is ready, or else an error with exit code 3.
func AskReady(ctx context.Context, admin string) (string, error) {
	fail := func(hint, format string, args ...any) (string, error) {
		return "", &cli.Failure{Code: cli.ExitUnavailable, Err: fmt.Errorf(format, args...), Hint: hint}
	}
	var connected atomic.Bool
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }})
	req, err := http.NewRequestWithContext(traced, http.MethodGet, "http://"+admin+"/readyz", http.NoBody)
	if err != nil {
		return fail("", "address %s: %w", admin, err)
	}
	res, err := http.DefaultClient.Do(req)
	switch {
	case err == nil:
	case !connected.Load():
		return fail("Is a node running? "+adminPortHint, "cannot reach the node: %w", err)
	case ctx.Err() != nil: // a node binds its ports before it opens its data
		return fail("The node is probably still starting, or waiting for other nodes to form the cluster. Its log says which.",
			"%s accepted the connection but has not responded", admin)
	default: // the cut drops the bytes of a gRPC server's greeting
		cause, _, _ := strings.Cut(err.Error(), ` "\x00`)
		return fail("It may be the node's gRPC or peer port. "+adminPortHint, "%s did not respond with HTTP: %s", admin, cause)
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(res.Body, 4096))
	text := strings.TrimSpace(string(body))
	switch {
	case err != nil:
		return fail("", "read the response from %s: %w", admin, err)
	case res.StatusCode == http.StatusOK:
		return text, nil
	case res.StatusCode == http.StatusServiceUnavailable:
		return fail("", "%s: %s", admin, text)
	case res.Header.Get("X-Amzn-Requestid") != "":
		return fail(adminPortHint, "%s is the port for AWS clients, not the admin port", admin)
	}
	return fail(adminPortHint, "%s: %s: %s", admin, res.Status, text)
}
