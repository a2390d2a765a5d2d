package rpc

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"google.golang.org/protobuf/proto"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/internal/aws/principal"
	"github.com/runnel-io/runnel/internal/core/keyname"
	"github.com/runnel-io/runnel/internal/lib/retry"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/service/internal/formatgate"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/connect"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/definition"
	"github.com/runnel-io/runnel/service/mirrorsvc/internal/runnelsource"
	"github.com/runnel-io/runnel/stream"
)

const (
	// maxChecked limits the streams that CreateMirror describes through the Kinesis API, which allows few
	// such calls a second. The planner stops any other that cannot be copied.
	maxChecked = 30
	// copiesTimeout is how long CreateMirror waits for the copies to exist.
	copiesTimeout = 10 * time.Second
)

// draft is a mirror that has not been stored.
type draft struct {
	*definition.Mirror
	warnings []string
}

func (s *Server) CreateMirror(ctx context.Context, req *runnelv1.CreateMirrorRequest) (*runnelv1.CreateMirrorResponse, error) {
	s.audit(ctx, req.GetName())
	warnings, err := s.create(ctx, req.GetName(), req.GetSpec(), s.checkNamesFree)
	if err != nil {
		return nil, err
	}
	got, err := s.GetMirror(ctx, &runnelv1.GetMirrorRequest{Name: req.GetName()})
	return &runnelv1.CreateMirrorResponse{Mirror: got.GetMirror(), Warnings: warnings}, err
}

// create checks a mirror, lets makeRoom deal with the local streams of the same names, and stores the mirror.
// It does nothing if an earlier call has done that.
func (s *Server) create(ctx context.Context, name string, spec *runnelv1.MirrorSpec,
	makeRoom func(context.Context, *definition.Mirror, *connect.Source) error,
) (warnings []string, _ error) {
	d, err := s.draft(ctx, name, spec)
	if err != nil {
		return nil, err
	}
	if repeated, err := s.checkNew(ctx, d.Mirror); repeated || err != nil {
		return nil, err
	}
	source, err := s.connect(ctx, d)
	if err != nil {
		return nil, err
	}
	defer source.Close()
	if err := s.selectStreams(ctx, d, source); err != nil {
		return nil, err
	}
	if err := makeRoom(ctx, d.Mirror, source); err != nil {
		return d.warnings, err
	}
	if err := s.Store.Create(ctx, d.Mirror); err != nil {
		return d.warnings, err
	}
	s.awaitCopies(ctx, name)
	return d.warnings, nil
}

// draft makes the checks that need no source.
func (s *Server) draft(ctx context.Context, name string, spec *runnelv1.MirrorSpec) (*draft, error) {
	d := &draft{Mirror: &definition.Mirror{
		ID: uuid.NewString(), Name: name, CreatedMs: s.Env.Now().UnixMilli(), Spec: definition.SpecOf(spec, s.Env.Home), Version: 1, Phase: definition.Following,
	}}
	if err := cmp.Or(definition.CheckName(name), d.Spec.Check()); err != nil {
		return nil, err
	}
	if len(d.Spec.LeaseTables) > 0 && !definition.IsHTTP(cmp.Or(d.Spec.LeaseEndpoint, d.Spec.From)) {
		return nil, stream.Errorf(stream.CodeValidation, "a lease table needs a lease endpoint, because the source is not an http or https URL; give the URL of its AWS API with --lease-endpoint")
	}
	if !s.adopt(ctx, d.Mirror) && s.Env.Strict && len(d.Spec.LeaseTables) > 0 {
		return nil, stream.Errorf(stream.CodeAccessDenied, "a lease table is written with its creator's rights; sign the call with an access key of account %s", d.Spec.Account)
	}
	if err := cmp.Or(formatgate.Require(ctx, s.Env.Broker.Cluster(), "a mirror"), s.Env.Broker.CheckRegion(d.Spec.Realm())); err != nil {
		return nil, err
	}
	return d, s.checkKey(ctx, &d.Spec)
}

// adopt gives the mirror the rights of the caller's access key, if that belongs to the copies' account.
func (s *Server) adopt(ctx context.Context, m *definition.Mirror) bool {
	caller, signed := grpcapi.Signer(ctx)
	if signed = signed && caller.Account == m.Spec.Account; signed {
		m.Owner = principal.Of(&caller)
	}
	return signed
}

func (s *Server) checkKey(ctx context.Context, spec *definition.Spec) (err error) {
	if spec.KeyID != "" {
		_, err = s.Env.Keys.Generate(keyname.With(ctx, keyname.Scope{Realm: spec.Realm()}), spec.KeyID, "mirror")
	}
	return err
}

