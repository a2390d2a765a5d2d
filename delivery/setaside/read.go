package setaside

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/stream"
)

// Which are the objects that are looked for.
type Which struct {
	Kind  string    // their category; "" is any
	Since time.Time // when the first record of an object arrived, at least
	After string    // the object before, "" at the beginning
}

// Next finds the next object that an Output has written for the delivery stream, by this
// version or another with the same prefix; "" if there is none.
func (o *Output) Next(ctx context.Context, w Which) (name string, err error) {
	a, err := o.archive()
	if err != nil {
		return "", err
	}
	for name, err := range a.List(ctx, o.names.FailuresBelow(), w.After) {
		if err != nil {
			return "", fmt.Errorf("list the error output: %w", err)
		}
		kind, arrived, ok := o.names.Failed(name)
		if ok && (w.Kind == "" || w.Kind == kind) && !arrived.Before(w.Since.Truncate(time.Second)) && !o.foreign(ctx, name) {
			return name, nil
		}
	}
	return "", nil
}

var errForeign = errors.New("the record belongs to a delivery stream of the same name in another region or account")

// checkOwner returns an error unless a line with the given owner belongs to o.
func (o *Output) checkOwner(line Owner) error {
	switch {
	case line.Account != o.owner.Account, line.Region != "" && line.Region != o.owner.Region:
		return errForeign
	case line.Region == "" && o.namesake != "":
		return fmt.Errorf(`the record has no region, and delivery stream %s uses the same bucket; add its owner's "region" to each line`, o.namesake)
	}
	return nil
}

// foreign reports whether an object is another owner's, or was removed by its owner after it was
// listed. An object that cannot be read is not foreign, so that the caller reports it.
func (o *Output) foreign(ctx context.Context, name string) bool {
	for _, err := range o.Records(ctx, name) {
		return errors.Is(err, errForeign) || errors.Is(err, fs.ErrNotExist)
	}
	return false
}

func (o *Output) archive() (destination.Archive, error) {
	if a, ok := o.store.(destination.Archive); ok {
		return a, nil
	}
	return nil, errors.New("the bucket's store does not support listing and reading objects")
}

// Records are those of an object. They are read anew each time, one after the other.
func (o *Output) Records(ctx context.Context, name string) destination.Records {
	return recordsOf(o.Letters(ctx, name))
}

// Letter is a dead-lettered record with the reason for its failure.
type Letter struct {
	destination.Record
	Code, Message string
}

func recordsOf(letters iter.Seq2[Letter, error]) destination.Records {
	return func(yield func(destination.Record, error) bool) {
		letters(func(l Letter, err error) bool { return yield(l.Record, err) })
	}
}

// Letters is Records with the reasons.
func (o *Output) Letters(ctx context.Context, name string) iter.Seq2[Letter, error] {
	return o.LettersAfter(ctx, name, 0)
}

