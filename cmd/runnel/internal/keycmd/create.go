package keycmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
)

// Policies of keys that are made without one.
const (
	// allData allows the AWS APIs that nodes serve or forward, charts, function logs and consumer groups.
	// It does not allow uploading code, which needs runnel:UploadFunctionCode, nor writing, passing or assuming roles.
	allData = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["kinesis:*","firehose:*","glue:*","athena:*","runnel:ListCharts","runnel:PutChart","runnel:DeleteChart","dynamodb:*","s3:*","cloudwatch:*","kinesisanalytics:*","kinesisvideo:*","lambda:*","logs:*","ssm:*","kms:*","cloudformation:*","datapipeline:*","ecr:*","sqs:*","sns:*","runnel:GetFunctionLogs"],"Resource":"*"},{"Effect":"Allow","Action":"runnel:*","Resource":"arn:aws:kinesis:*"}]}`
	// everything allows also what operators do: keys, nodes and backups.
	everything = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}`
)

func newKeyCreate(std cli.Stdio) *cobra.Command {
	r := remote.New(std, keys, "table", "json", "env")
	var spec client.KeySpec
	var files string
	r.Settings.Add(config.Setting{Name: "user", Usage: "user `NAME` in ARNs and policies (default: the key ID)", Parse: cli.AnyText(&spec.User)})
	r.Settings.Add(config.Setting{Name: "for-account", Usage: "account ID of the key, twelve `DIGITS` (default: the cluster's account)", Parse: cli.AnyText(&spec.Account)})
	r.Settings.Add(config.Setting{Name: "policy", Usage: "comma-separated IAM policy `FILES` (default: full access to the resources of the key's account)", Parse: cli.AnyText(&files)})
	r.Settings.Add(config.Setting{
		Name: "expires", Usage: "`DURATION` after which the key expires; 0s means never", Default: "0s", Parse: config.Duration(&spec.ExpiresAfter, 0, 10*365*24*time.Hour),
	})
	r.Settings.AddSwitch("session", "also issue a session token, as for temporary AWS credentials", &spec.Session)
	var operator bool
	r.Settings.AddSwitch("operator", "also allow managing keys, nodes and backups; cannot be combined with --policy", &operator)
	cmd := &cobra.Command{
		Use:   "create",
		Short: "Create an access key",
		Long: `Create an access key and show its secret. The secret cannot be shown again; --output env prints it as shell
variables.

IAM-style policies define what the key may do. Without --policy, it has full access to the streams, delivery
streams, schemas, tables, buckets, SQL applications, metrics, logs, parameters, KMS keys and stacks of its account, and
may call functions. It may not upload function code, or write, pass or assume roles.`,
		Example: `  runnel key create --user billing
  runnel key create --user reports --policy read-only.json
  runnel key create --user admin --operator
  eval "$(runnel key create --expires 12h --output env)"`,
		Args: cobra.NoArgs,
	}
	return r.Bind(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		var err error
		if operator && files != "" {
			return cli.Usage("--operator cannot be combined with --policy; allow runnel:* in the policy instead")
		}
		if spec.Policies, err = readPolicies(files, operator); err != nil {
			return err
		}
		k, err := c.CreateKey(ctx, spec)
		if err != nil {
			return err
		}
		return tell(r, &k)
	})
}

func readPolicies(files string, operator bool) ([]string, error) {
	switch {
	case files == "" && operator:
		return []string{everything}, nil
	case files == "":
		return []string{allData}, nil
	}
	var policies []string
	for name := range strings.SplitSeq(files, ",") {
		text, err := cli.ReadJSON(strings.TrimSpace(name), cli.MaxTextFile)
		if err != nil {
			return nil, &cli.Failure{Code: cli.ExitUsage, Err: fmt.Errorf("policy: %w", err)}
		}
		policies = append(policies, string(text))
	}
	return policies, nil
}
