// Package matroska reads a Matroska stream cluster by cluster, and writes the few elements that are
// needed to put clusters together again. A size that the input declares never allocates memory.
//
// A cluster's "blocks" are its SimpleBlock and BlockGroup elements, as [Reader.NextBlock] copies them.
// [Header.Raw], [Header.AppendCluster] and the blocks make a playable document.
package matroska

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"time"
)

// Limits of the input.
const (
	MaxClusterBytes = 50_000_000
	MaxFrames       = 1 << 16 // in a cluster
	MaxHeaderBytes  = 64 << 10
	MaxTagBytes     = 64 << 10 // between two clusters
	MaxTracks       = 3

	// These keep sums of times from overflowing.
	maxTime     = 1 << 62 // the year 2116
	maxDuration = 1 << 52 // 52 days
)

// Faults of the input wrap one of these. Errors of the caller's reader and writer are returned unchanged.
var (
	ErrInvalid       = errors.New("invalid Matroska")
	ErrTruncated     = errors.New("the Matroska data is truncated")
	ErrTooLarge      = errors.New("a cluster exceeds 50 MB or 65,536 frames")
	ErrUnknownTrack  = errors.New("a block belongs to a track that is not in the header")
	ErrTooManyTracks = errors.New("there are more than 3 tracks")
	ErrTooManyTags   = errors.New("the tags before a cluster exceed 64 KiB")
)

// Cluster is what precedes the blocks of a cluster.
type Cluster struct {
	Header *Header // the same pointer until a repeated header differs
	Tags   []byte  // the Tags elements since the previous cluster, except those with only AWS_KINESISVIDEO_ tags
	Time   time.Duration
	Size   int64 // as declared, or -1
}

// Reader reads one or more concatenated documents. It never waits for more input than a call needs.
// It must not be used after an error other than io.EOF.
type Reader struct {
	source
	parts      headerParts
	segmentEnd int64 // not beyond pos if the size is unknown

	cluster      Cluster
	inCluster    bool
	clusterStart int64
	frames       int // in the cluster so far

	// The position of the last block's first frame, and the sizes of its frames.
	framesAt   int64
	frameSizes []int64
}

// NewReader returns a Reader with a buffer of 32 KiB.
func NewReader(r io.Reader) *Reader {
	return &Reader{source: source{r: r, buf: make([]byte, bufferBytes)}}
}

// NextCluster skips any unread blocks and reads up to the next cluster's timestamp. It returns io.EOF at
// the end of well-formed input.
func (r *Reader) NextCluster() (Cluster, error) {
	for r.inCluster {
		if _, err := r.NextBlock(io.Discard); err != nil && err != io.EOF {
			return Cluster{}, err
		}
	}
	r.cluster.Tags = nil
	for !r.atEOF() || r.pos < r.segmentEnd {
		e, err := r.peek()
		switch {
		case r.pos == 0 && !bytes.HasPrefix([]byte("\x1A\x45\xDF\xA3"), r.unread[:min(4, len(r.unread))]):
			err = r.invalid("no EBML header")
		case err == nil && e.id == idCluster:
			err = r.enterCluster(e)
			return r.cluster, err
		case err == nil:
			err = r.readOutsideCluster(e)
		}
		if err != nil {
			return Cluster{}, err
		}
	}
	return Cluster{}, io.EOF
}

func (r *Reader) readOutsideCluster(e element) error {
	switch e.id {
	case idEBML:
		r.parts = headerParts{}
		return r.readHeaderPart(e, &r.parts.ebml)
	case idInfo:
		return r.readHeaderPart(e, &r.parts.info)
	case idTracks:
		return r.readHeaderPart(e, &r.parts.tracks)
	case idSegment:
		r.take(e.head)
		r.segmentEnd = r.pos + e.size
		return nil
	case idTags:
		return r.readTags(e)
	case idSeekHead, idCues, idChapters, idAttachments, idVoid, idCRC:
		return r.copyTo(io.Discard, e.total())
	}
	// Skipping it could silently drop any amount of damaged input.
	return r.invalid("unexpected element")
}

