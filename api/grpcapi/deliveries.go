package grpcapi

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/runnel-io/runnel/broker"
	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/delivery"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/delivery/setaside"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// Deliveries is what DeliveryService needs.
type Deliveries interface {
	CreateDelivery(ctx context.Context, spec broker.DeliverySpec) error
	UpdateDelivery(ctx context.Context, name string, version int, definition []byte) error
	DeleteDelivery(ctx context.Context, name string) error
	DescribeDelivery(ctx context.Context, name string) (broker.Delivery, error)
	ListDeliveries(ctx context.Context, realm stream.Realm, after string) ([]broker.Delivery, error)
	PutDelivery(ctx context.Context, name string, records []broker.PutRecord) ([]broker.PutResult, error)
	TagDelivery(ctx context.Context, name string, set []broker.Tag, remove []string) error
	StartEncryption(ctx context.Context, name, keyID string) error
	StopEncryption(ctx context.Context, name, keyID string) error
	Latest(ctx context.Context, name string) (broker.StreamInfo, error)
	StreamARN(name string) string
	ConsumerGroup(ctx context.Context, name, group string) (broker.ConsumerGroupState, error)
}

// DeliveriesConfig is what DeliveryService needs beside them.
type DeliveriesConfig struct {
	Home stream.Realm // of plain names
	// Fits tells whether the nodes can deliver to where the definition of a full name says.
	Fits func(name string, d *definition.Definition) error
	// MayUse, if set, returns an error unless the caller may use the functions that a definition names.
	MayUse func(name string, d *definition.Definition, authorize func(action, resource string) error) error
	// Configure changes a definition to what a JSON document says, in the words of Firehose:
	// those of a new delivery stream, or of an update.
	Configure func(d *definition.Definition, document []byte, update bool) error
	// Describe tells of its destination in such words.
	Describe func(*definition.Definition) string
	// Observe hears of what was put into a delivery stream; it may be nil.
	Observe func(name string, records []broker.PutRecord, results []broker.PutResult)
	// ReuseRecords lets the server reuse the memory of records that were stored. Neither Observe nor the
	// broker may keep them then.
	ReuseRecords bool
	// Status is that of a delivery stream on this node; false if it has no part in it.
	Status func(name string) (delivery.Status, bool)
	// Again delivers an object of records that were set aside; see delivery.Engine.DeliverAgain.
	Again func(ctx context.Context, name string, version int, which setaside.Which, look bool) (delivery.Again, error)
	// Pauses pauses and resumes delivery streams. If it is nil, those calls are unimplemented.
	Pauses Pauses
	// AssignBucket makes an account the owner of a bucket. If it is nil, that call is unimplemented.
	AssignBucket func(ctx context.Context, bucket, account string) error
}

// RegisterDeliveries serves delivery streams on s.
func RegisterDeliveries(s grpc.ServiceRegistrar, d Deliveries, cfg DeliveriesConfig) {
	service := &deliveryService{broker: d, cfg: cfg}
	s.RegisterService(deliveryServiceDesc(), service)
	runnelv1.RegisterDeliveryControlServiceServer(s, service)
}

// deliveryService is runnel.v1.DeliveryService and runnel.v1.DeliveryControlService.
type deliveryService struct {
	runnelv1.UnimplementedDeliveryServiceServer
	runnelv1.UnimplementedDeliveryControlServiceServer
	broker Deliveries
	cfg    DeliveriesConfig
}

// setBucket sets all that the message has words for, and leaves the rest.
func setBucket(s *definition.S3, m *runnelv1.Bucket) {
	s.Bucket, s.Prefix, s.ErrorPrefix = m.GetName(), m.GetPrefix(), m.GetErrorPrefix()
	s.BufferMiB, s.BufferSec = int(m.GetBufferMib()), int(m.GetBufferSeconds())
	s.Compression = cmp.Or(pack.Format(m.GetCompression()), pack.None)
	s.Extension, s.TimeZone, s.KMSKey = m.GetExtension(), m.GetTimeZone(), m.GetKmsKey()
}

func bucketMessage(s *definition.S3) *runnelv1.Bucket {
	return &runnelv1.Bucket{
		Name: s.Bucket, Prefix: s.Prefix, ErrorPrefix: s.ErrorPrefix, BufferMib: clamp(s.BufferMiB), BufferSeconds: clamp(s.BufferSec),
		Compression: string(s.Compression), Extension: s.Extension, TimeZone: s.TimeZone, KmsKey: s.KMSKey,
	}
}

