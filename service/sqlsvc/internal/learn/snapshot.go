package learn

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/runnel-io/runnel/internal/lib/varint"
)

// The encodings are drawn in docs/internals/formats/sql-models.md.
const (
	snapshotVersion = 1
	leafTag         = 0 // a cut's tag is its dimension plus 1
	maxRows         = 1 << 62
)

var errMalformed = errors.New("malformed snapshot of a learning model")

// Snapshot appends the state to b.
func (f *Forest) Snapshot(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(appendHeader(b, f.rows), uint64(f.random))
	for _, x := range f.shingle {
		b = appendFloat32(b, x)
	}
	w := treeWriter{b: b, ordinals: make([]uint64, 2*f.config.SampleSize)}
	for i := range f.trees {
		w.write(&f.trees[i])
	}
	return w.b
}

type treeWriter struct {
	b        []byte
	ordinals []uint64 // of each leaf, counted from the left
	leaves   uint64
}

func (w *treeWriter) write(t *tree) {
	if w.leaves = 0; t.root != none {
		w.subtree(t, t.root)
	}
	for _, s := range t.samples {
		w.b = binary.AppendUvarint(appendFloat64(w.b, s.rank), w.ordinals[s.leaf])
	}
}

func (w *treeWriter) subtree(t *tree, id nodeID) {
	if n := &t.nodes[id]; !n.isLeaf() {
		w.b = appendFloat32(binary.AppendUvarint(w.b, uint64(n.dimension)+1), n.cut)
		w.subtree(t, n.children[0])
		w.subtree(t, n.children[1])
		return
	}
	w.b = append(w.b, leafTag)
	for _, v := range t.box(id) {
		w.b = appendFloat32(w.b, v.min)
	}
	w.ordinals[id] = w.leaves
	w.leaves++
}

// Restore replaces the state with exactly the bytes that Snapshot appended under the same
// configuration. After an error the state is unchanged.
func (f *Forest) Restore(b []byte) error {
	r, rows, err := readHeader(b)
	if err != nil {
		return err
	}
	restored := NewForest(f.config)
	restored.rows, restored.random = rows, generator(r.Fixed64())
	for d := range restored.shingle {
		restored.shingle[d] = readFloat32(r)
	}
	samples := int(min(rows-int64(f.config.Shingle)+1, int64(f.config.SampleSize)))
	trees := treeReader{Reader: r, point: make([]float32, len(f.shingle))}
	for i := 0; i < len(f.trees) && samples > 0 && !r.Failed(); i++ {
		trees.read(&restored.trees[i], samples)
	}
	if r.Failed() || r.Len() > 0 {
		return errMalformed
	}
	*f = *restored
	return nil
}

type treeReader struct {
	*varint.Reader
	point    []float32
	leaves   []nodeID
	cutsLeft int
}

func (r *treeReader) read(t *tree, samples int) {
	r.leaves, r.cutsLeft = r.leaves[:0], samples-1
	t.root, t.samples = r.subtree(t), make(reservoir, samples)
	for i := range t.samples {
		s := sample{rank: readFloat64(r.Reader), leaf: r.leaves[r.AtMost(uint64(len(r.leaves)-1))]}
		t.samples[i] = s
		t.nodes[s.leaf].copies++
		r.Require(s.rank <= t.samples[(i-1)/2].rank)
	}
	for _, leaf := range r.leaves {
		r.Require(t.nodes[leaf].copies > 0)
	}
}

// subtree terminates on any input, because a failed reader returns zeros, which are leaves.
func (r *treeReader) subtree(t *tree) nodeID {
	tag := r.AtMost(uint64(t.dimensions))
	if tag == leafTag {
		for d := range r.point {
			r.point[d] = readFloat32(r.Reader)
		}
		r.leaves = append(r.leaves, t.newLeaf(r.point, 0))
		return r.leaves[len(r.leaves)-1]
	}
	r.cutsLeft--
	r.Require(r.cutsLeft >= 0)
	n := node{dimension: uint16(tag - 1), cut: readFloat32(r.Reader)}
	n.children = [2]nodeID{r.subtree(t), r.subtree(t)}
	r.Require(t.box(n.children[0])[n.dimension].max <= n.cut && n.cut < t.box(n.children[1])[n.dimension].min)
	return t.refit(t.allocate(n))
}

// Snapshot appends the state to b.
func (h *Hotspots) Snapshot(b []byte) []byte {
	b = appendHeader(b, h.rows)
	for _, x := range h.points {
		b = appendFloat64(b, x)
	}
	return b
}

// Restore replaces the state with exactly the bytes that Snapshot appended under the same
// configuration. After an error the state is unchanged.
func (h *Hotspots) Restore(b []byte) error {
	r, rows, err := readHeader(b)
	if err != nil {
		return err
	}
	restored, point := NewHotspots(h.config), make([]float64, h.config.Dimensions)
	for restored.rows < min(rows, int64(h.config.Window)) && !r.Failed() {
		for d := range point {
			point[d] = readFloat64(r)
		}
		restored.add(point)
	}
	if r.Failed() || r.Len() > 0 {
		return errMalformed
	}
	restored.rows = rows
	*h = *restored
	return nil
}

func appendHeader(b []byte, rows int64) []byte {
	return binary.AppendUvarint(append(b, snapshotVersion), uint64(rows))
}

func readHeader(b []byte) (r *varint.Reader, rows int64, err error) {
	r = new(varint.NewReader(b))
	if version := r.Byte(); version != snapshotVersion && !r.Failed() {
		return nil, 0, fmt.Errorf("snapshot of a learning model has unknown version %d", version)
	}
	return r, int64(r.AtMost(maxRows)), nil
}

func appendFloat32(b []byte, x float32) []byte {
	return binary.BigEndian.AppendUint32(b, math.Float32bits(x))
}

func appendFloat64(b []byte, x float64) []byte {
	return binary.BigEndian.AppendUint64(b, math.Float64bits(x))
}

func readFloat32(r *varint.Reader) float32 {
	var b [4]byte
	r.Fill(b[:])
	x := math.Float32frombits(binary.BigEndian.Uint32(b[:]))
	r.Require(isFinite(float64(x)))
	return x
}

func readFloat64(r *varint.Reader) float64 {
	x := math.Float64frombits(r.Fixed64())
	r.Require(isFinite(x))
	return x
}

func isFinite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }
