package iceberg

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	"github.com/runnel-io/runnel/delivery/destination"
)

// files finds where the file of an URL is, and what it is called there.
type files func(url string) (Store, string, error)

// fileOf names a file after its content.
func fileOf(dir, batch, end string, content []byte) file {
	return file{location: fmt.Sprintf("%s/%s-%.8x%s", dir, batch, sha256.Sum256(content), end), bytes: int64(len(content))}
}

func (in files) write(ctx context.Context, url string, content []byte) error {
	store, name, err := in(url)
	if err != nil {
		return err
	}
	return store.Put(ctx, destination.Object{Name: name, Write: func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	}})
}

func (in files) read(ctx context.Context, url string) ([]byte, error) {
	store, name, err := in(url)
	if err != nil {
		return nil, err
	}
	return store.Get(ctx, name, maxListBytes)
}