func (s *deliveryService) message(d *broker.Delivery) (*runnelv1.Delivery, error) {
	def, err := definition.Decode(d.Definition)
	if err != nil {
		return nil, err
	}
	m := &runnelv1.Delivery{Name: d.Name, Status: d.Status.String(), Version: d.Version, CreatedMs: d.CreatedMs, Destination: s.cfg.Describe(def)}
	m.Paused = s.pauseReason(d.ID)
	if def.S3 != nil {
		m.Bucket = bucketMessage(def.S3)
	}
	if !d.OwnSource {
		m.Source = d.Source
	}
	return m, nil
}

// encode checks a definition and writes it down.
func (s *deliveryService) encode(ctx context.Context, name string, d *definition.Definition) ([]byte, error) {
	_, plain := s.cfg.Home.Split(name)
	if err := cmp.Or(stream.CheckFullName(name), d.Check(plain)); err != nil {
		return nil, err
	}
	if err := cmp.Or(s.mayWrite(ctx, name, d), s.caller(ctx).UseFunctions(s.cfg.MayUse, name, d)); err != nil {
		return nil, err
	}
	if err := s.cfg.Fits(name, d); err != nil { // last, because it claims the buckets
		return nil, err
	}
	return d.Encode()
}

func (s *deliveryService) CreateDelivery(ctx context.Context, req *runnelv1.CreateDeliveryRequest) (*runnelv1.CreateDeliveryResponse, error) {
	d := &definition.Definition{}
	if err := s.apply(d, req.GetBucket(), req.GetDestination(), false); err != nil {
		return nil, wire.Status(err)
	}
	source := req.GetSource()
	if source != "" {
		if err := stream.CheckFullName(source); err != nil {
			return nil, wire.Status(err)
		}
		info, err := s.broker.Latest(ctx, source)
		if err != nil {
			return nil, wire.Status(err)
		}
		d.Source.StreamARN, d.Source.CreatedMs = s.broker.StreamARN(source), info.CreatedMs
	}
	if source != "" && req.GetKey() != "" {
		return nil, wire.Status(stream.Errorf(stream.CodeInvalidArgument, "cannot set an encryption key: this delivery stream inherits encryption from its source stream %s", source))
	}
	spec := broker.DeliverySpec{Name: req.GetName(), Source: source, KeyID: req.GetKey()}
	var err error
	if spec.Tags, err = tagsOf(req.GetTags()); err == nil {
		spec.Definition, err = s.encode(ctx, req.GetName(), d)
	}
	if err == nil {
		err = s.broker.CreateDelivery(ctx, spec)
	}
	return &runnelv1.CreateDeliveryResponse{}, wire.Status(err)
}

// apply changes a definition to a bucket, or to what a document says.
func (s *deliveryService) apply(d *definition.Definition, bucket *runnelv1.Bucket, document string, update bool) error {
	switch {
	case (bucket == nil) == (document == ""):
		return stream.Errorf(stream.CodeInvalidArgument, "specify exactly one destination: either a bucket or a JSON destination configuration")
	case document != "":
		return s.cfg.Configure(d, []byte(document), update)
	case update && d.S3 == nil:
		return stream.Errorf(stream.CodeInvalidArgument, "cannot apply bucket settings: the delivery stream's destination is not a bucket")
	}
	if !update {
		d.S3 = &definition.S3{}
	}
	setBucket(d.S3, bucket)
	return nil
}

// UpdateDelivery keeps what this API has no words for.
func (s *deliveryService) UpdateDelivery(ctx context.Context, req *runnelv1.UpdateDeliveryRequest) (*runnelv1.UpdateDeliveryResponse, error) {
	old, err := s.broker.DescribeDelivery(ctx, req.GetName())
	if err != nil {
		return nil, wire.Status(err)
	}
	d, err := definition.Decode(old.Definition)
	if err != nil {
		return nil, wire.Status(err)
	}
	if err := s.apply(d, req.GetBucket(), req.GetDestination(), true); err != nil {
		return nil, wire.Status(err)
	}
	if !old.OwnSource { // looked up first: the rights checked must not be those of an earlier stream
		if source, err := s.broker.Latest(ctx, old.Source); err == nil {
			d.Source.CreatedMs = source.CreatedMs
		}
	}
	if err := s.caller(ctx).Update(&old, d); err != nil {
		return nil, wire.Status(err)
	}
	b, err := s.encode(ctx, req.GetName(), d)
	if err == nil {
		err = s.broker.UpdateDelivery(ctx, req.GetName(), int(req.GetVersion()), b)
	}
	return &runnelv1.UpdateDeliveryResponse{}, wire.Status(err)
}

