package matroska

import (
	"fmt"
	"io"
	"math/bits"
)

// Element IDs, from RFC 8794 and RFC 9559.
const (
	idEBML, idDocType, idVoid, idCRC                          = 0x1A45DFA3, 0x4282, 0xEC, 0xBF
	idSegment, idSeekHead, idCues, idChapters, idAttachments  = 0x18538067, 0x114D9B74, 0x1C53BB6B, 0x1043A770, 0x1941A469
	idInfo, idScale, idDuration                               = 0x1549A966, 0x2AD7B1, 0x4489
	idTracks, idTrackEntry, idTrackNumber, idTrackType        = 0x1654AE6B, 0xAE, 0xD7, 0x83
	idCodecID, idCodecPrivate, idDefaultDuration, idEncodings = 0x86, 0x63A2, 0x23E383, 0x6D80
	idCodecDelay                                              = 0x56AA
	idCluster, idTimestamp, idPosition, idPrevSize, idSilent  = 0x1F43B675, 0xE7, 0xA7, 0xAB, 0x5854
	idSimpleBlock, idGroup, idBlock, idBlockDuration, idRef   = 0xA3, 0xA0, 0xA1, 0x9B, 0xFB
	idTags, idTag, idSimpleTag, idTagName, idTagString        = 0x1254C367, 0x7373, 0x67C8, 0x45A3, 0x4487
)

const (
	unknownSize = -1
	bufferBytes = 32 << 10
)

// element describes the element at the position of a source.
type element struct {
	id   uint64
	head int64 // bytes of ID and size
	size int64 // bytes of content, or unknownSize
}

func (e element) total() int64 { return e.head + e.size }

// source is buffered input. Unlike bufio.Reader, it can also read a slice in place.
type source struct {
	r      io.Reader
	buf    []byte
	unread []byte
	pos    int64
	err    error // what follows unread
}

func sourceOf(data []byte) source { return source{unread: data, err: io.EOF} }

func (s *source) invalid(problem string) error {
	return fmt.Errorf("%w: %s at byte %d", ErrInvalid, problem, s.pos)
}

// need waits until n bytes, at most bufferBytes, are unread.
func (s *source) need(n int64) error {
	for int64(len(s.unread)) < n {
		if s.err == io.EOF {
			return fmt.Errorf("%w after %d bytes", ErrTruncated, s.pos+int64(len(s.unread)))
		} else if s.err != nil {
			return s.err
		}
		kept := copy(s.buf, s.unread)
		read, err := s.r.Read(s.buf[kept:])
		s.unread, s.err = s.buf[:kept+read], err
	}
	return nil
}

func (s *source) atEOF() bool { return s.need(1) != nil && s.err == io.EOF }

// take consumes n unread bytes.
func (s *source) take(n int64) []byte {
	taken := s.unread[:n:n]
	s.unread, s.pos = s.unread[n:], s.pos+n
	return taken
}

func (s *source) copyTo(w io.Writer, n int64) error {
	for n > 0 {
		if err := s.need(1); err != nil {
			return err
		}
		piece := s.take(min(n, int64(len(s.unread))))
		if _, err := w.Write(piece); err != nil {
			return err
		}
		n -= int64(len(piece))
	}
	return nil
}

// peek decodes the next element's ID and size. The ID is set even if the size is missing.
func (s *source) peek() (e element, err error) {
	if err := s.need(1); err != nil {
		return e, err
	}
	idBytes := vintBytes(s.unread[0])
	if idBytes > 4 {
		return e, s.invalid("bad element ID")
	}
	if err := s.need(idBytes); err != nil {
		return e, err
	}
	e.id = bigEndian(s.unread[:idBytes])
	if err := s.need(idBytes + 1); err != nil {
		return e, err
	}
	e.head = idBytes + vintBytes(s.unread[idBytes])
	if err := s.need(e.head); err != nil {
		return e, err
	}
	size, n := vint(s.unread[idBytes:])
	if e.size = size; size == 1<<(7*n)-1 {
		e.size = unknownSize
	}
	if n == 0 || e.size == unknownSize && e.id != idSegment && e.id != idCluster {
		return e, s.invalid("bad element size")
	}
	return e, nil
}

// peekUint returns the value of the next element, which is e.
func (s *source) peekUint(e element) (uint64, error) {
	if e.size > 8 {
		return 0, s.invalid("integer of more than 8 bytes")
	}
	if err := s.need(e.total()); err != nil {
		return 0, err
	}
	return bigEndian(s.unread[e.head:e.total()]), nil
}

func vintBytes(first byte) int64 { return int64(bits.LeadingZeros8(first)) + 1 }

// vint decodes a variable-length integer. Its length n is 0 if b does not begin with one.
func vint(b []byte) (value, n int64) {
	if len(b) == 0 || b[0] == 0 || int64(len(b)) < vintBytes(b[0]) {
		return 0, 0
	}
	n = vintBytes(b[0])
	return int64(bigEndian(b[:n]) &^ (1 << (7 * n))), n
}

func bigEndian(b []byte) (v uint64) {
	for _, c := range b {
		v = v<<8 | uint64(c)
	}
	return v
}

// eachChild visits the elements in the content of a master element.
func eachChild(content []byte, visit func(id uint64, content []byte) error) error {
	for s := sourceOf(content); len(s.unread) > 0; {
		e, err := s.peek()
		if err != nil || e.size == unknownSize || e.total() > int64(len(s.unread)) {
			return fmt.Errorf("%w: malformed header or tags", ErrInvalid)
		}
		if err := visit(e.id, s.take(e.total())[e.head:]); err != nil {
			return err
		}
	}
	return nil
}
