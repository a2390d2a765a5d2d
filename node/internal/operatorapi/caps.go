package operatorapi

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/internal/core/caps"
	"github.com/runnel-io/runnel/internal/core/logstore"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/service"
	"github.com/runnel-io/runnel/stream"
)

const (
	describeStream = "kinesis:DescribeStream"
	maxNames       = 1000
)

type capsServer struct {
	runnelv1.UnimplementedCapServiceServer
	broker *broker.Broker
	meta   *metadata.Machine
	home   stream.Realm
}

// RegisterCaps serves CapService and the metrics of sizes and early expiry. home is the realm of plain names.
func RegisterCaps(r *service.Registry, b *broker.Broker, home stream.Realm) {
	r.Metrics().MustRegister(expiredBytesMetric(b), sizeMetrics(b))
	byStream := func(_ context.Context, req *runnelv1.GetStreamSizeRequest) (string, error) {
		return home.ARN(req.GetStream()), stream.CheckFullName(req.GetStream())
	}
	wholeAccount := func(context.Context, *runnelv1.ListStreamSizesRequest) (string, error) { return "*", nil }
	runnelv1.RegisterCapServiceServer(r.GRPC(grpcapi.Rules{
		runnelv1.CapService_GetStreamSize_FullMethodName:   grpcapi.Allow(byStream, describeStream).Unaudited(), // the console polls these two
		runnelv1.CapService_ListStreamSizes_FullMethodName: grpcapi.Allow(wholeAccount, "kinesis:ListStreams").Unaudited(),
		runnelv1.CapService_ListCaps_FullMethodName:        grpcapi.ForOperators("runnel:ListCaps"),
		runnelv1.CapService_SetCap_FullMethodName:          grpcapi.ForOperators("runnel:SetCap"),
	}), &capsServer{broker: b, meta: b.Cluster().Metadata(), home: home})
}

func (s *capsServer) GetStreamSize(ctx context.Context, req *runnelv1.GetStreamSizeRequest) (*runnelv1.GetStreamSizeResponse, error) {
	name := req.GetStream()
	err := stream.CheckFullName(name)
	if err == nil && !s.exists(name) { // this node may lag
		if err = s.broker.Cluster().ReadBarrier(ctx); err == nil && !s.exists(name) {
			err = stream.Errorf(stream.CodeNotFound, "stream %s not found", name)
		}
	}
	if err != nil {
		return nil, wire.Status(err)
	}
	account := s.broker.Caps().Current().Accounts[s.accountOf(name)]
	account.Regions = nil
	return &runnelv1.GetStreamSizeResponse{Size: s.streamSizes(ctx, name)[0], AccountCap: capMessage(account)}, nil
}

func (s *capsServer) ListStreamSizes(ctx context.Context, req *runnelv1.ListStreamSizesRequest) (*runnelv1.ListStreamSizesResponse, error) {
	if n := len(req.GetStreams()); n > maxNames {
		return nil, wire.Status(stream.Errorf(stream.CodeValidation, "a request can name at most %d streams, not %d", maxNames, n))
	}
	names := slices.DeleteFunc(sortedSet(req.GetStreams()), func(name string) bool {
		return !s.exists(name) || grpcapi.Authorize(ctx, describeStream, s.home.ARN(name)) != nil
	})
	return &runnelv1.ListStreamSizesResponse{Sizes: s.streamSizes(ctx, names...)}, nil
}

func (s *capsServer) ListCaps(ctx context.Context, _ *runnelv1.ListCapsRequest) (*runnelv1.ListCapsResponse, error) {
	if err := s.broker.Cluster().ReadBarrier(ctx); err != nil {
		return nil, wire.Status(err)
	}
	set := s.broker.Caps().Current()
	accounts := slices.Collect(maps.Keys(set.Accounts))
	streams := slices.Collect(maps.Keys(set.Streams))
	for st := range s.meta.All {
		accounts = append(accounts, s.accountOf(st.Name))
		if logstore.IsVideo(st.Name) { // no other call shows their sizes
			streams = append(streams, s.shown(st.Name))
		}
	}
	return &runnelv1.ListCapsResponse{
		Accounts: s.accountSizes(ctx, sortedSet(accounts)...),
		Streams:  s.streamSizes(ctx, sortedSet(streams)...),
	}, nil
}