func (r *Reader) readHeaderPart(e element, part *[]byte) error {
	if e.size > MaxHeaderBytes {
		return errLargeHeader
	}
	var content bytes.Buffer
	r.take(e.head)
	err := r.copyTo(&content, e.size)
	*part, r.parts.changed = content.Bytes(), true
	return err
}

func (r *Reader) readTags(e element) error {
	before := int64(len(r.cluster.Tags))
	if before+e.total() > MaxTagBytes {
		return ErrTooManyTags
	}
	tags := bytes.NewBuffer(r.cluster.Tags)
	if err := r.copyTo(tags, e.total()); err != nil {
		return err
	}
	keep := false
	err := checkTags(tags.Bytes()[before+e.head:], 0, &keep)
	if keep {
		r.cluster.Tags = tags.Bytes()
	}
	return err
}

// checkTags keeps malformed tags from being stored, where they would stop consumers' parsers. It sets keep
// unless all tags are AWS's, such as end markers and fragment numbers, which are wrong in another upload.
func checkTags(content []byte, depth int, keep *bool) error {
	if depth > 16 {
		return fmt.Errorf("%w: tags are nested more than 16 deep", ErrInvalid)
	}
	return eachChild(content, func(id uint64, content []byte) error {
		if id == idTag || id == idSimpleTag {
			return checkTags(content, depth+1, keep)
		}
		*keep = *keep || id == idTagName && !bytes.HasPrefix(content, []byte("AWS_KINESISVIDEO_"))
		return nil
	})
}

func (r *Reader) enterCluster(e element) error {
	if r.parts.changed {
		h, err := r.parts.parse()
		if err != nil {
			return err
		}
		if r.cluster.Header == nil || !bytes.Equal(h.Raw, r.cluster.Header.Raw) {
			r.cluster.Header = h
		}
		r.parts.changed = false
	}
	if e.size > MaxClusterBytes {
		return ErrTooLarge
	}
	r.take(e.head)
	r.cluster.Size, r.clusterStart, r.frames = e.size, r.pos, 0
	e, err := r.peekInCluster()
	switch {
	case err == io.EOF && r.cluster.Size == unknownSize && r.atEOF():
		return r.need(1)
	case err != nil && err != io.EOF:
		return err
	case err != nil || e.id != idTimestamp:
		return r.invalid("cluster without a leading timestamp")
	}
	ticks, err := r.peekUint(e)
	if err != nil {
		return err
	}
	if ticks > uint64(maxTime/r.cluster.Header.Scale) {
		return r.invalid("timestamp out of range")
	}
	r.take(e.total())
	r.cluster.Time, r.inCluster = time.Duration(ticks)*r.cluster.Header.Scale, true
	return nil
}

// peekInCluster skips to the cluster's next timestamp or block, or returns io.EOF at its end.
func (r *Reader) peekInCluster() (element, error) {
	for {
		used, open := r.pos-r.clusterStart, r.cluster.Size == unknownSize
		if used == r.cluster.Size || open && r.pos >= r.segmentEnd && r.atEOF() {
			return element{}, io.EOF
		}
		e, err := r.peek()
		switch {
		case open && endsCluster(e.id):
			return e, io.EOF
		case err != nil:
			return e, err
		case !open && used+e.total() > r.cluster.Size:
			return e, r.invalid("element larger than its cluster")
		case !isPadding(e.id) && e.id != idTimestamp && e.id != idSimpleBlock && e.id != idGroup:
			return e, r.invalid("unexpected element in a cluster")
		case used+e.total() > MaxClusterBytes:
			return e, ErrTooLarge
		case !isPadding(e.id):
			return e, nil
		}
		if err := r.copyTo(io.Discard, e.total()); err != nil {
			return e, err
		}
	}
}

// isPadding reports whether an element loses its meaning when its cluster is moved.
func isPadding(id uint64) bool {
	return id == idVoid || id == idCRC || id == idPosition || id == idPrevSize || id == idSilent
}

func endsCluster(id uint64) bool {
	switch id {
	case idCluster, idTags, idEBML, idSegment, idInfo, idTracks, idSeekHead, idCues, idChapters, idAttachments:
		return true
	}
	return false
}
