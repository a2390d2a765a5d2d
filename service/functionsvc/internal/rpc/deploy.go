package rpc

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/internal/host/supervise"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service/functionsvc/internal/control"
	"github.com/runnel-io/runnel/service/functionsvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// uploadTimeout bounds how long a stalled client can occupy one of the node's few upload slots.
const uploadTimeout = 5 * time.Minute

// DeployFunction implements runnelv1.FunctionServiceServer.
func (s *Server) DeployFunction(call runnelv1.FunctionService_DeployFunctionServer) error {
	first, err := call.Recv()
	if errors.Is(err, io.EOF) {
		err = wire.Status(invalid("the first message must name a function"))
	}
	if err != nil {
		return err
	}
	zip := s.receiveZip(call.Context(), first.Zip, call.Recv)
	defer zip.Close()
	resp, err := s.deploy(call.Context(), first, bufio.NewReader(zip))
	if err != nil {
		return wire.Status(err)
	}
	return call.SendAndClose(resp)
}

// receiveZip joins the parts of an upload as they are read. The pipe makes a read interruptible, which
// receiving from gRPC is not. The goroutines end when the result is closed and the call has ended.
func (s *Server) receiveZip(ctx context.Context, part []byte, receive func() (*runnelv1.DeployFunctionRequest, error)) io.ReadCloser {
	r, w := io.Pipe()
	supervise.Go(ctx, func() {
		for {
			if _, err := w.Write(part); err != nil {
				return
			}
			next, err := receive()
			if err == nil && (next.Region != "" || next.Function != "" || next.Settings != nil) {
				err = invalid("only the first message may have a region, a function or settings")
			}
			if err != nil {
				w.CloseWithError(err) // io.EOF completes the file
				return
			}
			part = next.Zip
		}
	})
	supervise.Go(ctx, func() {
		select {
		case <-ctx.Done():
			w.CloseWithError(context.Cause(ctx))
		case <-s.Stopping:
			w.CloseWithError(stream.Errorf(stream.CodeUnavailable, "the node is shutting down; deploy again"))
		case <-time.After(uploadTimeout):
			w.CloseWithError(stream.Errorf(stream.CodeLimitExceeded, "the upload took longer than %v", uploadTimeout))
		}
	})
	return r
}

func (s *Server) deploy(ctx context.Context, req *runnelv1.DeployFunctionRequest, zip *bufio.Reader) (*runnelv1.DeployFunctionResponse, error) {
	ref, err := s.ref(ctx, req)
	if err = cmp.Or(err, ref.CheckUnqualified(), s.Control.Enabled()); err != nil {
		return nil, err
	}
	change, updateActions := changeOf(req.Settings), []string{}
	caller, _ := s.caller(ctx, req) // ref has checked it
	change.Caller = &caller
	if _, err := zip.Peek(1); err == nil {
		change.Zip, updateActions = zip, append(updateActions, "lambda:UpdateFunctionCode")
	} else if !errors.Is(err, io.EOF) {
		return nil, err
	}
	if change.Zip == nil || proto.Size(req.Settings) > 0 {
		updateActions = append(updateActions, "lambda:UpdateFunctionConfiguration")
	}

	// If another caller creates or deletes the function after this read, save fails.
	_, err = s.Store.Get(ctx, ref)
	create := err != nil && stream.CodeOf(err) == stream.CodeNotFound && change.Zip != nil
	save, actions := s.Control.Update, updateActions
	if create {
		save, actions, err = s.Control.Create, []string{"lambda:CreateFunction"}, nil
	}
	may := func(action, resource string) error { return grpcapi.Authorize(ctx, action, resource) }
	for _, action := range actions {
		err = cmp.Or(may(action, ref.ARN()), err)
	}
	var f *store.Function
	if err == nil {
		f, err = save(ctx, may, ref, change)
	}
	if err != nil {
		return nil, err
	}
	return &runnelv1.DeployFunctionResponse{Function: s.describe(f), Created: create}, nil
}

func changeOf(s *runnelv1.FunctionSettings) control.Change {
	if s == nil {
		return control.Change{}
	}
	c := control.Change{Runtime: s.Runtime, Handler: s.Handler, Description: s.Description, TimeoutSeconds: widen(s.TimeoutSeconds), MemoryMiB: widen(s.MemoryMib)}
	if s.Environment != nil {
		c.Environment = map[string]string{} // nil would keep the old variables
		maps.Copy(c.Environment, s.Environment.Variables)
	}
	return c
}

func widen(n *int32) *int {
	if n == nil {
		return nil
	}
	return new(int(*n))
}
