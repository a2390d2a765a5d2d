package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/internal/domain/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

var appName = cobra.MatchAll(oneArg("specify one application"), func(_ *cobra.Command, args []string) error { return checkUTF8(args...) })

func newApp(std stdio) *cobra.Command {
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
	if _, told := errors.AsType[*failure](err); err == nil || told || stream.CodeOf(err) != stream.CodeNotFound {
		return err
	}
	apps, _ := listApps(ctx, c) // the hint is optional
	explained := err
	for _, a := range apps {
		if a.Name == full {
			return &failure{Code: exitNotFound, Err: err} // something else is missing
		}
		if plainName(a.Name) == plainName(full) {
			explained = &failure{Code: exitNotFound, Err: err, Hint: fmt.Sprintf("Did you mean %s? Select its region with --region.", a.ARN)}
		}
	}
	return explained
}

func newAppStart(std stdio) *cobra.Command {
	r := newRemote(std)
	var wait waitSettings
	wait.add(r.settings, "the application is running")
	cmd := &cobra.Command{
		Use: "start NAME", Short: "Start an application", Args: appName,
		Long: `Start an application. By default it resumes where it stopped, with its open windows, and at its first start it reads
new records only. Any other --from discards the open windows.`,
		Example: "  runnel app start revenue\n  runnel app start revenue --from horizon",
	}
	from := cmd.Flags().String("from", "last-stopped", "`PLACE` to start from: last-stopped, horizon, latest, a date or time, or a duration ago (10m, 2d)")
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		position, err := sqlPosition(*from)
		if err != nil {
			return err
		}
		return r.startApp(ctx, c, args[0], position, wait)
	})
}

func (r *remote) startApp(ctx context.Context, c *client.Client, name string, from *runnelv1.SqlPosition, wait waitSettings) error {
	if _, err := c.SQL().StartApplication(ctx, &runnelv1.StartApplicationRequest{Application: name, From: from}); err != nil {
		return err
	}
	return r.waitApp(ctx, c, name, "STARTING", wait)
}

func newAppStop(std stdio) *cobra.Command {
	r := newRemote(std)
	var wait waitSettings
	wait.add(r.settings, "the application has stopped")
	cmd := &cobra.Command{Use: "stop NAME", Short: "Stop an application, keeping its position and open windows", Example: "  runnel app stop revenue", Args: appName}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		if _, err := c.SQL().StopApplication(ctx, &runnelv1.StopApplicationRequest{Application: args[0]}); err != nil {
			return err
		}
		return r.waitApp(ctx, c, args[0], "STOPPING", wait)
	})
}

func newAppDelete(std stdio) *cobra.Command {
	r := newRemote(std)
	var ifExists bool
	var wait waitSettings
	r.settings.Add(config.Setting{Name: "if-exists", Usage: "`on|off`: succeed if the application does not exist", Default: "off", Bool: true, Parse: config.Switch(&ifExists)})
	wait.add(r.settings, "the application is deleted")
	cmd := &cobra.Command{Use: "delete NAME", Short: "Stop an application and delete it with its state", Example: "  runnel app delete revenue", Args: appName}
	return r.bind(cmd, func(ctx context.Context, c *client.Client, args []string) error {
		switch _, err := c.SQL().DeleteApplication(ctx, &runnelv1.DeleteApplicationRequest{Application: args[0]}); {
		case err == nil:
			return r.waitApp(ctx, c, args[0], "DELETING", wait)
		case ifExists && stream.CodeOf(err) == stream.CodeNotFound:
			r.say("application %s does not exist", args[0])
			return nil
		default:
			return err
		}
	})
}

// waitApp waits until an application has left a transitional status, and reports the outcome.
func (r *remote) waitApp(ctx context.Context, c *client.Client, name, transition string, w waitSettings) error {
	if !w.wait {
		r.say("application %s is %s", name, transition)
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		d, err := describeApp(ctx, c, name)
		switch a := d.GetApplication(); {
		case errors.Is(ctx.Err(), context.DeadlineExceeded):
			return &failure{
				Code: exitUnavailable, Err: fmt.Errorf("application %s is still %s after %s", name, transition, w.timeout),
				Hint: `The change continues in the background. Check "runnel app describe ` + name + `".`,
			}
		case err != nil && transition == "DELETING" && stream.CodeOf(err) == stream.CodeNotFound:
			r.say("application %s deleted", name)
			return nil
		case err != nil && (ctx.Err() != nil || !stream.CodeOf(err).Retryable()):
			return fmt.Errorf("application %s was %s, but its status cannot be read: %w", name, transition, err)
		case err != nil || a.GetStatus() == transition:
			time.Sleep(pause)
		case transition == "STOPPING":
			r.say("application %s stopped", name)
			return nil
		case a.GetStopReason() != "":
			return fmt.Errorf("application %s stopped: %s", name, a.GetStopReason())
		default:
			r.say("application %s is %s", name, a.GetStatus())
			for _, problem := range a.GetActivity().GetProblems() {
				fmt.Fprintf(r.std.err, "warning: %s\n", problem)
			}
			return nil
		}
	}
}
