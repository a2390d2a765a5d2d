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
		return nil, fmt.Errorf("the record is not compressed by gzip: %w", err)
	}
	unpacked, err := io.ReadAll(io.LimitReader(in, mostUnpacked+1))
	if err != nil {
		return unpacked, fmt.Errorf("the record cannot be decompressed: %w", err)
	}
	if len(unpacked) > mostUnpacked {
		return unpacked, fmt.Errorf("the record has more than %d bytes when it is decompressed", mostUnpacked)
	}
	return unpacked, nil
}
