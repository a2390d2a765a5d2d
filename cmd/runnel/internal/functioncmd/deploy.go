package functioncmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/functionzip"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	// UploadChunkBytes is the most code that one message carries.
	UploadChunkBytes = 1 << 20
	uploadRetryTime  = 30 * time.Second
)

type functionDeployment struct {
	*remote.Remote
	function  runnelv1.FunctionSettings
	variables []string
	source    string
	trigger   triggerFlags
}

func newFunctionDeploy(std cli.Stdio) *cobra.Command {
	d := &functionDeployment{Remote: remote.New(std, functions, "text", "json")}
	cmd := &cobra.Command{
		Use: "deploy NAME [PATH]", Short: "Create or update a function from a file or folder", Args: textArgs(1, 2),
		Long: `Create or update a function. PATH is a Python or JavaScript file, an executable, a folder or a zip file. Hidden files at
the top of a folder, such as .git and .env, are left out. The runtime and the handler are detected from a function named
"handler" or "lambda_handler", or from an executable named "bootstrap".

An update keeps the settings that you leave out, and without PATH it keeps the code. --stream also creates or updates
a trigger, and allows the flags of "runnel function trigger set".`,
		Example: `  runnel function deploy audit audit.py --stream orders
  runnel function deploy enrich ./enrich --handler app.run --env API_TOKEN --timeout 30s
  runnel function deploy audit --memory 512`,
	}
	flags, f := cmd.Flags(), &d.function
	flags.Func("runtime", "`NAME` of the runtime, such as python3.13, nodejs22.x or provided.al2023 (default: detected)", optionalText(&f.Runtime))
	flags.Func("handler", "`MODULE.FUNCTION` to call (default: detected)", optionalText(&f.Handler))
	flags.Func("description", "`TEXT` that describes the function", optionalText(&f.Description))
	flags.Func("timeout", "`DURATION` after which an invocation is stopped, up to 15m (default 3s)", optionalSeconds(&f.TimeoutSeconds))
	flags.Func("memory", "memory limit of each of the function's processes in `MIB` (default 128)", optionalInt(&f.MemoryMib))
	flags.StringArrayVar(&d.variables, "env", nil, "environment variable as `NAME=VALUE`, or NAME to copy yours; repeatable; replaces all variables, and '' removes them")
	flags.StringVar(&d.source, "stream", "", "`NAME` of a stream whose records trigger the function")
	d.trigger.add(cmd)
	return d.Bind(cmd, d.run)
}

func (d *functionDeployment) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if d.source == "" && d.trigger.given() {
		return cli.Usage("the settings of a trigger need --stream")
	}
	if err := cmp.Or(cli.CheckUTF8(d.source), d.setEnvironment()); err != nil {
		return err
	}
	var zip []byte
	if len(args) > 1 {
		if zip, err = d.pack(ctx, c, args[0], args[1]); err != nil {
			return err
		}
	}
	deployed, err := d.upload(ctx, c, args[0], zip)
	if err != nil {
		return err
	}
	f, verb := deployed.Function, "updated"
	if deployed.Created {
		verb = "created"
	}
	d.Say("function %s %s: %s, handler %s, %s", f.Name, verb, f.Runtime, f.Handler, cli.Size(f.CodeBytes))
	view := functionView(f)
	if d.source != "" {
		trigger, err := setTrigger(ctx, d.Remote, c, f.Name, d.source, &d.trigger)
		if err != nil {
			return fmt.Errorf("the function is deployed, but its trigger is not: %w", err)
		}
		view["trigger"] = triggerView(trigger)
	}
	if d.JSON() {
		return cli.PrintJSON(d.Out, view)
	}
	return nil
}