// LettersAfter is Letters without the first lines, which it does not decode. The object must have one
// document on each line, as Put writes it.
func (o *Output) LettersAfter(ctx context.Context, name string, lines int) iter.Seq2[Letter, error] {
	return func(yield func(Letter, error) bool) {
		a, err := o.archive()
		if err != nil {
			yield(Letter{}, err)
			return
		}
		in, err := a.Open(ctx, name)
		if err != nil {
			yield(Letter{}, err)
			return
		}
		defer in.Close()
		rest, err := skipLines(in, lines)
		if err != nil {
			yield(Letter{}, fmt.Errorf("%s: %w", name, err))
			return
		}
		for r, err := range readLetters(rest, o, lines+1) {
			if err != nil {
				err = fmt.Errorf("%s: %w", name, err)
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}

// skipLines returns what follows the first lines, which is nothing if there are fewer.
func skipLines(in io.Reader, lines int) (io.Reader, error) {
	rest := bufio.NewReader(in)
	for lines > 0 {
		switch _, err := rest.ReadSlice('\n'); {
		case err == nil:
			lines--
		case errors.Is(err, io.EOF):
			return rest, nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
	return rest, nil
}

// Remove removes an object whose records are somewhere else now.
func (o *Output) Remove(ctx context.Context, name string) error {
	a, err := o.archive()
	if err != nil {
		return err
	}
	return a.Remove(ctx, name)
}

// Limits on an object that is read. Anyone who can write to the bucket can put one there.
const (
	maxDocumentBytes = 32 << 20 // the largest record or part has 16 MiB, before base64
	maxDocuments     = 5_000_000
)

var (
	errDocumentBytes = fmt.Errorf("the line is longer than %d MiB", maxDocumentBytes>>20)
	errDocuments     = fmt.Errorf("the object has more than %d records; split it", maxDocuments)
)

// Read returns the records of an object that Put has written, as they were then.
func Read(in io.Reader) destination.Records { return read(in, nil) }

// read is Read, but a line of another owner is an error unless owner is nil.
func read(in io.Reader, owner *Output) destination.Records {
	return recordsOf(readLetters(in, owner, 1))
}

// reason is a string that accepts any JSON value, because a retry must not fail on a member that it does not use.
type reason string

func (r *reason) UnmarshalJSON(value []byte) error {
	if json.Unmarshal(value, (*string)(r)) != nil {
		*r = reason(value)
	}
	return nil
}

func readLetters(in io.Reader, owner *Output, firstLine int) iter.Seq2[Letter, error] {
	return func(yield func(Letter, error) bool) {
		limited := &io.LimitedReader{R: in}
		documents := json.NewDecoder(limited)
		for n, read := firstLine, int64(0); ; n++ {
			// The decoder reads ahead, and what it holds already counts toward this document.
			allowed := documents.InputOffset() + maxDocumentBytes - read
			limited.N = allowed
			var d struct {
				Data      []byte `json:"rawData"`
				ID        string `json:"recordId"`
				Key       string `json:"partitionKey"`
				ArrivedMs int64  `json:"arrivalTimestamp"`
				Unopened  bool   `json:"producerEncoded"`
				Owner

				Code        reason `json:"errorCode"`
				Message     reason `json:"errorMessage"`
				LastCode    reason `json:"lastErrorCode"`
				LastMessage reason `json:"lastErrorMessage"`
			}
			err := documents.Decode(&d)
			read += allowed - limited.N
			switch {
			case err != nil && limited.N <= 0:
				err = errDocumentBytes
			case errors.Is(err, io.EOF):
				return
			case n > maxDocuments:
				err = errDocuments
			case err == nil && owner != nil:
				err = owner.checkOwner(d.Owner)
			}
			r := destination.Record{Data: d.Data, PartitionKey: d.Key, ArrivedMs: d.ArrivedMs, Unopened: d.Unopened}
			if err == nil {
				r.ID, err = parseID(d.ID)
			}
			if err != nil {
				err = fmt.Errorf("cannot read line %d as a dead-lettered record: %w", n, err)
			}
			letter := Letter{r, string(cmp.Or(d.Code, d.LastCode)), string(cmp.Or(d.Message, d.LastMessage))}
			if !yield(letter, err) || err != nil {
				return
			}
		}
	}
}

// parseID is the inverse of destination.ID.String.
func parseID(text string) (id destination.ID, err error) {
	sequence, rest, _ := strings.Cut(text, ".")
	sub, part, isPart := strings.Cut(rest, ".")
	if id.Sequence, err = stream.ParseSequence(sequence); err == nil {
		id.Sub, err = strconv.Atoi(sub)
	}
	if err == nil && isPart {
		id.Part, err = strconv.Atoi(part)
	}
	if err == nil && (id.Sub < 0 || id.Part < 0) {
		err = fmt.Errorf("recordId %.100q has a negative number", text)
	}
	return id, err
}