func (s *Server) checkNew(ctx context.Context, m *definition.Mirror) (repeated bool, _ error) {
	all, err := s.Store.All(ctx)
	for _, stored := range all {
		if stored.Name != m.Name {
			continue
		}
		spec := m.Spec.Message()
		spec.SourceRegion = cmp.Or(spec.SourceRegion, stored.Spec.SourceRegion)
		if stored.Phase == definition.Following && proto.Equal(spec, stored.Spec.Message()) {
			return true, nil
		}
		return false, stream.Errorf(stream.CodeInUse, "mirror %s already exists; delete it or choose another name", m.Name)
	}
	if len(all) >= definition.MaxMirrors {
		return false, definition.ErrTooMany
	}
	return false, err
}

// connect finds out what the source is, and opens it.
func (s *Server) connect(ctx context.Context, d *draft) (source *connect.Source, err error) {
	if d.warnings, err = s.Sources.Discover(ctx, d.Mirror); err == nil {
		source, err = s.Sources.Open(d.Mirror)
	}
	if err != nil || source.Runnel == nil {
		return source, sourceError(d.Mirror, err)
	}
	info, err := source.Runnel.Identify(ctx)
	if err = sourceError(d.Mirror, err); err == nil {
		d.SourceAccount, d.Spec.SourceRegion = info.Realm.Account, info.Realm.Region
		if err = d.Spec.Check(); info.Cluster == runnelsource.ClusterID(s.Env.Broker) {
			err = stream.Errorf(stream.CodeInvalidArgument, "the mirror would be a loop: %s is this cluster", d.Spec.From)
		}
	}
	if err != nil {
		_ = source.Close() // it has only read
		return nil, err
	}
	for _, warning := range d.Warnings() { // "reverse" fetches snapshots before it responds
		s.Env.Logger.Warn("a mirror is not secure", "mirror", d.Name, "reason", warning)
		d.warnings = append(d.warnings, warning)
	}
	if d.Spec.FanOut {
		d.warnings = append(d.warnings, "enhanced fan-out is not used, because reads over gRPC take nothing from the source's quotas")
	}
	return source, nil
}

// sourceError keeps a client from blaming this node for an error of the source, and from retrying.
func sourceError(m *definition.Mirror, err error) error {
	if err == nil || definition.HasCode(err, stream.CodeValidation) {
		return err
	}
	code := stream.CodeInvalidArgument
	if definition.HasCode(err, stream.CodeNotFound) {
		code = stream.CodeNotFound
	}
	text := definition.Text(err)
	if !strings.Contains(text, "source ") {
		text = "source " + m.Spec.From + ": " + text
	}
	return stream.Errorf(code, "%s", text)
}

func (s *Server) selectStreams(ctx context.Context, d *draft, source *connect.Source) error {
	names, err := source.Selected(ctx)
	if err != nil {
		return sourceError(d.Mirror, err)
	}
	if err := d.Add(names); err != nil {
		return err
	}
	for _, pattern := range d.Spec.Streams {
		if !slices.ContainsFunc(names, func(name string) bool { return definition.Matches(pattern, name) }) {
			d.warnings = append(d.warnings, fmt.Sprintf("no stream in region %s of the source matches %s yet", d.Spec.SourceRegion, pattern))
		}
	}
	if source.Runnel == nil {
		names = names[:min(len(names), maxChecked)]
	}
	for _, name := range names {
		remote, err := source.Inspect(ctx, name)
		if err != nil {
			return sourceError(d.Mirror, fmt.Errorf("%w (region %s)", err, d.Spec.SourceRegion))
		}
		if s.Store.Loops(ctx, &remote) {
			return stream.Errorf(stream.CodeInvalidArgument, "stream %s: %s; promote the source's mirror first", name, definition.ErrLoop.Message)
		}
		if remote.KeyID != "" && !d.Spec.AcceptsEncrypted() {
			return stream.Errorf(stream.CodeInvalidArgument, "stream %s is encrypted at the source; name a local key for its copy with --key-id, or give --allow-clear-text", name)
		}
	}
	return nil
}

func (s *Server) checkNamesFree(ctx context.Context, m *definition.Mirror, _ *connect.Source) error {
	if err := s.Env.Broker.Cluster().ReadBarrier(ctx); err != nil {
		return err
	}
	for _, st := range m.Streams {
		name := s.Store.LocalName(m, st.Name)
		if local, err := s.Env.Broker.Lookup(name); err == nil && local.Status != stream.StatusDeleting {
			return stream.Errorf(stream.CodeInUse, `stream %s already exists in this cluster, and a mirror never overwrites one; `+
				`copy into another region, or use "runnel mirror reverse" if the source has replaced it`, name)
		}
	}
	return nil
}

// awaitCopies lets a script use the copies as soon as it has created the mirror.
func (s *Server) awaitCopies(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, copiesTimeout)
	defer cancel()
	for retry.Sleep(ctx, 50*time.Millisecond) {
		m, err := s.Store.Get(ctx, name)
		if err != nil || !slices.ContainsFunc(m.Streams, func(st definition.Stream) bool { return st.Copy == 0 && st.Stop == nil }) {
			return
		}
	}
}
