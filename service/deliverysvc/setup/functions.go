package setup

import (
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/runnel-io/runnel/delivery/function"
	"github.com/runnel-io/runnel/delivery/processing"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/objectstore"
)

// openFunctions returns the functions that delivery streams may call. Those in --functions take
// precedence over those at --lambda-endpoint.
func openFunctions(ctx context.Context, cfg *config.Node, roots *x509.CertPool, log *slog.Logger) (processing.Functions, error) {
	var all function.First
	if cfg.Functions != "" {
		found, err := function.OpenAll(function.Config{Dir: cfg.Functions, Region: cfg.Region, Logger: log.With("part", "delivery")})
		if err != nil {
			return nil, invalid("--functions: %w", err)
		}
		all = append(all, found...)
	}
	if cfg.LambdaEndpoint != "" {
		e, err := lambdaEndpoint(ctx, cfg.LambdaEndpoint, objectstore.HTTPClient(roots))
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}

func lambdaEndpoint(ctx context.Context, text string, client *http.Client) (*function.Endpoint, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, invalid("--lambda-endpoint: invalid URL; use http://HOST:PORT or https://HOST")
	}
	e := &function.Endpoint{Client: client, Region: u.Query().Get("region")}
	u.RawQuery = ""
	e.URL = u.String()
	if e.Region == "" {
		return e, nil
	}
	found, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithRegion(e.Region))
	if err != nil {
		return nil, fmt.Errorf("load the AWS configuration: %w", err)
	}
	e.Credentials = found.Credentials
	return e, nil
}
