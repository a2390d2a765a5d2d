package main

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"

	"github.com/runnel-io/runnel/delivery/destination/azure"
	"github.com/runnel-io/runnel/delivery/destination/gcs"
	"github.com/runnel-io/runnel/delivery/destination/iceberg"
	"github.com/runnel-io/runnel/delivery/destination/s3"
)

// openBucket opens a bucket of a cloud, whose objects are encrypted with a key if that is not "".
type openBucket func(bucket, kmsKey string) (iceberg.Store, error)

// cloudOf is the cloud that a place is in. Credentials are the operator's, found where the
// cloud's own programs find them.
func cloudOf(ctx context.Context, place string, roots *x509.CertPool) (*url.URL, openBucket, error) {
	u, err := url.Parse(place)
	if err != nil || u.User != nil || u.Fragment != "" || u.Host == "" && strings.Trim(u.Path, "/") != "" {
		return nil, nil, usage("--delivery-to: invalid URL; use s3://, gs:// or azblob://, optionally followed by BUCKET/PREFIX and ?parameters, without credentials")
	}
	place = "--delivery-to " + u.Scheme + "://" // the rest may have a secret, and is in no message
	var open openBucket
	switch u.Scheme {
	case "s3":
		open, err = bucketsOfS3(ctx, place, u.Query(), roots)
	case "gs":
		open, err = bucketsOfGoogle(ctx, place, u.Query(), operatorClient(roots))
	case "azblob":
		open, err = containersOfAzure(place, u.Query(), operatorClient(roots))
	default:
		err = usage("%s: unsupported scheme; use a directory, s3://?region=NAME&endpoint=URL, gs:// or azblob://?account=NAME", place)
	}
	return u, open, err
}

// only tells whether a place has no other parameters than these. It is called as messages are to
// name it.
func only(place string, q url.Values, known ...string) error {
	for name := range q {
		if !slices.Contains(known, name) {
			return usage("%s: unknown parameter %q; valid parameters: %s", place, name, strings.Join(known, ", "))
		}
	}
	return nil
}

func bucketsOfS3(ctx context.Context, place string, q url.Values, roots *x509.CertPool) (openBucket, error) {
	// The SDK's own client type is required for AWS_CA_BUNDLE to keep working.
	transport := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		if roots != nil {
			t.TLSClientConfig.RootCAs = roots.Clone() // the SDK adds that bundle to the pool
		}
	})
	client, err := s3Client(ctx, place, q, awsconfig.WithHTTPClient(transport))
	return func(bucket, kmsKey string) (iceberg.Store, error) { return s3.New(client, bucket, kmsKey), nil }, err
}

var errNoKey = errors.New("a KMS key cannot be used with this object store; objects are encrypted with their bucket's key")

func bucketsOfGoogle(ctx context.Context, place string, q url.Values, client *http.Client) (openBucket, error) {
	if err := only(place, q, "endpoint"); err != nil {
		return nil, err
	}
	endpoint := cmp.Or(q.Get("endpoint"), gcs.Google)
	if !strings.HasPrefix(endpoint, "http://") { // where a token would be no secret any more: that is for emulators
		if err := signInToGoogle(ctx, client); err != nil {
			return nil, err
		}
	}
	return func(bucket, kmsKey string) (iceberg.Store, error) {
		if kmsKey != "" {
			return nil, errNoKey
		}
		return gcs.New(client, endpoint, bucket), nil
	}, nil
}

// signInToGoogle makes a client send the credentials that Google's own programs find.
func signInToGoogle(ctx context.Context, client *http.Client) error {
	ctx = context.WithValue(context.WithoutCancel(ctx), oauth2.HTTPClient, &http.Client{Transport: client.Transport, Timeout: 30 * time.Second}) // it asks for tokens
	found, err := google.FindDefaultCredentials(ctx, gcs.Scope)
	if err != nil {
		return fmt.Errorf("load Google Cloud credentials: %w", err)
	}
	client.Transport = &oauth2.Transport{Source: found.TokenSource, Base: client.Transport}
	return nil
}

// accountIn is the storage account of Azure that a place is in.
func accountIn(q url.Values) string {
	return cmp.Or(q.Get("account"), os.Getenv("AZURE_STORAGE_ACCOUNT"))
}

func containersOfAzure(place string, q url.Values, transport *http.Client) (openBucket, error) {
	if err := only(place, q, "account", "endpoint"); err != nil {
		return nil, err
	}
	account := accountIn(q)
	if account == "" {
		return nil, usage("%s: no storage account; use azblob://?account=NAME, or set AZURE_STORAGE_ACCOUNT", place)
	}
	endpoint := strings.TrimSuffix(cmp.Or(q.Get("endpoint"), "https://"+account+".blob.core.windows.net"), "/")
	client, err := azureClient(account, transport)
	if err != nil {
		return nil, fmt.Errorf("load Azure credentials: %w", err)
	}
	return func(name, kmsKey string) (iceberg.Store, error) {
		if kmsKey != "" {
			return nil, errNoKey
		}
		c, err := client(endpoint + "/" + url.PathEscape(name))
		return azure.New(c), err
	}, nil
}

// azureClient makes clients of containers: with the key of the account if there is one, and else
// as who the node is.
func azureClient(account string, transport *http.Client) (func(url string) (*container.Client, error), error) {
	options := &container.ClientOptions{ClientOptions: azcore.ClientOptions{Transport: transport}}
	if key := os.Getenv("AZURE_STORAGE_KEY"); key != "" {
		signer, err := container.NewSharedKeyCredential(account, key)
		return func(url string) (*container.Client, error) {
			return container.NewClientWithSharedKeyCredential(url, signer, options)
		}, err
	}
	who, err := azidentity.NewDefaultAzureCredential(nil)
	return func(url string) (*container.Client, error) { return container.NewClient(url, who, options) }, err
}

// locationIn takes the URL of a file apart, as catalogs of tables write it: in S3, in Google Cloud
// Storage, or in Azure, where the container stands before the storage account. It must be in the cloud
// that is given, and the account that of the nodes: another may have a container of the same name.
func locationIn(cloud *url.URL, location string) (bucket, name string, ok bool) {
	scheme, rest, _ := strings.Cut(location, "://")
	bucket, name, ok = strings.Cut(rest, "/")
	switch scheme {
	case "s3", "s3a":
		return bucket, name, ok && cloud.Scheme == "s3"
	case "gs":
		return bucket, name, ok && cloud.Scheme == "gs"
	case "abfss", "abfs", "wasbs", "wasb":
		bucket, host, _ := strings.Cut(bucket, "@")
		account, _, _ := strings.Cut(host, ".")
		return bucket, name, ok && cloud.Scheme == "azblob" && account == accountIn(cloud.Query())
	}
	return "", "", false
}
