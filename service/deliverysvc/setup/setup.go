// Package setup turns a node's settings into a deliverysvc.Config: it opens the buckets, the secrets,
// the Iceberg catalog and the functions. It is a package of its own so that a program that embeds
// a node does not link the clouds' credential libraries.
package setup

import (
	"cmp"
	"context"
	"crypto/x509"
	"log/slog"
	"path/filepath"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/runnel-io/runnel/delivery/secrets"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/lib/textfile"
	"github.com/runnel-io/runnel/objectstore"
	"github.com/runnel-io/runnel/service/deliverysvc"
	"github.com/runnel-io/runnel/stream"
)

// Open returns the configuration of delivery. A setting that cannot be used gives an error with
// stream.CodeInvalidArgument.
func Open(ctx context.Context, cfg *config.Node, log *slog.Logger) (c deliverysvc.Config, err error) {
	c = deliverysvc.Config{Memory: int64(cfg.DeliveryMemory) << 20, Local: cfg.DeliveryLocal, OwnBuckets: cfg.DeliveryTo == "", AWS: awsCredentials()}
	if c.Roots, err = loadRoots(cfg.DeliveryCA); err != nil {
		return c, err
	}
	buckets, err := objectstore.Open(ctx, objectstore.Config{
		Location: cmp.Or(cfg.DeliveryTo, filepath.Join(cfg.DataDir, "delivery")), Setting: "--delivery-to", Roots: c.Roots,
	})
	if err != nil {
		return c, err
	}
	c.Buckets, c.Place = buckets.Bucket, deliverysvc.Place{Dir: buckets.Dir(), Remote: buckets.Remote()}
	if flag := exposedSetting(cfg, c.Place.Dir); flag != "" {
		log.Warn("the S3 API is off because the delivery directory contains the node's own files; give --delivery-to a directory of its own", "contains", flag)
		c.Place, c.UnservedDir = deliverysvc.Place{Exposes: flag}, buckets.Dir()
	}
	if cfg.DeliverySecrets != "" {
		if c.Secrets, err = secrets.Open(cfg.DeliverySecrets); err != nil {
			return c, invalid("--delivery-secrets: %w", err)
		}
	}
	if c.Iceberg, err = openCatalog(cfg, buckets, c.Roots); err != nil {
		return c, err
	}
	c.Functions, err = openFunctions(ctx, cfg, c.Roots, log)
	return c, err
}

// loadRoots returns the system's certificate authorities and those in file, or nil if file is "".
func loadRoots(file string) (*x509.CertPool, error) {
	if file == "" {
		return nil, nil
	}
	pem, err := textfile.ReadPEM(file)
	if err != nil {
		return nil, invalid("--delivery-ca: %w", err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		return nil, err
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, invalid("--delivery-ca: %s contains no PEM certificate", file)
	}
	return roots, nil
}

// awsCredentials returns the credentials that the AWS CLI would find. They are looked up on first use.
func awsCredentials() aws.CredentialsProvider {
	return aws.NewCredentialsCache(aws.CredentialsProviderFunc(func(ctx context.Context) (aws.Credentials, error) {
		cfg, err := awsconfig.LoadDefaultConfig(ctx)
		if err != nil {
			return aws.Credentials{}, err
		}
		return cfg.Credentials.Retrieve(ctx)
	}))
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
