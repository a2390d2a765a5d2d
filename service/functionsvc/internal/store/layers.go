package store

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"

	"github.com/runnel-io/runnel/auth/awsarn"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/internal/resource"
	"github.com/runnel-io/runnel/stream"
)

// maxLayerVersions keeps a layer within one row.
const maxLayerVersions = 100

// LayerRef names a layer or, unless Version is 0, one of its versions.
type LayerRef struct {
	stream.Realm
	Name    string `json:"Name"`
	Version int64  `json:"Version"`
}

var layerPattern = regexp.MustCompile(`^(?:arn:aws[a-z-]*:lambda:([a-z0-9-]+):(\d{12}):layer:)?([\w-]+)(?::([1-9]\d{0,9}))?$`)

// ParseLayerRef parses a layer's name or ARN. The result may be of another account or region.
func ParseLayerRef(caller stream.Realm, text string) (LayerRef, error) {
	m := layerPattern.FindStringSubmatch(text)
	if m == nil || len(text) > 256 {
		return LayerRef{}, stream.Errorf(stream.CodeInvalidArgument, "%.200q is not a layer name or ARN. A name has letters, digits, hyphens and underscores.", text)
	}
	version, _ := strconv.ParseInt(m[4], 10, 64) // 0 if there is none
	return LayerRef{stream.Realm{Region: cmp.Or(m[1], caller.Region), Account: cmp.Or(m[2], caller.Account)}, m[3], version}, nil
}

// LayerARN returns the ARN without the version.
func (r LayerRef) LayerARN() string { return awsarn.New("lambda", r.Realm, "layer:"+r.Name) }

// ARN returns the canonical ARN.
func (r LayerRef) ARN() string {
	if r.Version == 0 {
		return r.LayerARN()
	}
	return r.LayerARN() + ":" + strconv.FormatInt(r.Version, 10)
}

// LayerCode is what a function keeps of a layer version, which it can outlive.
type LayerCode struct {
	LayerRef
	Code          Code  `json:"Code"`
	UnpackedBytes int64 `json:"UnpackedBytes"`
}

// LayerVersion never changes.
type LayerVersion struct {
	LayerCode
	CreatedMs     int64    `json:"CreatedMs"`
	Description   string   `json:"Description,omitempty"`
	License       string   `json:"License,omitempty"`
	Runtimes      []string `json:"Runtimes,omitempty"`
	Architectures []string `json:"Architectures,omitempty"`
}

// Layer remains after its last version is deleted, so that an ARN never names other code.
type Layer struct {
	LastVersion int64          `json:"LastVersion"`
	Versions    []LayerVersion `json:"Versions"` // newest first
}

var layers = resource.Definition[Layer]{Partition: functions.Partition, Kind: "layer", Builtin: func(string) *Layer { return &Layer{} }}

func (l *Layer) index(ref LayerRef) int {
	return slices.IndexFunc(l.Versions, func(v LayerVersion) bool { return v.LayerRef == ref })
}

// Layer returns a layer. An unknown one has no versions.
func (s *Store) Layer(ctx context.Context, ref LayerRef) (*Layer, error) {
	return s.layers.Get(ctx, ref.Realm, ref.Name)
}

// Layers is like List, for layers.
func (s *Store) Layers(ctx context.Context, realm stream.Realm, after string, limit int) (all []*Layer, next string, err error) {
	return s.layers.List(ctx, realm, resource.Page{After: after, Limit: limit})
}

// LayerVersion returns a version of a layer, or an error with stream.CodeNotFound.
func (s *Store) LayerVersion(ctx context.Context, ref LayerRef) (*LayerVersion, error) {
	return layerVersion(ctx, s.layers, ref)
}

func layerVersion(ctx context.Context, in resource.Collection[Layer], ref LayerRef) (*LayerVersion, error) {
	layer, err := in.Get(ctx, ref.Realm, ref.Name)
	if err != nil {
		return nil, err
	}
	if i := layer.index(ref); i >= 0 {
		return &layer.Versions[i], nil
	}
	return nil, stream.Errorf(stream.CodeNotFound, "Layer version %s does not exist.", ref.ARN())
}

// PublishLayer gives v the next number of its layer and stores it. Its code must come from Upload.
func (s *Store) PublishLayer(ctx context.Context, v *LayerVersion) error {
	if err := s.requireFormat(ctx, "a layer"); err != nil {
		return err
	}
	_, err := s.layers.Change(ctx, v.Realm, v.Name, func(layer *Layer, txn *kv.Txn) (*Layer, error) {
		if len(layer.Versions) >= maxLayerVersions {
			return nil, stream.Errorf(stream.CodeLimitExceeded, "A layer can have %d versions. Delete one first.", maxLayerVersions)
		}
		layer.LastVersion++
		v.Version = layer.LastVersion
		layer.Versions = slices.Insert(layer.Versions, 0, *v)
		l := &ledger{usage: usage{LayerVersions: 1}, uploaded: v.Code}
		l.use(1, v.Code)
		return layer, s.book(ctx, txn, v.Account, l)
	})
	return err
}

// DeleteLayerVersion deletes a version if it exists. The functions that have it keep its code.
func (s *Store) DeleteLayerVersion(ctx context.Context, ref LayerRef) error {
	_, err := s.layers.Change(ctx, ref.Realm, ref.Name, func(layer *Layer, txn *kv.Txn) (*Layer, error) {
		i := layer.index(ref)
		if i < 0 {
			return nil, resource.ErrUnchanged
		}
		l := &ledger{usage: usage{LayerVersions: -1}}
		l.use(-1, layer.Versions[i].Code)
		layer.Versions = slices.Delete(layer.Versions, i, i+1)
		return layer, s.book(ctx, txn, ref.Account, l)
	})
	return err
}
