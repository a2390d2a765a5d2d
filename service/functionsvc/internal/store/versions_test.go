package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"github.com/runnel-io/runnel/internal/testkit/testbroker"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
	"github.com/runnel-io/runnel/stream"
)

var testLayer = LayerRef{Realm: testbroker.Home, Name: "l"}

func (s *fixture) changeAtRandom(r *rand.Rand, ref Ref) error {
	ctx, layer, code := s.t.Context(), testLayer, s.upload([]byte("zip"))
	defer func() { s.Must(s.Discard(ctx, code)) }()
	layer.Version = 1 + r.Int64N(6)
	switch r.IntN(12) {
	case 0:
		return s.set(ref.Name, nil)
	case 1, 2:
		return s.PublishLayer(ctx, &LayerVersion{LayerCode: LayerCode{LayerRef: layer, Code: code}})
	case 3:
		return s.DeleteLayerVersion(ctx, layer)
	case 4, 5:
		return s.DeleteVersion(ctx, ref.At(strconv.Itoa(1+r.IntN(4))))
	}
	v, missing := s.LayerVersion(ctx, layer)
	newCode := r.IntN(2) == 0
	_, err := s.Publish(ctx, ref, nil, func(f *Function) (*Function, error) {
		f = cmp.Or(f, &Function{Ref: ref, Code: code, Environment: map[string]string{"A": "a"}})
		if f.Published = ""; newCode {
			f.Code = code
		}
		if missing == nil {
			f.Layers = []LayerCode{v.LayerCode}
		}
		return f, nil
	})
	return err
}

func TestSharedCodeIsNeitherLostNorLeaked(t *testing.T) {
	seed := testenv.Seed(t)
	withStore(t, func(t *testing.T, s *fixture) {
		var writers sync.WaitGroup
		for i := range uint64(4) {
			writers.Go(func() {
				r := rand.New(rand.NewPCG(seed, i))
				for range 40 {
					err := s.changeAtRandom(r, Ref{Realm: testbroker.Home, Name: []string{"f", "f2"}[i%2]})
					if err != nil && stream.CodeOf(err) != stream.CodeNotFound {
						t.Error(err)
					}
				}
			})
		}
		writers.Wait()
		ctx := t.Context()
		layer, err := s.Layer(ctx, testLayer)
		s.Must(err)
		for _, v := range layer.Versions {
			s.Must(cmp.Or(s.CopyCode(ctx, io.Discard, v.Code), s.DeleteLayerVersion(ctx, v.LayerRef)))
		}
		all, _, err := s.List(ctx, testbroker.Home, "", 0)
		s.Must(err)
		for _, f := range all {
			for _, version := range append(f.Versions, Latest) {
				v, err := s.Get(ctx, f.At(version))
				s.Must(err)
				for _, code := range v.codes() {
					s.Must(s.CopyCode(ctx, io.Discard, code))
				}
			}
			s.Must(s.set(f.Name, nil))
		}
		s.expectItems(fmt.Sprintf("layer/000000000000/us-east-1/l \x01"+`{"LastVersion":%d,"Versions":[]}`, layer.LastVersion), noUsage)
	})
}

func TestNewFieldsWaitForTheFormatVersion(t *testing.T) {
	withStore(t, func(t *testing.T, s *fixture) {
		tooOld := errors.New("not finalized")
		s.requireFormat = func(context.Context, string) error { return tooOld }
		s.Must(s.set("f", &Function{}))
		for _, f := range []*Function{
			{Options: Options{Tracing: true}},
			{Releases: Releases{LastVersion: 1}},
			{Releases: Releases{Aliases: map[string]Alias{"live": {}}}},
			{Permissions: map[string][]Permission{"": {{}}}},
		} {
			if err := s.set("f", f); err != tooOld {
				t.Errorf("%+v: %v", f, err)
			}
		}
	})
}
