package backup

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
)

// Piece names a file of rows.
type Piece struct {
	SHA256 string `json:"sha256"` // of the file, in hex
	Bytes  int64  `json:"bytes"`  // of the file
	Rows   int64  `json:"rows"`
	// After is set if the piece extends an earlier copy of its segment, to that copy's last position.
	After uint64 `json:"after,omitempty"`
}

// name is where the file is.
func (p Piece) name() string { return dataPrefix + p.SHA256[:2] + "/" + p.SHA256 }

// ErrDamaged is matched when a file is not what was written; the error names it.
var ErrDamaged = errors.New("the backup is corrupt")

const (
	dataPrefix = "data/"
	pieceMagic = "RNLB\x01"
	// PieceBytes is about how large a piece becomes. It may be larger by one row.
	PieceBytes = 8 << 20
)

// AppendRow appends a row as pieces hold it: uvarint length of key and of value,
// key, value.
func AppendRow(dst, k, v []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(k)))
	dst = binary.AppendUvarint(dst, uint64(len(v)))
	return append(append(dst, k...), v...)
}

// EachRow reads what AppendRow has appended.
func EachRow(rows []byte, each func(k, v []byte) error) error {
	for len(rows) > 0 {
		kl, n := binary.Uvarint(rows)
		if n <= 0 {
			return errors.New("truncated row")
		}
		vl, m := binary.Uvarint(rows[n:])
		if m <= 0 {
			return errors.New("truncated row")
		}
		rows = rows[n+m:]
		if left := uint64(len(rows)); kl > left || vl > left-kl {
			return errors.New("truncated row")
		}
		if err := each(rows[:kl], rows[kl:kl+vl]); err != nil {
			return err
		}
		rows = rows[kl+vl:]
	}
	return nil
}

// seal makes the file of rows, and tells what to call it.
func seal(rows []byte) (Piece, []byte, error) {
	file := append(make([]byte, 0, len(pieceMagic)+len(rows)), pieceMagic...)
	file = append(file, rows...)
	p := Piece{SHA256: hash(file), Bytes: int64(len(file))}
	err := EachRow(rows, func(_, _ []byte) error { p.Rows++; return nil })
	return p, file, err
}

func hash(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// ReadPiece reads a piece and checks all of it before it tells any row.
func ReadPiece(ctx context.Context, from Place, p Piece, each func(k, v []byte) error) error {
	file, err := from.Get(ctx, p.name())
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("%w: file %s is missing", ErrDamaged, p.name())
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", p.name(), err)
	}
	if hash(file) != p.SHA256 || int64(len(file)) != p.Bytes {
		return fmt.Errorf("%w: file %s does not match its recorded size or checksum", ErrDamaged, p.name())
	}
	if len(file) < len(pieceMagic) || string(file[:len(pieceMagic)]) != pieceMagic {
		return fmt.Errorf("file %s has a format version that this binary does not support", p.name())
	}
	rows := int64(0)
	err = EachRow(file[len(pieceMagic):], func(k, v []byte) error {
		rows++
		return each(k, v)
	})
	if err == nil && rows != p.Rows {
		err = fmt.Errorf("%w: it has %d rows, not %d", ErrDamaged, rows, p.Rows)
	}
	if err != nil {
		return fmt.Errorf("file %s: %w", p.name(), err)
	}
	return nil
}

func isHash(s string) bool {
	b, err := hex.DecodeString(s)
	return err == nil && len(b) == sha256.Size
}
