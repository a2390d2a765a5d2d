package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/config"
)

// healthPatience is how long a node may take to say how it does.
const healthPatience = 5 * time.Second

func newHealth(std stdio) *cobra.Command {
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
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := s.Load(sources(cmd), config.Known()...); err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), healthPatience)
			defer cancel()
			said, err := askReady(ctx, admin)
			if err != nil {
				return &failure{code: exitUnavailable, err: err}
			}
			_, err = fmt.Fprintln(std.out, said)
			return err
		},
	}
	s.Bind(cmd)
	return cmd
}

// askReady is what a node says of itself, an error if it takes no records.
func askReady(ctx context.Context, admin string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+admin+"/readyz", http.NoBody)
	if err != nil {
		return "", fmt.Errorf("address %s: %w", admin, err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", fmt.Errorf("cannot reach the node: %w", err)
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(res.Body, 4096))
	if err != nil {
		return "", fmt.Errorf("read the response from %s: %w", admin, err)
	}
	said := strings.TrimSpace(string(body))
	if res.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", admin, said)
	}
	return said, nil
}