func (s *capsServer) SetCap(ctx context.Context, req *runnelv1.SetCapRequest) (*runnelv1.SetCapResponse, error) {
	name, resource, set, measure := req.GetAccount(), "account/"+req.GetAccount(), s.broker.Caps().SetAccount, s.accountSizes
	switch {
	case req.GetSubject() == nil:
		return nil, wire.Status(stream.Errorf(stream.CodeValidation, "specify a stream or an account"))
	case req.GetStream() != "" && req.GetRegions() != nil:
		return nil, wire.Status(stream.Errorf(stream.CodeValidation, "regions can be capped for an account, not for a stream"))
	case req.GetStream() != "":
		name, resource, set, measure = s.home.Full(s.home.Split(req.GetStream())), s.home.ARN(req.GetStream()), s.broker.Caps().SetStream, s.streamSizes
		name, _ = logstore.ParseShown(s.home, name) // SetStream reports the error
	}
	grpcapi.AuditAs(ctx, fmt.Sprintf("%.300s", resource))
	c, err := set(ctx, name, func(c *caps.Cap) {
		if req.MaxBytes != nil {
			c.Bytes, c.Expire = req.GetMaxBytes(), c.Expire && req.GetMaxBytes() != 0
		}
		if req.Expire != nil {
			c.Expire = req.GetExpire()
		}
		if req.Regions != nil {
			c.Regions = sortedSet(req.Regions.GetNames())
		}
	})
	if err != nil {
		return nil, wire.Status(err)
	}
	// A cap can delete records, so the audit log must show what was chosen.
	grpcapi.AuditAs(ctx, fmt.Sprintf("%s bytes=%d expire=%t regions=%s", resource, c.Bytes, c.Expire, strings.Join(c.Regions, ",")))
	size := measure(ctx, name)[0]
	size.Cap = capMessage(c)
	return &runnelv1.SetCapResponse{Size: size}, nil
}

func (s *capsServer) exists(name string) bool {
	_, ok := s.meta.Stream(name)
	return ok && !stream.Hidden(name)
}

func (s *capsServer) accountOf(name string) string {
	of, _ := s.home.Split(name)
	return of.Account
}

func (s *capsServer) streamSizes(ctx context.Context, names ...string) []*runnelv1.StoredSize {
	return s.sizes(ctx, names, s.broker.Caps().Current().Streams, s.shown)
}

func (s *capsServer) shown(name string) string { return logstore.Shown(s.home, name) }

func (s *capsServer) accountSizes(ctx context.Context, ids ...string) []*runnelv1.StoredSize {
	return s.sizes(ctx, ids, s.broker.Caps().Current().Accounts, s.accountOf)
}

// sizes returns, for each of the distinct names, the sum of the streams that owner maps to it.
func (s *capsServer) sizes(ctx context.Context, names []string, capOf map[string]caps.Cap, owner func(stream string) string) []*runnelv1.StoredSize {
	sums, byName := make([]*runnelv1.StoredSize, len(names)), map[string]*runnelv1.StoredSize{}
	for i, name := range names {
		sums[i] = &runnelv1.StoredSize{Name: name, Cap: capMessage(capOf[name])}
		byName[name] = sums[i]
	}
	var streams []*metadata.Stream
	for st := range s.meta.All {
		if byName[owner(st.Name)] != nil && !logstore.Is(st.Name) {
			streams = append(streams, st)
		}
	}
	measured := s.broker.Caps().Sizes(ctx, streams)
	for _, st := range streams {
		sum, size := byName[owner(st.Name)], measured[st.ID]
		sum.Bytes += size.Bytes
		sum.UncompressedBytes += size.Bytes + size.SavedBytes
		sum.TieredBytes += size.TieredBytes
		sum.Partial = sum.Partial || size.Partial
	}
	return sums
}

func capMessage(c caps.Cap) *runnelv1.Cap {
	if c.IsZero() {
		return nil
	}
	return &runnelv1.Cap{MaxBytes: c.Bytes, Expire: c.Expire, Regions: c.Regions}
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
