package processing

import (
	"bytes"
	"fmt"
	"io"

	"github.com/klauspost/compress/gzip"
)

// gunzip decompresses a record. With an error it returns the bytes produced so far, so that the
// caller can count the work.
func gunzip(data []byte) ([]byte, error) {
	in, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, fmt.Errorf("the record is not gzip-compressed: %w", err)
	}
	unpacked, err := io.ReadAll(io.LimitReader(in, mostUnpacked+1))
	if err != nil {
		return unpacked, fmt.Errorf("the record cannot be decompressed: %w", err)
	}
	if len(unpacked) > mostUnpacked {
		return unpacked, fmt.Errorf("the decompressed record is larger than %d bytes", mostUnpacked)
	}
	return unpacked, nil
}
