package postgres

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf16"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/delivery/destination"
)

// encodeFailures returns the value of the column runnel_deliveries.failed. It is JSON in ASCII,
// because messages quote records and the encoding of the database may lack their characters.
func encodeFailures(failed []destination.Failure) ([]byte, error) {
	text, err := json.Marshal(failed)
	if err != nil {
		return nil, err
	}
	ascii := make([]byte, 0, len(text))
	for _, r := range string(text) {
		if r < 0x80 {
			ascii = append(ascii, byte(r))
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			ascii = fmt.Appendf(ascii, `\u%04x`, unit)
		}
	}
	return ascii, nil
}

// earlierFailures returns the failures that were stored when a batch of so many records was
// committed. The result is not nil.
func (d *Destination) earlierFailures(ctx context.Context, c *pgconn.PgConn, b *destination.Batch, records int) ([]destination.Failure, error) {
	// This is the only response that grows with the batch. A function may have dropped other
	// records the first time, so the count is not exact.
	const extraRecords, maxLimit = 10_000, 1 << 30
	c.Frontend().SetMaxBodyLen(int(min(maxResponseBytes+2*b.Bytes+2*maxMessageBytes*int64(records), maxLimit)))
	result := c.ExecParams(ctx, "SELECT failed FROM "+d.notes+" WHERE source = $1 AND batch = $2", d.key(b), nil, nil, nil)
	if !result.NextRow() || len(result.Values()) != 1 {
		_, err := result.Close()
		return nil, errors.Join(err, fmt.Errorf("the row of the batch is missing from %s", d.notes))
	}
	failed := []destination.Failure{}
	if text := result.Values()[0]; text != nil {
		in := json.NewDecoder(bytes.NewReader(text))
		_, err := in.Token()
		for err == nil && in.More() && len(failed) < records+extraRecords {
			var f struct {
				Record        destination.ID
				Code, Message string
			}
			err = in.Decode(&f)
			failed = append(failed, destination.Failure{Record: f.Record, Code: f.Code, Message: f.Message})
		}
		if err != nil || in.More() {
			return nil, errors.Join(err, fmt.Errorf("the row of the batch in %s is not valid", d.notes))
		}
	}
	_, err := result.Close()
	return failed, err
}
