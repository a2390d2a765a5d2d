package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"path"
	"path/filepath"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/directory"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/node"
)

// bucketsOf is where the buckets of delivery streams are: directories below one, or those of a
// cloud.
func bucketsOf(ctx context.Context, cfg *config.Node, roots *x509.CertPool) (node.Buckets, error) {
	place := cfg.DeliveryTo
	scheme, rest, isURL := strings.Cut(place, "://")
	switch {
	case place == "":
		return directories(filepath.Join(cfg.DataDir, "delivery"))
	case !isURL:
		return directories(place)
	case scheme == "file":
		return directories(rest)
	}
	u, open, err := cloudOf(ctx, place, roots)
	if err != nil {
		return nil, err
	}
	return func(bucket, kmsKey string) (destination.Store, error) {
		if u.Host == "" {
			return open(bucket, kmsKey)
		}
		all, err := open(u.Host, kmsKey)
		if err != nil {
			return nil, err
		}
		return destination.Under(all, strings.TrimPrefix(path.Join(u.Path, bucket), "/")), nil
	}, nil
}

func directories(path string) (node.Buckets, error) {
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, err
	}
	all, err := directory.Open(abs)
	if err != nil {
		return nil, fmt.Errorf("open the delivery directory: %w", err)
	}
	return func(bucket, kmsKey string) (destination.Store, error) {
		if kmsKey != "" {
			return nil, errors.New("a KMS key cannot be used when buckets are local directories")
		}
		return destination.Under(all, bucket), nil
	}, nil
}

// s3Client is a client by the parameters region and endpoint of a place, and for the rest by
// what the AWS CLI would find.
func s3Client(ctx context.Context, place string, q url.Values, options ...func(*awsconfig.LoadOptions) error) (*awss3.Client, error) {
	if err := only(place, q, "region", "endpoint"); err != nil {
		return nil, err
	}
	if region := q.Get("region"); region != "" {
		options = append(options, awsconfig.WithRegion(region))
	}
	cfg, err := awsconfig.LoadDefaultConfig(ctx, options...)
	if err != nil {
		return nil, fmt.Errorf("load the AWS configuration: %w", err)
	}
	return awss3.NewFromConfig(cfg, func(o *awss3.Options) {
		o.DisableLogOutputChecksumValidationSkipped = true // a line on the terminal for each object that has none
		if endpoint := q.Get("endpoint"); endpoint != "" {
			o.BaseEndpoint, o.UsePathStyle = aws.String(endpoint), true
			o.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired // not every other store knows them
		}
	}), nil
}

// credentialsOfAWS are those that the AWS CLI would find, looked for when they are needed.
func credentialsOfAWS() aws.CredentialsProvider {
	return aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		cfg, err := awsconfig.LoadDefaultConfig(ctx)
		if err != nil {
			return aws.Credentials{}, err
		}
		return cfg.Credentials.Retrieve(ctx)
	}))
}