func (s *deliveryService) ListDeliveries(ctx context.Context, req *runnelv1.ListDeliveriesRequest) (*runnelv1.ListDeliveriesResponse, error) {
	all, err := s.broker.ListDeliveries(ctx, realmOf(ctx), req.GetAfter())
	resp := &runnelv1.ListDeliveriesResponse{}
	for i := range all {
		m, decodeErr := s.message(&all[i])
		if decodeErr != nil {
			return nil, wire.Status(decodeErr)
		}
		resp.Deliveries = append(resp.Deliveries, m)
	}
	return resp, wire.Status(err)
}

func (s *deliveryService) DescribeDelivery(ctx context.Context, req *runnelv1.DescribeDeliveryRequest) (*runnelv1.DescribeDeliveryResponse, error) {
	d, err := s.broker.DescribeDelivery(ctx, req.GetName())
	if err != nil {
		return nil, wire.Status(err)
	}
	resp := &runnelv1.DescribeDeliveryResponse{}
	if resp.Delivery, err = s.message(&d); err != nil {
		return nil, wire.Status(err)
	}
	if st, ok := s.cfg.Status(d.Name); ok {
		resp.Node = &runnelv1.DeliveryNode{
			Records: st.Records, Bytes: st.Bytes, Objects: st.Batches, Attempts: st.Attempts, LastError: st.LastError,
			LastSuccessMs: millis(st.LastSuccess), LastFailureMs: millis(st.LastFailure), Failed: st.Failed,
		}
		for _, f := range st.Samples {
			resp.Node.Failures = append(resp.Node.Failures, &runnelv1.DeliveryFailure{
				AtMs: millis(f.At), Record: f.Record, Code: f.Code, Message: f.Message, Data: f.Data,
			})
		}
		if s.caller(ctx).SeeRecords(&d) != nil {
			hideRecords(resp.Node, d.OwnSource)
		}
	}
	resp.Delivery.Key = d.KeyID // while it is made
	if d.OwnSource && d.Status == metadata.DeliveryActive {
		source, err := s.broker.Latest(ctx, d.Source)
		if err != nil {
			return nil, wire.Status(err)
		}
		resp.Delivery.Key = source.KeyID
	}
	if d.Status != metadata.DeliveryActive { // the stream that it reads may not be there
		return resp, nil
	}
	group, err := s.broker.ConsumerGroup(ctx, d.Source, stream.DeliveryGroup(d.Name, d.ID))
	if stream.CodeOf(err) == stream.CodeNotFound { // nobody has begun yet
		return resp, nil
	}
	nodes := map[string]string{}
	for _, m := range group.Members {
		nodes[m.ID] = m.Label
	}
	for _, sh := range group.Shards {
		resp.Shards = append(resp.Shards, &runnelv1.DeliveryShard{
			Shard: stream.ShardName(sh.Shard), Node: nodes[sh.Owner.ID], LagRecords: sh.LagRecords, LagMs: sh.LagMs, Finished: sh.Finished,
		})
	}
	return resp, wire.Status(err)
}

func (s *deliveryService) DeleteDelivery(ctx context.Context, req *runnelv1.DeleteDeliveryRequest) (*runnelv1.DeleteDeliveryResponse, error) {
	return &runnelv1.DeleteDeliveryResponse{}, wire.Status(s.broker.DeleteDelivery(ctx, req.GetName()))
}

func (s *deliveryService) RetryDelivery(ctx context.Context, req *runnelv1.RetryDeliveryRequest) (*runnelv1.RetryDeliveryResponse, error) {
	d, err := s.broker.DescribeDelivery(ctx, req.GetName())
	if err != nil {
		return nil, wire.Status(err)
	}
	def, err := definition.Decode(d.Definition)
	if err == nil {
		err = cmp.Or(s.caller(ctx).ReadSource(&d), s.mayWrite(ctx, d.Name, def))
	}
	if err != nil {
		return nil, wire.Status(err)
	}
	if reason := s.pauseReason(d.ID); reason != "" && !req.GetDryRun() {
		return nil, wire.Status(stream.Errorf(stream.CodeInUse, "delivery stream %s is paused: %s", req.GetName(), reason))
	}
	which := setaside.Which{Kind: req.GetKind(), Since: time.UnixMilli(req.GetSinceMs()), After: req.GetAfter()}
	again, err := s.cfg.Again(ctx, d.Name, int(d.Version), which, req.GetDryRun())
	return &runnelv1.RetryDeliveryResponse{
		Object: again.Object, Records: uint64(again.Records), Failed: uint64(again.Failed), Reason: again.Reason,
	}, wire.Status(err)
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
