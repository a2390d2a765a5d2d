package workload_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/bench/figures"
	"github.com/runnel-io/runnel/internal/testkit/processes"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

const batch = stream.MaxPutRecords

// BenchmarkGenerator compares the rate at which "runnel bench produce --events" puts into a server
// that discards records with the best rate of a real node. The goal is a ratio of 3, so that the
// tester does not measure itself.
//
// The node also gets prepared random records of the events' size, which leave it more processor time.
// generator/node uses its best rate of all, and generator/node-events its best rate with the events.
func BenchmarkGenerator(b *testing.B) {
	runnel := processes.Runnel(b)
	stub := runnel.With("RUNNEL_ENDPOINT=" + startStub(b))
	nodeRate := func(flags string) float64 {
		dev := processes.StartDev(b, runnel, "--quotas", "off") // a new one has no compactions pending
		defer dev.Kill()
		return rate(b, dev.CLI(), flags)
	}
	var generator, events, random float64
	for b.Loop() {
		for _, callers := range []string{" --callers 4", " --callers 16", " --callers 64"} {
			generator = max(generator, rate(b, stub, "--events --stream discarded"+callers))
			events = max(events, nodeRate("--events"+callers))
			random = max(random, nodeRate("--size 527"+callers), nodeRate("--size 527 --shards 1"+callers))
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(generator, "generator-records/s")
	b.ReportMetric(max(events, random), "node-records/s")
	b.ReportMetric(generator/max(events, random), "generator/node")
	b.ReportMetric(generator/events, "generator/node-events")
}

// rate returns the records per second that a load at full speed stores.
func rate(b *testing.B, runnel processes.Program, flags string) float64 {
	b.Helper()
	out := runnel.MustRun(b, strings.Fields(fmt.Sprintf("bench produce --rate max --batch %d --duration 5s --output json %s", batch, flags))...)
	report, err := figures.Read(strings.NewReader(out))
	if err != nil {
		b.Fatal(err)
	}
	perSecond := float64(report.Put.Records) / report.Seconds
	b.Logf("%s: %.0f records/s, errors %v", flags, perSecond, report.Put.Errors)
	return perSecond
}

// stub is a server that reads each put from the socket, and acknowledges it without decoding it.
type stub struct {
	runnelv1.UnimplementedRecordServiceServer
	runnelv1.UnimplementedStreamServiceServer
}

func startStub(b *testing.B) (addr string) {
	b.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	var answer wire.PutAnswer
	for i := range stream.Position(batch) {
		now := time.Now().Unix()
		answer.Results = append(answer.Results, wire.PutResult{Sequence: stream.Sequence{CreatedSec: now, ArrivedSec: now, Position: 1_000_000 + i}})
	}
	results, err := wire.Codec().Marshal(&answer)
	if err != nil {
		b.Fatal(err)
	}
	codec := discarding{wire.Codec(), results.Materialize()}
	server := grpc.NewServer(append(grpcapi.Options(), grpc.ForceServerCodecV2(codec), experimental.BufferPool(&unclearedPool{}))...)
	runnelv1.RegisterRecordServiceServer(server, stub{})
	runnelv1.RegisterStreamServiceServer(server, stub{})
	go func() { _ = server.Serve(l) }()
	b.Cleanup(server.Stop)
	return l.Addr().String()
}

func (stub) ListShards(context.Context, *runnelv1.ListShardsRequest) (*runnelv1.ListShardsResponse, error) {
	return &runnelv1.ListShardsResponse{Shards: []*runnelv1.Shard{{Id: stream.ShardName(0)}}}, nil
}

func (stub) DescribeStream(context.Context, *runnelv1.DescribeStreamRequest) (*runnelv1.DescribeStreamResponse, error) {
	return &runnelv1.DescribeStreamResponse{Stream: &runnelv1.Stream{MaxRecordBytes: stream.DefaultMaxRecordBytes}}, nil
}

func (stub) PutStream(puts grpc.BidiStreamingServer[runnelv1.PutStreamRequest, runnelv1.PutStreamResponse]) error {
	for {
		var id putID
		if err := puts.RecvMsg(&id); err != nil {
			return err
		}
		if err := puts.SendMsg(id); err != nil {
			return err
		}
	}
}

// unclearedPool reuses buffers without clearing them, which is a third of the stub's work with
// gRPC's own pool. The stub shares the processors with the generator.
type unclearedPool struct{ pool sync.Pool }

func (p *unclearedPool) Get(length int) *[]byte {
	if b, ok := p.pool.Get().(*[]byte); ok && cap(*b) >= length {
		*b = (*b)[:length]
		return b
	}
	return new(make([]byte, length))
}

func (p *unclearedPool) Put(b *[]byte) { p.pool.Put(b) }

// putID is the encoded ID of a put, which is the first field of the request and of the response.
type putID []byte

// discarding is a codec that keeps only the ID of a put, and responds with the results of a full batch.
type discarding struct {
	encoding.CodecV2
	results []byte
}

func (c discarding) Unmarshal(data mem.BufferSlice, v any) error {
	id, ok := v.(*putID)
	if !ok {
		return c.CodecV2.Unmarshal(data, v)
	}
	start := make([]byte, 1+binary.MaxVarintLen64)
	data.CopyTo(start)
	_, _, n := protowire.ConsumeField(start)
	*id = start[:max(n, 0)]
	return protowire.ParseError(n)
}

func (c discarding) Marshal(v any) (mem.BufferSlice, error) {
	if id, ok := v.(putID); ok {
		return mem.BufferSlice{mem.SliceBuffer(id), mem.SliceBuffer(c.results)}, nil
	}
	return c.CodecV2.Marshal(v)
}
