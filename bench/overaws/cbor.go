package overaws

import (
	"encoding/binary"
	"math"
)

// The major types of CBOR, in the upper three bits of a head.
const (
	cborUint, cborNegative, cborBytes, cborText = 0, 1, 2, 3
	cborArray, cborMap, cborTag, cborSimple     = 4, 5, 6, 7

	cborEndless = 31
	cborBreak   = 0xff
)

type cborWriter struct{ b []byte }

func newCBORWriter(room []byte) writer { return &cborWriter{room} }

func (w *cborWriter) head(major byte, n uint64) {
	switch major <<= 5; {
	case n < 24:
		w.b = append(w.b, major|byte(n))
	case n <= math.MaxUint8:
		w.b = append(w.b, major|24, byte(n))
	case n <= math.MaxUint16:
		w.b = binary.BigEndian.AppendUint16(append(w.b, major|25), uint16(n))
	case n <= math.MaxUint32:
		w.b = binary.BigEndian.AppendUint32(append(w.b, major|26), uint32(n))
	default:
		w.b = binary.BigEndian.AppendUint64(append(w.b, major|27), n)
	}
}

func (w *cborWriter) begin()         { w.b = append(w.b, cborMap<<5|cborEndless) }
func (w *cborWriter) end()           { w.b = append(w.b, cborBreak) }
func (w *cborWriter) beginList()     { w.b = append(w.b, cborArray<<5|cborEndless) }
func (w *cborWriter) endList()       { w.end() }
func (w *cborWriter) bytes() []byte  { return w.b }
func (w *cborWriter) name(s string)  { w.text(s) }
func (w *cborWriter) text(s string)  { w.head(cborText, uint64(len(s))); w.b = append(w.b, s...) }
func (w *cborWriter) blob(b []byte)  { w.head(cborBytes, uint64(len(b))); w.b = append(w.b, b...) }
func (w *cborWriter) number(n int64) { w.head(cborUint, uint64(n)) }

type cborReader struct {
	b   []byte
	err error
}

func newCBORReader(body []byte) reader { return &cborReader{b: body} }

func (r *cborReader) fault() error { return r.err }

func (r *cborReader) fail() {
	r.b = nil
	if r.err == nil {
		r.err = errMalformed
	}
}

// head reads a head. That of an endless list, map or string has endless set.
func (r *cborReader) head() (major byte, n uint64, endless bool) {
	if len(r.b) == 0 {
		r.fail()
		return cborSimple, 0, false
	}
	major, low := r.b[0]>>5, r.b[0]&31
	r.b = r.b[1:]
	if low < 24 {
		return major, uint64(low), false
	}
	if low == cborEndless {
		return major, 0, true
	}
	size := 1 << (low - 24)
	if low > 27 || len(r.b) < size {
		r.fail()
		return cborSimple, 0, false
	}
	for _, c := range r.b[:size] {
		n = n<<8 | uint64(c)
	}
	r.b = r.b[size:]
	return major, n, false
}

// broken takes the mark that ends what is endless.
func (r *cborReader) broken() bool {
	if len(r.b) == 0 || r.b[0] != cborBreak {
		return false
	}
	r.b = r.b[1:]
	return true
}

func (r *cborReader) list(want byte, item func()) {
	major, n, endless := r.head()
	if major != want {
		r.fail()
	}
	for i := uint64(0); r.err == nil && (endless && !r.broken() || !endless && i < n); i++ {
		item()
	}
}

func (r *cborReader) items(item func()) { r.list(cborArray, item) }

func (r *cborReader) each(member func(name string)) {
	r.list(cborMap, func() {
		const null = 0xf6
		if name := r.view(); len(r.b) > 0 && r.b[0] == null {
			r.b = r.b[1:]
		} else {
			member(name)
		}
	})
}

func (r *cborReader) text() string { return string(r.string(cborText)) }
func (r *cborReader) view() string { return viewOf(r.string(cborText)) }
func (r *cborReader) blob() []byte { return r.string(cborBytes) }

func (r *cborReader) string(want byte) []byte {
	major, n, endless := r.head()
	if major != want || n > uint64(len(r.b)) {
		r.fail()
		return nil
	}
	if endless {
		var all []byte
		for r.err == nil && !r.broken() {
			all = append(all, r.string(want)...)
		}
		return all
	}
	s := r.b[:n:n]
	r.b = r.b[n:]
	return s
}

func (r *cborReader) number() float64 {
	before := r.b
	major, n, _ := r.head()
	switch {
	case major == cborUint:
		return float64(n)
	case major == cborNegative:
		return -1 - float64(n)
	case major == cborTag:
		return r.number()
	case major == cborSimple && r.err == nil && before[0]&31 == 27:
		return math.Float64frombits(n)
	}
	r.fail()
	return 0
}

func (r *cborReader) skip() {
	if len(r.b) == 0 {
		r.fail()
		return
	}
	switch r.b[0] >> 5 {
	case cborMap:
		r.each(func(string) { r.skip() })
	case cborArray:
		r.items(r.skip)
	case cborBytes, cborText:
		r.string(r.b[0] >> 5)
	case cborTag:
		r.head()
		r.skip()
	default:
		r.head()
	}
}
