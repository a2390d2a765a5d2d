package benchcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	awss3 "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"

	"github.com/runnel-io/runnel/bench/overgrpc"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/s3"
	"github.com/runnel-io/runnel/objectstore"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/stream"
)

const (
	// s3Timeout bounds the wait for a response of the S3 API.
	s3Timeout = 30 * time.Second

	defaultGRPCPort = "7070"
	defaultAWSPort  = "4567"
)

// nodeBuckets are the buckets that the nodes serve through their S3 API.
type nodeBuckets struct {
	*bench
	once   sync.Once
	client *awss3.Client
	err    error
}

func (n *nodeBuckets) connect(ctx context.Context) (*awss3.Client, error) {
	n.once.Do(func() { n.client, n.err = n.newS3Client(ctx) })
	return n.client, n.err
}

func (b *bench) newS3Client(ctx context.Context) (*awss3.Client, error) {
	c := b.nativeClient()
	regions, err := c.Regions(ctx, "", false)
	if err != nil {
		return nil, err
	}
	nodes := &failover{}
	if nodes.hosts, err = b.awsAddresses(ctx); err != nil {
		return nil, err
	}
	address := b.http
	if len(nodes.hosts) > 0 {
		address = nodes.hosts[0]
	}
	cfg, err := b.awsConfig(address)
	if err != nil {
		return nil, err
	}
	nodes.transport = &http.Transport{TLSClientConfig: cfg.TLS, MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Second, ResponseHeaderTimeout: s3Timeout, DisableCompression: true}
	return awss3.New(awss3.Options{
		BaseEndpoint: aws.String(cfg.Endpoint), UsePathStyle: true, Region: cmp.Or(b.remote.Region, regions.Home.Region), HTTPClient: nodes,
		Credentials: credentials.NewStaticCredentialsProvider(cmp.Or(cfg.AccessKeyID, "any"), cmp.Or(cfg.SecretAccessKey, "any"), cfg.SessionToken),

		DisableLogOutputChecksumValidationSkipped: true,
	}), nil
}

// nativeClient returns the gRPC client of a load that requires --protocol grpc.
func (b *bench) nativeClient() *client.Client { return b.run.Service.(*overgrpc.Service).Client() }

// awsAddresses returns the addresses of the AWS API of the nodes at --endpoint, or none if --http
// was given. The default of --http may belong to another node.
func (b *bench) awsAddresses(ctx context.Context) (addresses []string, _ error) {
	if b.given("http") {
		return nil, nil
	}
	topology, err := b.nativeClient().Topology(ctx)
	if err != nil && stream.CodeOf(err).Retryable() { // a standalone node rejects the call
		return nil, err
	}
	for _, node := range topology.Nodes {
		if node.HTTP != "" {
			addresses = append(addresses, node.HTTP)
		}
	}
	if len(addresses) > 0 {
		return addresses, nil
	}
	if host, port, _ := net.SplitHostPort(b.remote.Config.Endpoint); port == defaultGRPCPort {
		return []string{net.JoinHostPort(host, defaultAWSPort)}, nil
	}
	return nil, cli.Usage("the node at --endpoint does not advertise the address of its AWS API; specify it with --http")
}

// failover sends requests to one node, and to the next after a failure. The SDK's retry then
// succeeds, so a node that is killed during the load does not hide the bucket.
type failover struct {
	transport *http.Transport
	hosts     []string // empty if the request's own address is the only one
	current   atomic.Int64
}

func (f *failover) Do(req *http.Request) (*http.Response, error) {
	current := f.current.Load()
	if len(f.hosts) > 0 {
		req = req.Clone(req.Context())
		req.Host = cmp.Or(req.Host, req.URL.Host) // the signature covers it
		req.URL.Host = f.hosts[current%int64(len(f.hosts))]
	}
	resp, err := f.transport.RoundTrip(req)
	if err != nil || resp.StatusCode == http.StatusServiceUnavailable {
		f.current.CompareAndSwap(current, current+1)
	}
	return resp, err
}

