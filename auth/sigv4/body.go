package sigv4

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"strconv"
)

// Values of X-Amz-Content-Sha256 that announce a body in the aws-chunked encoding.
const (
	signedChunks         = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	signedChunksTrailer  = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
	unsignedChunkTrailer = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
)

// Codes of the errors of a Body, as S3 spells them.
const (
	codeDigest    = "XAmzContentSHA256Mismatch"
	codeLength    = "IncompleteBody"
	codeMalformed = "InvalidRequest"
)

var (
	errDigest = &Error{codeDigest, "The provided 'x-amz-content-sha256' header does not match what was computed."}
	errLength = &Error{codeLength, "The request body is not as long as its headers say."}
)

// Body reads the body of a request without holding it in memory, and checks it against what the
// headers declare: a SHA-256 digest, or chunks with signatures. It removes the aws-chunked encoding.
//
// The bytes that Read returns are unverified until it has returned io.EOF. If the length is known,
// Read withholds the last of them until the whole body is verified, so io.ReadFull fails too.
type Body struct {
	// Trailer has the trailing headers of an aws-chunked body once Read has returned io.EOF.
	Trailer http.Header

	from     io.Reader
	declared string    // X-Amz-Content-Sha256, or ""
	digest   hash.Hash // nil unless declared is a digest
	chunks   *chunks   // nil unless the body is aws-chunked
	length   int64
	read     int64
	err      error

	lengthLost bool // Content-Length is signed but did not arrive, so only reading the body can supply it
}

// NewBody returns the body of r, which is a request to the service with that signing name.
func NewBody(r *http.Request, service string) (*Body, error) {
	s, _ := Read(r) // an unsigned request can declare a digest too
	b := &Body{from: r.Body, declared: s.payloadHash(r), length: r.ContentLength}
	if isPutMedia(r, service) {
		return b.asMedia()
	}
	switch b.declared {
	case "":
		if s.query != nil && service == serviceS3 {
			b.declared = unsigned // a presigned URL is made before its body is known
		}
	case unsigned:
	case signedChunks, signedChunksTrailer, unsignedChunkTrailer:
		b.Trailer, b.length = http.Header{}, -1
		b.chunks = &chunks{
			from: bufio.NewReaderSize(r.Body, maxLine), signed: b.declared != unsignedChunkTrailer,
			hasTrailer: b.declared != signedChunks, announced: r.Header.Values("X-Amz-Trailer"), trailer: b.Trailer,
		}
		b.from = b.chunks
		if text := r.Header.Get("X-Amz-Decoded-Content-Length"); text != "" {
			n, err := strconv.ParseUint(text, 10, 63)
			if err != nil {
				return nil, &Error{codeMalformed, "X-Amz-Decoded-Content-Length must be a number of bytes."}
			}
			b.length = int64(n)
		}
	default:
		if digest, err := hex.DecodeString(b.declared); err != nil || len(digest) != sha256.Size {
			return nil, &Error{codeMalformed, "X-Amz-Content-Sha256 must be a SHA-256 digest in hexadecimal, " +
				unsigned + ", " + signedChunks + ", " + signedChunksTrailer + " or " + unsignedChunkTrailer + "."}
		}
		b.digest = sha256.New()
	}
	b.lengthLost = r.ContentLength < 0 && b.chunks == nil && s.Covers("content-length")
	return b, nil
}

// Declared reports whether the headers say what the signature covers of the body. If they do not,
// the signature covers the body's digest, and cannot be verified before all of the body is read.
// The same holds if it covers a Content-Length that was removed on the way.
func (b *Body) Declared() bool { return b.declared != "" && !b.lengthLost }

// Len returns the number of bytes that Read returns in all, or -1 if that is unknown.
func (b *Body) Len() int64 { return b.length }

// Err returns the error that Read has returned, if any.
func (b *Body) Err() error { return b.err }

// Read implements io.Reader. A body that is malformed or does not match gives an *Error.
func (b *Body) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	n := b.next(p)
	for b.err == nil && b.read == b.length {
		b.next(make([]byte, 1)) // must find the end
	}
	if b.err != nil && b.err != io.EOF {
		n = 0
	}
	return n, b.err
}

// next reads once, and sets b.err at the end of the body.
func (b *Body) next(p []byte) int {
	n, err := b.from.Read(p)
	b.read += int64(n)
	if b.digest != nil {
		b.digest.Write(p[:n])
	}
	switch {
	case errors.Is(err, io.ErrUnexpectedEOF), b.length >= 0 && (b.read > b.length || err == io.EOF && b.read < b.length):
		err = errLength
	case err == io.EOF && b.digest != nil && hex.EncodeToString(b.digest.Sum(nil)) != b.declared:
		err = errDigest
	}
	b.err = err
	return n
}

// VerifyStream is Verify for a request whose body has not been read. body must be Declared; from
// then on it also verifies the signatures of its chunks.
func (v *Verifier) VerifyStream(s *Signature, r *http.Request, body *Body, t Terms) error {
	if !body.Declared() {
		return &Error{codeMalformed, "The request has no X-Amz-Content-Sha256 header."}
	}
	sc, stamp, err := v.verify(s, r, int(r.ContentLength), body.declared, t)
	if err == nil && body.chunks != nil && body.chunks.signed {
		body.chunks.chain = &chain{
			key: derive(sc), context: stamp + "\n" + s.credential[len(s.AccessKeyID)+1:], previous: s.signature, hash: sha256.New(),
		}
	}
	return err
}
