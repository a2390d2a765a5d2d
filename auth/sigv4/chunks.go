package sigv4

import (
	"bufio"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

const (
	maxLine         = 4096 // of a chunk header or a trailer
	maxTrailerLines = 16

	emptyDigest      = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	trailerSignature = "x-amz-trailer-signature"
)

// chunks decodes the aws-chunked encoding. Lines end with CRLF.
//
//	SIZE[;chunk-signature=SIGNATURE]    SIZE is hexadecimal
//	DATA
//	...
//	0[;chunk-signature=SIGNATURE]
//	[NAME:VALUE]                        one for each name in X-Amz-Trailer
//	[x-amz-trailer-signature:SIGNATURE]
//	an empty line
type chunks struct {
	from       *bufio.Reader
	signed     bool
	hasTrailer bool
	announced  []string // the values of X-Amz-Trailer
	trailer    http.Header
	chain      *chain // nil if signatures are not verified

	left      uint64 // bytes of the current chunk
	signature string // of the current chunk
}

func malformed(problem string) error {
	return &Error{codeMalformed, "The aws-chunked request body is malformed: " + problem + "."}
}

// Read returns the chunks' data. It must not be called after an error.
func (c *chunks) Read(p []byte) (int, error) {
	if c.left == 0 {
		if err := c.beginChunk(); err != nil {
			return 0, err
		}
		if c.left == 0 {
			return 0, c.finish()
		}
	}
	n, err := c.from.Read(p[:min(uint64(len(p)), c.left)])
	c.left -= uint64(n)
	c.chain.write(p[:n])
	if err == nil && c.left == 0 {
		err = c.endChunk()
	}
	return n, unexpected(err)
}

func unexpected(err error) error {
	if err == io.EOF {
		return io.ErrUnexpectedEOF
	}
	return err
}

// line returns the next line without its ending. It returns io.EOF only between lines.
func (c *chunks) line() (string, error) {
	line, err := c.from.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return "", malformed("a line is longer than " + strconv.Itoa(maxLine) + " bytes")
	case err != nil && len(line) > 0:
		return "", unexpected(err)
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(line), "\n"), "\r"), err
}

func (c *chunks) beginChunk() error {
	line, err := c.line()
	if err != nil {
		return unexpected(err)
	}
	size, signature, signed := strings.Cut(line, ";chunk-signature=")
	if c.left, err = strconv.ParseUint(size, 16, 63); err != nil {
		return malformed("a chunk does not begin with its size")
	}
	if signed != c.signed {
		return malformed("the chunks must have signatures if and only if X-Amz-Content-Sha256 says so")
	}
	c.signature = signature
	return nil
}

func (c *chunks) endChunk() error {
	line, err := c.line()
	switch {
	case err != nil:
		return err
	case line != "":
		return malformed("a chunk is longer than its size")
	}
	return c.chain.verifyChunk(c.signature)
}

// finish reads what follows the empty chunk, and returns io.EOF if all is in order.
func (c *chunks) finish() error {
	if err := c.chain.verifyChunk(c.signature); err != nil {
		return err
	}
	var missing []string
	for _, names := range c.announced {
		for name := range strings.SplitSeq(strings.ToLower(names), ",") {
			missing = append(missing, strings.TrimSpace(name))
		}
	}
	signature := ""
	for range maxTrailerLines {
		line, err := c.line()
		name, value, _ := strings.Cut(line, ":")
		name, value = strings.ToLower(name), strings.TrimSpace(value)
		switch at := slices.Index(missing, name); {
		case err == io.EOF:
			return c.endTrailer(missing, signature)
		case err != nil:
			return err
		case line == "": // clients differ in where they put empty lines
		case c.hasTrailer && c.signed && name == trailerSignature:
			signature = value
		case c.hasTrailer && at >= 0:
			missing = slices.Delete(missing, at, at+1)
			c.trailer.Set(name, value)
			c.chain.write([]byte(name + ":" + value + "\n"))
		default:
			return malformed("it has a trailer that X-Amz-Trailer does not announce")
		}
	}
	return malformed("its trailer has too many lines")
}

func (c *chunks) endTrailer(missing []string, signature string) error {
	if len(missing) > 0 {
		return malformed("it lacks a trailer that X-Amz-Trailer announces")
	}
	if c.hasTrailer {
		if err := c.chain.verify("-TRAILER", "", signature); err != nil {
			return err
		}
	}
	return io.EOF
}

// chain verifies the signatures of chunks. Each covers the one before, and the first covers the
// request's, so that no chunk can be dropped, moved or reused. A nil chain accepts everything.
type chain struct {
	key      signingKey
	context  string // the request's time and scope
	previous string
	hash     hash.Hash // of what the next signature covers
}

func (c *chain) write(p []byte) {
	if c != nil {
		c.hash.Write(p)
	}
}

func (c *chain) verifyChunk(signature string) error {
	return c.verify("-PAYLOAD", emptyDigest+"\n", signature)
}

func (c *chain) verify(kind, prefix, signature string) error {
	if c == nil {
		return nil
	}
	text := algorithm + kind + "\n" + c.context + "\n" + c.previous + "\n" + prefix + hex.EncodeToString(c.hash.Sum(nil))
	c.hash.Reset()
	c.previous = hex.EncodeToString(mac(c.key[:], []byte(text)))
	if subtle.ConstantTimeCompare([]byte(c.previous), []byte(signature)) != 1 {
		return invalid(messageWrong)
	}
	return nil
}