func (n *nodeBuckets) Create(ctx context.Context, name string) error {
	c, err := n.connect(ctx)
	if err != nil {
		return err
	}
	request := &awss3.CreateBucketInput{Bucket: &name}
	if region := c.Options().Region; region != "us-east-1" { // S3 requires the constraint everywhere else
		request.CreateBucketConfiguration = &types.CreateBucketConfiguration{LocationConstraint: types.BucketLocationConstraint(region)}
	}
	if _, err := c.CreateBucket(ctx, request); err != nil {
		return withStoreHint(err)
	}
	// With the address of another cluster, the load would wait in vain for its objects.
	_, err = runnelv1.NewBucketServiceClient(n.nativeClient().ReadConn()).ListObjects(ctx, &runnelv1.ListObjectsRequest{Bucket: name, Region: n.remote.Region})
	if err != nil && stream.CodeOf(err) == stream.CodeNotFound {
		err = cli.Usage("%s and --endpoint belong to different clusters; correct --http", aws.ToString(c.Options().BaseEndpoint))
	}
	if err != nil {
		return errors.Join(err, n.Delete(ctx, name))
	}
	return nil
}

func (n *nodeBuckets) Delete(ctx context.Context, name string) error {
	c, err := n.connect(ctx)
	if err == nil {
		_, err = c.DeleteBucket(ctx, &awss3.DeleteBucketInput{Bucket: &name})
	}
	return err
}

func (n *nodeBuckets) Open(ctx context.Context, name string) (destination.Archive, error) {
	c, err := n.connect(ctx)
	if err != nil {
		return nil, err
	}
	_, err = c.ListObjectsV2(ctx, &awss3.ListObjectsV2Input{Bucket: &name, MaxKeys: aws.Int32(1)})
	switch {
	case isNoSuchBucket(err) && n.run.Delivery.Name == "":
		return nil, stream.Errorf(stream.CodeNotFound, "bucket %s does not exist; create it, or leave out --bucket", name)
	case err != nil && !isNoSuchBucket(err):
		return nil, fmt.Errorf("list bucket %s: %w", name, withStoreHint(err))
	}
	return implicitBucket{s3.New(c, name, "")}, nil
}

// implicitBucket lists a missing bucket as empty: a delivery stream creates its bucket with the first object.
type implicitBucket struct{ destination.Archive }

func (b implicitBucket) List(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for name, err := range b.Archive.List(ctx, prefix, after) {
			if isNoSuchBucket(err) || !yield(name, err) {
				return
			}
		}
	}
}

func isNoSuchBucket(err error) bool {
	api, ok := errors.AsType[smithy.APIError](err)
	return ok && api.ErrorCode() == "NoSuchBucket"
}

// withStoreHint shortens an error of the S3 API, and adds the remedy if the nodes do not serve it.
func withStoreHint(err error) error {
	api, ok := errors.AsType[smithy.APIError](err)
	switch {
	case !ok:
		return err
	case api.ErrorCode() == "NotImplemented":
		return fmt.Errorf("%s\nTo read the objects from an object store, give its URL with --object-store, and name a --bucket", api.ErrorMessage())
	}
	return fmt.Errorf("%s: %s", api.ErrorCode(), api.ErrorMessage())
}

// storeBuckets are the buckets of an object store or a directory, which must exist.
type storeBuckets struct{ location string }

func (storeBuckets) Create(context.Context, string) error { return errors.ErrUnsupported }

func (storeBuckets) Delete(context.Context, string) error { return errors.ErrUnsupported }

func (s storeBuckets) Open(ctx context.Context, name string) (destination.Archive, error) {
	all, err := objectstore.Open(ctx, objectstore.Config{Location: s.location, Setting: "--object-store"})
	if err != nil {
		return nil, err
	}
	store, err := all.Bucket(name, "")
	if err != nil {
		return nil, err
	}
	archive, ok := store.(destination.Archive)
	if !ok {
		return nil, fmt.Errorf("--object-store: bucket %s cannot be listed", name)
	}
	return archive, nil
}