// setEnvironment never quotes a value, which may be a secret.
func (d *functionDeployment) setEnvironment() error {
	variables := map[string]string{}
	for _, text := range d.variables {
		d.function.Environment = &runnelv1.FunctionSettings_Environment{Variables: variables}
		name, value, ok := strings.Cut(text, "=")
		if !ok {
			value, ok = os.LookupEnv(name)
		}
		switch {
		case text == "":
		case !ok:
			return cli.Usage("--env: %q is not set in your environment; export it, or write NAME=VALUE", name)
		case cli.CheckUTF8(name, value) != nil:
			return cli.Usage("--env: the variable %q is not valid UTF-8", name)
		default:
			variables[name] = value
		}
	}
	return nil
}

// pack returns the zip file, and completes the runtime and the handler.
func (d *functionDeployment) pack(ctx context.Context, c *client.Client, name, path string) ([]byte, error) {
	code, err := functionzip.Pack(path)
	if err != nil {
		return nil, cli.Usage("%w", err)
	}
	described, err := c.Functions().DescribeFunction(ctx, &runnelv1.DescribeFunctionRequest{Region: d.Region, Function: name})
	if err != nil && stream.CodeOf(err) != stream.CodeNotFound {
		return nil, err
	}
	old := functionzip.Entry{Runtime: described.GetFunction().GetRuntime(), Handler: described.GetFunction().GetHandler()}
	entry, err := code.Entry(functionzip.Entry{Runtime: d.function.GetRuntime(), Handler: d.function.GetHandler()}, old)
	if err != nil {
		return nil, cli.Usage("%s: %w", path, err)
	}
	if entry != old { // changing the configuration needs another permission
		d.function.Runtime, d.function.Handler = &entry.Runtime, &entry.Handler
	}
	return code.Zip, nil
}

// upload retries through elections. A deployment is safe to repeat, even after an unknown outcome.
func (d *functionDeployment) upload(ctx context.Context, c *client.Client, name string, zip []byte) (*runnelv1.DeployFunctionResponse, error) {
	for began := time.Now(); ; time.Sleep(time.Second) {
		resp, err := d.uploadOnce(ctx, c, name, zip)
		transient := err != nil && (stream.CodeOf(err) == stream.CodeUnavailable || stream.CodeOf(err) == stream.CodeUnknownOutcome)
		if !transient || ctx.Err() != nil || time.Since(began) > uploadRetryTime {
			return resp, err
		}
	}
}

func (d *functionDeployment) uploadOnce(ctx context.Context, c *client.Client, name string, zip []byte) (*runnelv1.DeployFunctionResponse, error) {
	call, err := c.Functions().DeployFunction(ctx)
	if err != nil {
		return nil, err
	}
	err = call.Send(&runnelv1.DeployFunctionRequest{Region: d.Region, Function: name, Settings: &d.function})
	for chunk := range slices.Chunk(zip, UploadChunkBytes) {
		if err == nil {
			err = call.Send(&runnelv1.DeployFunctionRequest{Zip: chunk})
		}
	}
	if err != nil && !errors.Is(err, io.EOF) { // after io.EOF, the response has the server's error
		return nil, err
	}
	return call.CloseAndRecv()
}

// The following parsers set a field of a request, which stays nil without the flag.

func optionalText(field **string) func(string) error {
	return func(text string) error {
		*field = &text
		return cli.CheckUTF8(text)
	}
}

func optionalSwitch(field **bool) func(string) error {
	return func(text string) error {
		*field = new(bool)
		return config.Switch(*field)(text)
	}
}

func optionalInt(field **int32) func(string) error {
	return func(text string) error {
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return errors.New("use a whole number")
		}
		*field = new(int32(n))
		return nil
	}
}

// optionalSeconds accepts a duration or, like the AWS CLI, a number of seconds.
func optionalSeconds(field **int32) func(string) error {
	return func(text string) error {
		if optionalInt(field)(text) == nil {
			return nil
		}
		d, err := config.ParseDuration(text)
		if err != nil || d < 0 || d%time.Second != 0 || d.Seconds() > math.MaxInt32 {
			return errors.New("use a duration in whole seconds, such as 30s or 5m")
		}
		*field = new(int32(d.Seconds()))
		return nil
	}
}
