package main

import (
	"context"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/internal/delay"
	"github.com/runnel-io/runnel/bench/internal/harness"
	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/objectstore"
)

const (
	s3Bucket, s3Key, s3Secret = "tier", "benchmark", "benchmark-secret"
	s3Identities              = `{"identities": [{"name": "benchmark", "credentials": [{"accessKey": "` + s3Key + `", "secretKey": "` + s3Secret + `"}], "actions": ["Admin"]}]}`
)

// s3Server is a SeaweedFS process on the loopback interface, with one bucket.
type s3Server struct {
	harness.Servers
	query  url.Values // the parameters of its s3:// URLs
	client *s3.Client
}

// startS3 also puts the server's credentials into the environment, which nodes inherit.
func startS3(ctx context.Context, program, dir string) (*s3Server, error) {
	err := errors.Join(os.Setenv("AWS_ACCESS_KEY_ID", s3Key), os.Setenv("AWS_SECRET_ACCESS_KEY", s3Secret), os.Unsetenv("AWS_SESSION_TOKEN"))
	if err != nil {
		return nil, err
	}
	weed := harness.Command{Program: program, Dir: dir, Files: map[string]string{"identities.json": s3Identities}, Args: []string{
		"server", "-dir", ".", "-ip", "127.0.0.1", "-ip.bind", "127.0.0.1", "-master.telemetry=false",
		"-master.volumeSizeLimitMB", "1024", "-volume.max", "200", "-s3", "-s3.config", "identities.json", "-s3.port.iceberg", "0",
	}}
	var addr string // the S3 address after the loop
	for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc", "s3.port"} {
		if addr, err = freeport.Addr(); err != nil {
			return nil, err
		}
		_, port, _ := net.SplitHostPort(addr)
		weed.Args = append(weed.Args, "-"+flag, port)
	}
	s := &s3Server{query: url.Values{"region": {"us-east-1"}, "endpoint": {"http://" + addr}}}
	if s.client, err = objectstore.S3Client(ctx, "SeaweedFS", s.query); err != nil {
		return nil, err
	}
	s.Servers, err = harness.Start(ctx, s.createBucket, weed)
	return s, err
}

func (s *s3Server) createBucket(ctx context.Context) error {
	if _, err := s.client.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: new(s3Bucket)}); err == nil {
		return nil // An attempt that timed out has created it.
	}
	_, err := s.client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: new(s3Bucket)})
	return err
}

// reachThrough sends the requests of nodes and of download through a proxy that delays them.
func (s *s3Server) reachThrough(ctx context.Context, network *delay.Network) error {
	proxy, err := network.Proxy(strings.TrimPrefix(s.query.Get("endpoint"), "http://"))
	if err != nil {
		return err
	}
	s.query.Set("endpoint", "http://"+proxy)
	s.client, err = objectstore.S3Client(ctx, "SeaweedFS", s.query)
	return err
}

func (s *s3Server) location(prefix string) string {
	return "s3://" + s3Bucket + "/" + prefix + "?" + s.query.Encode()
}

// download reads each object below a prefix with one request, several at a time, and discards them.
func (s *s3Server) download(ctx context.Context, prefix string) (bytes int64, err error) {
	list, err := s.client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: new(s3Bucket), Prefix: new(prefix + "/")})
	if err != nil {
		return 0, err
	}
	var all errgroup.Group
	all.SetLimit(8)
	for _, o := range list.Contents {
		bytes += *o.Size
		all.Go(func() error {
			out, err := s.client.GetObject(ctx, &s3.GetObjectInput{Bucket: new(s3Bucket), Key: o.Key})
			if err != nil {
				return err
			}
			// On its own, io.Discard would read only 8 KiB at a time.
			_, err = io.CopyBuffer(struct{ io.Writer }{io.Discard}, out.Body, make([]byte, 256<<10))
			return errors.Join(err, out.Body.Close())
		})
	}
	return bytes, all.Wait()
}
