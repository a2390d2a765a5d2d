package launch

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"os"

	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/internal/exec/procpool"
	"github.com/runnel-io/runnel/service/internal/lake"
)

// maxCodeBytes limits the objects of one program together.
const maxCodeBytes = 512 << 20

// Pins maps the URLs of objects to their SHA-256, in hexadecimal.
type Pins map[string]string

// Pin reads objects with the caller's rights. The caller must have passed MayUpload. With an error, it
// returns the pins of the objects before the one that failed.
func (l *Launcher) Pin(ctx context.Context, caller *auth.Caller, urls ...string) (pins Pins, err error) {
	code := l.openCode(caller)
	defer code.Close()
	pins = Pins{}
	for _, url := range urls {
		if pins[url], err = code.copy(ctx, io.Discard, url); err != nil {
			delete(pins, url)
			return pins, err
		}
	}
	return pins, nil
}

// fetch copies the job's objects. It checks the bytes that it writes, so a concurrent upload cannot slip through.
func (j *job) fetch(ctx context.Context, dir *os.Root) error {
	code := j.openCode(cmp.Or(j.Role, &j.Owner).Caller(j.Realm))
	defer code.Close()
	const remedy = "A caller with runnel:UploadFunctionCode must start the job, or update the job, trigger or pipeline that names the object."
	var disk procpool.DiskGuard
	for _, o := range j.objects {
		if j.Pins[o.url] == "" {
			return invalid("The checksum of %s is not pinned. %s", o.url, remedy)
		}
		file, err := dir.OpenFile(o.file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o700)
		if err != nil {
			return err
		}
		sum, err := code.copy(ctx, disk.Writer(file), o.url)
		if err := cmp.Or(err, file.Close()); err != nil {
			return err
		}
		if sum != j.Pins[o.url] {
			return invalid("%s has changed since its checksum was pinned. %s", o.url, remedy)
		}
	}
	return nil
}

type codeReader struct {
	*lake.View
	leftBytes int64
}

func (l *Launcher) openCode(caller *auth.Caller) *codeReader {
	owner := caller.AsOwner()
	return &codeReader{l.cfg.Lake.For(owner.Account, func(action, resource string) error {
		if !l.env.Strict {
			return nil
		}
		return l.env.Guard.Authorize(&owner, action, resource)
	}), maxCodeBytes}
}

// copy writes an object to w, and returns its checksum.
func (c *codeReader) copy(ctx context.Context, w io.Writer, url string) (string, error) {
	at, err := lake.Parse(url)
	if err != nil {
		return "", err
	}
	content, err := c.Open(ctx, at)
	if err != nil {
		return "", err
	}
	defer content.Close()
	hash := sha256.New()
	n, err := io.Copy(io.MultiWriter(w, hash), io.LimitReader(content, c.leftBytes+1))
	if c.leftBytes -= n; c.leftBytes < 0 {
		return "", invalid("With %s, the job's files exceed %d MiB. An operator can provide large jars with --spark-jars.", url, maxCodeBytes>>20)
	}
	return hex.EncodeToString(hash.Sum(nil)), err
}
