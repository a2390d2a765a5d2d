package sqlcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

var appName = cli.UTF8(cli.OneArg("specify one application"))

var apps = remote.Resource{
	Regional: true, Explain: explainMissingApp,
	ListHint: `Run "runnel app list" to list the applications, and select a region with --region.`,
}

// App returns "runnel app".
func App(std cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "app", Short: "Create, run and inspect streaming SQL applications", GroupID: "use",
		Long: `Manage SQL applications, which run continuously on the cluster and write their results to streams, delivery streams
or functions. They are the applications of the Kinesis Data Analytics API. To try SQL first, see "runnel sql".`,
		Example: `  runnel app create revenue --source orders --file revenue.sql --to totals
  runnel app start revenue
  runnel app tail revenue`,
	}
	cmd.AddCommand(newAppCreate(std), newAppUpdate(std), newAppDiscover(std), newAppList(std), newAppDescribe(std),
		newAppStart(std), newAppStop(std), newAppDelete(std), newAppTail(std))
	return cmd
}

func describeApp(ctx context.Context, c *client.Client, name string) (*runnelv1.DescribeApplicationResponse, error) {
	return c.SQL().DescribeApplication(ctx, &runnelv1.DescribeApplicationRequest{Application: name})
}

// explainMissingApp adds the region in which an application exists to the error that it does not.
func explainMissingApp(ctx context.Context, c *client.Client, full string, err error) error {
	if _, told := errors.AsType[*cli.Failure](err); err == nil || told || stream.CodeOf(err) != stream.CodeNotFound {
		return err
	}
	apps, _ := listApps(ctx, c) // the hint is optional
	explained := err
	for _, a := range apps {
		if a.Name == full {
			return &cli.Failure{Code: cli.ExitNotFound, Err: err} // something else is missing
		}
		if remote.PlainName(a.Name) == remote.PlainName(full) {
			explained = &cli.Failure{Code: cli.ExitNotFound, Err: err, Hint: fmt.Sprintf("Did you mean %s? Select its region with --region.", a.ARN)}
		}
	}
	return explained
}

func newAppStart(std cli.Stdio) *cobra.Command {
	r := remote.New(std, apps)
	r.AddWait("the application is running")
	cmd := &cobra.Command{
		Use: "start NAME", Short: "Start an application", Args: appName,
		Long: `Start an application. By default it resumes where it stopped, with its open windows, and at its first start it reads
new records only. Any other --from discards the open windows.`,
		Example: "  runnel app start revenue\n  runnel app start revenue --from horizon",
	}
	from := cmd.Flags().String("from", "last-stopped", "`PLACE` to start from: last-stopped, horizon, latest, a date or time, or a duration ago (10m, 2d)")
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		position, err := sqlPosition(*from)
		if err != nil {
			return err
		}
		return startApp(ctx, r, c, args[0], position)
	})
}

func startApp(ctx context.Context, r *remote.Remote, c *client.Client, name string, from *runnelv1.SqlPosition) error {
	if _, err := c.SQL().StartApplication(ctx, &runnelv1.StartApplicationRequest{Application: name, From: from}); err != nil {
		return err
	}
	return waitApp(ctx, r, c, name, "STARTING")
}

func newAppStop(std cli.Stdio) *cobra.Command {
	r := remote.New(std, apps)
	r.AddWait("the application has stopped")
	cmd := &cobra.Command{Use: "stop NAME", Short: "Stop an application, keeping its position and open windows", Example: "  runnel app stop revenue", Args: appName}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if _, err := c.SQL().StopApplication(ctx, &runnelv1.StopApplicationRequest{Application: args[0]}); err != nil {
			return err
		}
		return waitApp(ctx, r, c, args[0], "STOPPING")
	})
}

func newAppDelete(std cli.Stdio) *cobra.Command {
	r := remote.New(std, apps)
	var ifExists bool
	r.Settings.AddSwitch("if-exists", "succeed if the application does not exist", &ifExists)
	r.AddWait("the application is deleted")
	cmd := &cobra.Command{Use: "delete NAME", Short: "Stop an application and delete it with its state", Example: "  runnel app delete revenue", Args: appName}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		switch _, err := c.SQL().DeleteApplication(ctx, &runnelv1.DeleteApplicationRequest{Application: args[0]}); {
		case err == nil:
			return waitApp(ctx, r, c, args[0], "DELETING")
		case ifExists && stream.CodeOf(err) == stream.CodeNotFound:
			r.Say("application %s does not exist", args[0])
			return nil
		default:
			return err
		}
	})
}

// waitApp waits until an application has left a transitional status, and reports the outcome.
func waitApp(ctx context.Context, r *remote.Remote, c *client.Client, name, transition string) error {
	if !r.Wait {
		r.Say("application %s is %s", name, transition)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		d, err := describeApp(ctx, c, name)
		switch a := d.GetApplication(); {
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			return &cli.Failure{
				Code: cli.ExitUnavailable, Err: fmt.Errorf("application %s is still %s after %s", name, transition, r.Timeout),
				Hint: `The change continues in the background. Check "runnel app describe ` + name + `".`,
			}
		case err != nil && transition == "DELETING" && stream.CodeOf(err) == stream.CodeNotFound:
			r.Say("application %s deleted", name)
			return nil
		case err != nil && (ctx.Err() != nil || !stream.CodeOf(err).Retryable()):
			return fmt.Errorf("application %s was %s, but its status cannot be read: %w", name, transition, err)
		case err != nil || a.GetStatus() == transition:
			time.Sleep(pause)
		case transition == "STOPPING":
			r.Say("application %s stopped", name)
			return nil
		case a.GetStopReason() != "":
			return fmt.Errorf("application %s stopped: %s", name, a.GetStopReason())
		default:
			r.Say("application %s is %s", name, a.GetStatus())
			for _, problem := range a.GetActivity().GetProblems() {
				fmt.Fprintf(r.Err, "warning: %s\n", problem)
			}
			return nil
		}
	}
}
