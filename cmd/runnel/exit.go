package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/domain/caps"
	"github.com/runnel-io/runnel/internal/domain/config"
	"github.com/runnel-io/runnel/stream"
)

// interrupted is the cause of a context that a signal ended.
type interrupted struct{ signal os.Signal }

func (i *interrupted) Error() string { return "stopped by " + i.signal.String() }

// report tells of the error on w and returns the exit code.
func report(w io.Writer, cmd *cobra.Command, err error) int {
	code, hint := classify(cmd, err)
	if wrong := wrongEndpointHint(err); wrong != "" && cmd.Flags().Lookup("endpoint") != nil {
		hint = wrong
	}
	if text := err.Error(); text != "" {
		fmt.Fprintf(w, "%s: %s\n", cmd.CommandPath(), text)
	}
	if hint != "" {
		for line := range strings.SplitSeq(hint, "\n") {
			fmt.Fprintf(w, "  %s\n", line)
		}
	}
	return code
}

func classify(cmd *cobra.Command, err error) (code int, hint string) {
	var f *failure
	var faults config.Faults
	var signal *interrupted
	switch {
	case errors.As(err, &f):
		return f.Code, f.Hint
	case errors.As(err, &faults):
		return exitUsage, fmt.Sprintf("Run %q to list all settings.", cmd.CommandPath()+" --help")
	case errors.As(err, &signal):
		return exitInterrupted, ""
	case errors.Is(err, context.Canceled):
		return exitInterrupted, ""
	}
	var e *stream.Error
	if errors.As(err, &e) {
		return classifyCode(cmd, e)
	}
	return exitFailed, ""
}

// classifyCode is for errors of the catalogue, which come from a node.
func classifyCode(cmd *cobra.Command, e *stream.Error) (code int, hint string) {
	if caps.IsStorageError(e) || caps.IsRegionError(e) {
		return exitFailed, `An operator can list and change caps with "runnel cap".`
	}
	if strings.HasPrefix(cmd.CommandPath(), "runnel function ") {
		switch e.Code {
		case stream.CodeNotFound:
			return exitNotFound, `Run "runnel function list" to list the functions, and select a region with --region.`
		case stream.CodeOverloaded: // the node is running, but has no capacity for the function
			return exitUnavailable, ""
		case stream.CodeLimitExceeded: // --quotas does not lift the limits of functions
			return exitFailed, ""
		}
	}
	switch e.Code {
	case stream.CodeUnavailable, stream.CodeOverloaded:
		return exitUnavailable, unreachable(cmd)
	case stream.CodeNotFound:
		if cmd.HasParent() && cmd.Parent().Name() == "delivery" && cmd.Name() != "create" {
			return exitNotFound, `Run "runnel delivery list" to list the delivery streams.`
		}
		if cmd.HasParent() && cmd.Parent().Name() == "schema" && cmd.Name() != "infer" {
			return exitNotFound, `Run "runnel schema list" to list the tables.`
		}
		if cmd.HasParent() && cmd.Parent().Name() == "table" {
			return exitNotFound, `Run "runnel table list" to list the tables, and select a region with --region.`
		}
		if cmd.HasParent() && cmd.Parent().Name() == "app" && cmd.Name() != "create" && cmd.Name() != "discover" {
			return exitNotFound, `Run "runnel app list" to list the applications, and select a region with --region.`
		}
		if cmd.HasParent() && cmd.Parent().Name() == "bucket" {
			return exitNotFound, `Run "runnel bucket list" to list the buckets, or "runnel bucket ls BUCKET" to list objects.`
		}
		if cmd.HasParent() && cmd.Parent().Name() == "queue" && cmd.Name() != "create" {
			return exitNotFound, `Run "runnel queue list" to list the queues, and select a region with --region.`
		}
		if cmd.Name() == "query" {
			return exitNotFound, "SHOW DATABASES and SHOW TABLES list the catalog. To query a stream, name it with --stream."
		}
		if cmd.HasParent() && cmd.Parent().Name() == "chart" {
			return exitNotFound, `Run "runnel chart list" to list the charts.`
		}
		return exitNotFound, `Run "runnel stream list" to list the streams.`
	case stream.CodeInUse:
		return exitInUse, ""
	case stream.CodeValidation, stream.CodeInvalidArgument:
		return exitUsage, ""
	case stream.CodeAccessDenied:
		return exitFailed, "Pass an access key with --key or $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or an operator certificate with --tls-cert."
	case stream.CodeDiskFull:
		return exitUnavailable, "The node's disk is full. Free disk space or delete streams; writes then resume automatically."
	case stream.CodeCorrupt:
		if strings.Contains(e.Error(), "tiered object ") { // the cause does not cross gRPC
			return exitCorrupt, "Put an intact copy of the object back into tiered storage, for example from the bucket's version history."
		}
		return exitCorrupt, `Run "runnel cluster verify", which repairs what it can and names any lost records.`
	case stream.CodeLimitExceeded, stream.CodeThroughputExceeded:
		if cmd.Name() == "sql" || cmd.Name() == "query" || cmd.Name() == "save" { // --quotas does not lift the limits of queries and charts
			return exitFailed, ""
		}
		if cmd.HasParent() && cmd.Parent().Name() == "queue" { // --quotas does not lift most limits of queues
			return exitFailed, ""
		}
		return exitFailed, "Try again later, or run the node with --quotas off."
	case stream.CodeKeyDisabled, stream.CodeKeyInvalidState, stream.CodeKeyAccessDenied, stream.CodeKeyNotFound:
		return exitFailed, `The key must be in the node's key ring and enabled; see "runnel keyring --help".`
	case stream.CodeUnknownOutcome:
		return exitFailed, "The outcome is unknown. Check whether the change was applied before you retry."
	}
	return exitFailed, ""
}

func unreachable(cmd *cobra.Command) string {
	f := cmd.Flags().Lookup("endpoint")
	if f == nil {
		return ""
	}
	return fmt.Sprintf("Is a node running? Start one with \"runnel dev\", or set its address with --endpoint or $%sENDPOINT.\nIf the node uses TLS, add --tls-ca.", config.EnvPrefix)
}
