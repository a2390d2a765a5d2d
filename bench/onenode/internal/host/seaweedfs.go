package host

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/runnel-io/runnel/internal/testkit/freeport"
	"github.com/runnel-io/runnel/objectstore"
)

const (
	S3Bucket, s3Key, s3Secret = "tier", "benchmark", "benchmark-secret"
	s3Identities              = `{"identities": [{"name": "benchmark", "credentials": [{"accessKey": "` + s3Key + `", "secretKey": "` + s3Secret + `"}], "actions": ["Admin"]}]}`
)

// S3Server is a SeaweedFS process on the loopback interface, with one bucket.
type S3Server struct {
	cmd    *exec.Cmd
	query  url.Values // the parameters of its s3:// URLs
	Client *s3.Client
}

// StartS3 also puts the server's credentials into the environment, which nodes inherit.
func StartS3(ctx context.Context, program, dir string) (*S3Server, error) {
	identities := filepath.Join(dir, "identities.json")
	err := errors.Join(
		os.MkdirAll(dir, 0o750), os.WriteFile(identities, []byte(s3Identities), 0o600),
		os.Setenv("AWS_ACCESS_KEY_ID", s3Key), os.Setenv("AWS_SECRET_ACCESS_KEY", s3Secret), os.Unsetenv("AWS_SESSION_TOKEN"),
	)
	if err != nil {
		return nil, err
	}
	args := []string{
		"server", "-dir", dir, "-ip", "127.0.0.1", "-ip.bind", "127.0.0.1", "-master.telemetry=false",
		"-master.volumeSizeLimitMB", "1024", "-volume.max", "200", "-s3", "-s3.config", identities, "-s3.port.iceberg", "0",
	}
	var addr string // the S3 address after the loop
	for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc", "s3.port"} {
		if addr, err = freeport.Addr(); err != nil {
			return nil, err
		}
		_, port, _ := net.SplitHostPort(addr)
		args = append(args, "-"+flag, port)
	}
	s := &S3Server{cmd: exec.Command(program, args...), query: url.Values{"region": {"us-east-1"}, "endpoint": {"http://" + addr}}}
	if s.Client, err = objectstore.S3Client(ctx, "SeaweedFS", s.query); err != nil {
		return nil, err
	}
	log := &TailLog{}
	s.cmd.Stderr = log
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	for begun := time.Now(); ; {
		if _, err = s.Client.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: new(S3Bucket)}); err == nil {
			return s, nil
		}
		if Pause(ctx, 200*time.Millisecond) != nil || time.Since(begun) > 2*time.Minute {
			s.Stop()
			return nil, fmt.Errorf("create a bucket in SeaweedFS: %w\n%s", err, log)
		}
	}
}

func (s *S3Server) Location(prefix string) string {
	return "s3://" + S3Bucket + "/" + prefix + "?" + s.query.Encode()
}

func (s *S3Server) Stop() {
	_ = s.cmd.Process.Kill() // it may have exited
	_ = s.cmd.Wait()
}

// PID returns the process ID of the server.
func (s *S3Server) PID() int { return s.cmd.Process.Pid }
