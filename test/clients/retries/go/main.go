// This program makes the calls that ../driver.py asks for, with the AWS SDK for Go v2.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/firehose"
	firehosetypes "github.com/aws/aws-sdk-go-v2/service/firehose/types"
	"github.com/aws/aws-sdk-go-v2/service/kinesis"
	kinesistypes "github.com/aws/aws-sdk-go-v2/service/kinesis/types"
)

type producer struct {
	kinesis  *kinesis.Client
	firehose *firehose.Client
	stream   *string
}

func main() {
	ctx := context.Background()
	cfg, err := config.LoadDefaultConfig(ctx, config.WithBaseEndpoint(os.Args[1]), config.WithRetryer(retryer))
	if err != nil {
		log.Fatal(err)
	}
	p := producer{kinesis.NewFromConfig(cfg), firehose.NewFromConfig(cfg), &os.Args[2]}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		go func() {
			results, err := p.put(ctx, words[1], words[2:])
			if err != nil {
				results = append([]string{"error"}, strings.Fields(err.Error())...)
			}
			fmt.Println(words[0], strings.Join(results, " "))
		}()
	}
}

// retryer returns the standard retryer with more attempts, a shorter backoff and no retry quota. This SDK sends all
// calls over one HTTP/2 connection, so each of the proxy's resets fails many of them.
func retryer() aws.Retryer {
	return retry.NewStandard(func(o *retry.StandardOptions) {
		o.MaxAttempts, o.MaxBackoff, o.RateLimiter = 20, 300*time.Millisecond, ratelimit.None
	})
}

func (p producer) put(ctx context.Context, operation string, names []string) (results []string, _ error) {
	switch operation {
	case "Kinesis.PutRecord":
		out, err := p.kinesis.PutRecord(ctx, &kinesis.PutRecordInput{StreamName: p.stream, PartitionKey: &names[0], Data: data(names[0])})
		if err != nil {
			return nil, err
		}
		return []string{result(nil, out.ShardId, out.SequenceNumber)}, nil
	case "Kinesis.PutRecords":
		in := &kinesis.PutRecordsInput{StreamName: p.stream}
		for _, name := range names {
			in.Records = append(in.Records, kinesistypes.PutRecordsRequestEntry{PartitionKey: &name, Data: data(name)})
		}
		out, err := p.kinesis.PutRecords(ctx, in)
		if err != nil {
			return nil, err
		}
		for _, r := range out.Records {
			results = append(results, result(r.ErrorCode, r.ShardId, r.SequenceNumber))
		}
		return results, nil
	case "Firehose.PutRecord":
		out, err := p.firehose.PutRecord(ctx, &firehose.PutRecordInput{DeliveryStreamName: p.stream, Record: &firehosetypes.Record{Data: data(names[0])}})
		if err != nil {
			return nil, err
		}
		return []string{result(nil, out.RecordId)}, nil
	case "Firehose.PutRecordBatch":
		in := &firehose.PutRecordBatchInput{DeliveryStreamName: p.stream}
		for _, name := range names {
			in.Records = append(in.Records, firehosetypes.Record{Data: data(name)})
		}
		out, err := p.firehose.PutRecordBatch(ctx, in)
		if err != nil {
			return nil, err
		}
		for _, r := range out.RequestResponses {
			results = append(results, result(r.ErrorCode, r.RecordId))
		}
		return results, nil
	}
	return nil, fmt.Errorf("unknown operation %s", operation)
}

func data(name string) []byte { return []byte(name + "\n") }

func result(errorCode *string, fields ...*string) string {
	if errorCode != nil {
		return "!" + *errorCode
	}
	return strings.Join(aws.ToStringSlice(fields), "/")
}
