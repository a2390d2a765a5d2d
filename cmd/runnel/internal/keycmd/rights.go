package keycmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/cmd/runnel/internal/remote"
	"github.com/runnel-io/runnel/internal/config"
)

const (
	// allData allows the AWS APIs that nodes serve or forward, charts, function logs and consumer groups.
	// It does not allow uploading code, which needs runnel:UploadFunctionCode, nor writing, passing or assuming roles.
	allData = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["kinesis:*","firehose:*","glue:*","athena:*","runnel:ListCharts","runnel:PutChart","runnel:DeleteChart","dynamodb:*","s3:*","cloudwatch:*","kinesisanalytics:*","kinesisvideo:*","lambda:*","logs:*","ssm:*","kms:*","cloudformation:*","datapipeline:*","ecr:*","sqs:*","sns:*","runnel:GetFunctionLogs"],"Resource":"*"},{"Effect":"Allow","Action":"runnel:*","Resource":"arn:aws:kinesis:*"}]}`
	// deployment is what deployment tools need besides allData.
	deployment = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["iam:*","sts:*","runnel:UploadFunctionCode"],"Resource":"*"}]}`
)

// Spec holds the settings of a new key.
type Spec struct {
	key      client.KeySpec
	files    string
	operator bool
	rights   []string
	streams  []string
}

var streamPattern = regexp.MustCompile(`^[a-zA-Z0-9_.*-]{1,128}$`)

// AddSettings adds the settings that choose a key's account, rights and lifetime.
func (s *Spec) AddSettings(to *config.Settings) {
	to.Add(config.Setting{Name: "for-account", Usage: "account ID of the key, twelve `DIGITS` (default: the cluster's account)", Parse: cli.AnyText(&s.key.Account)})
	to.Add(config.Setting{Name: "policy", Usage: "comma-separated IAM policy `FILES` (default: full access to the resources of the key's account)", Parse: cli.AnyText(&s.files)})
	to.Add(config.Setting{
		Name: "expires", Usage: "`DURATION` after which the key expires; 0s means never", Default: "0s", Parse: config.Duration(&s.key.ExpiresAfter, 0, 10*365*24*time.Hour),
	})
	// An empty value, as from an unset shell variable, must not silently give all rights.
	list := func(name string, each func(string) error) func(string) error {
		return func(text string) (err error) {
			if text == "" && !to.FromFlag(name) {
				return nil
			}
			for item := range strings.SplitSeq(text, ",") {
				err = errors.Join(err, each(strings.TrimSpace(item)))
			}
			return err
		}
	}
	to.Add(config.Setting{
		Name: "rights", FlagOnly: true, List: true,
		Usage: "comma-separated `RIGHTS` of the key: produce, consume, all, or deploy, which adds uploading code and writing roles to all (default: all)",
		Parse: list("rights", func(text string) error {
			s.rights = append(s.rights, "")
			return config.OneOf(&s.rights[len(s.rights)-1], "produce", "consume", "all", "deploy")(text)
		}),
	})
	to.Add(config.Setting{
		Name: "streams", FlagOnly: true, List: true,
		Usage: "comma-separated `NAMES` of the only streams and delivery streams that the key may use; * matches any text (default rights: produce,consume)",
		Parse: list("streams", func(name string) error {
			if s.streams = append(s.streams, name); !streamPattern.MatchString(name) {
				return fmt.Errorf("%q is not a stream name: use letters, digits and any of _.-*", name)
			}
			return nil
		}),
	})
}

// Create creates the key for a user.
func (s *Spec) Create(ctx context.Context, c *client.Client, user string) (k client.NewKey, err error) {
	spec := s.key
	spec.User = user
	if spec.Policies, err = s.policies(user); err != nil {
		return k, err
	}
	return c.CreateKey(ctx, spec)
}

func (s *Spec) policies(user string) ([]string, error) {
	chosen, deploys := s.rights != nil || s.streams != nil, slices.Contains(s.rights, "deploy")
	broad := deploys || slices.Contains(s.rights, "all")
	switch {
	case s.operator && s.files != "":
		return nil, cli.Usage("--operator cannot be combined with --policy; allow runnel:* in the policy instead")
	case chosen && (s.operator || s.files != ""):
		return nil, cli.Usage("--rights and --streams cannot be combined with --policy or --operator; choose one of them")
	case broad && s.streams != nil:
		return nil, cli.Usage("--streams limits only the rights produce and consume; for other limits, use --policy")
	case s.operator:
		return []string{remote.OperatorPolicy}, nil
	case s.files != "":
		return readPolicies(s.files)
	case deploys:
		return []string{allData, deployment}, nil
	case broad || !chosen:
		return []string{allData}, nil
	}
	text, err := s.streamPolicy(user)
	return []string{string(text)}, err
}

// streamPolicy returns the policy of producers and consumers.
func (s *Spec) streamPolicy(user string) ([]byte, error) {
	type statement struct {
		Effect           string
		Action, Resource []string
	}
	names := s.streams
	if names == nil {
		names = []string{"*"}
	}
	var streams, deliveries []string
	for _, name := range names {
		streams = append(streams, "arn:aws:kinesis:*:*:stream/"+name, "arn:aws:kinesis:*:*:stream/"+name+"/consumer/*")
		deliveries = append(deliveries, "arn:aws:firehose:*:*:deliverystream/"+name)
	}
	var statements []statement
	allow := func(actions string, resources ...string) {
		statements = append(statements, statement{"Allow", strings.Fields(actions), resources})
	}
	allow("kinesis:ListStreams cloudwatch:PutMetricData", "*") // the KPL and the KCL publish metrics
	allow("kinesis:DescribeStream kinesis:DescribeStreamSummary kinesis:ListShards", streams...)
	if s.rights == nil || slices.Contains(s.rights, "produce") {
		allow("kinesis:PutRecord kinesis:PutRecords", streams...)
		allow("firehose:PutRecord firehose:PutRecordBatch firehose:DescribeDeliveryStream", deliveries...)
	}
	if s.rights == nil || slices.Contains(s.rights, "consume") {
		allow("kinesis:GetShardIterator kinesis:GetRecords kinesis:SubscribeToShard kinesis:RegisterStreamConsumer kinesis:DescribeStreamConsumer "+
			"kinesis:ListStreamConsumers runnel:Heartbeat runnel:Checkpoint runnel:ListGroups runnel:DescribeGroup", streams...)
		if streamPattern.MatchString(user) && !strings.Contains(user, "*") { // the KCL names its tables after the application
			table := "arn:aws:dynamodb:*:*:table/" + user
			allow("dynamodb:*", table, table+"/index/*", table+"-WorkerMetricStats", table+"-CoordinatorState")
		}
	}
	return json.Marshal(struct {
		Version   string
		Statement []statement
	}{"2012-10-17", statements})
}

func readPolicies(files string) (policies []string, _ error) {
	for name := range strings.SplitSeq(files, ",") {
		text, err := cli.ReadJSON(strings.TrimSpace(name), cli.MaxTextFile)
		if err != nil {
			return nil, &cli.Failure{Code: cli.ExitUsage, Err: fmt.Errorf("policy: %w", err)}
		}
		policies = append(policies, string(text))
	}
	return policies, nil
}
