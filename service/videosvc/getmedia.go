package videosvc

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/internal/lib/matroska"
	"github.com/runnel-io/runnel/service/videosvc/internal/store"
	"github.com/runnel-io/runnel/stream"
)

// followTimeout ends GetMedia on an idle stream, as AWS's clients expect. Fragments are sent whole, so it
// must exceed their duration.
const followTimeout = maxFragmentDuration + 5*time.Second

var errCaughtUp = errors.New("no new fragments")

// download is a response of chunks: Matroska documents with one fragment each. The server aborts a
// response whose handler fails, so that it cannot look complete.
type download struct {
	*Service

	stream *store.Stream
	w      http.ResponseWriter
	rate   pacer
	open   func(context.Context, *store.Stream, store.Fragment) (io.Reader, error)

	inChunk, afterChunk bool
	lost                int // fragments that were skipped since the last chunk
}

func (s *Service) newDownload(w http.ResponseWriter, r *awsapi.Request, v *store.Stream) *download {
	r.FreeBody()
	w.Header().Set("Content-Type", "video/webm")
	return &download{Service: s, stream: v, w: w, rate: s.newPacer(getByteRate), open: s.store.Open}
}

func (s *Service) getMedia(ctx context.Context, w http.ResponseWriter, r *awsapi.Request, v *store.Stream) error {
	at, err := s.seek(ctx, v, r.Inner("StartSelector"))
	if err != nil {
		return err
	}
	d := s.newDownload(w, r, v)
	for err = http.NewResponseController(w).Flush(); err == nil; {
		at, err = d.follow(ctx, at)
	}
	if err == errCaughtUp {
		return nil
	}
	if d.afterChunk && !d.inChunk {
		id, name := errorID(err)
		_ = d.endChunk(awsTag("ERROR_CODE", name), awsTag("ERROR_ID", strconv.Itoa(id))) // the response fails either way
	}
	return err
}

func (d *download) next(ctx context.Context, after uint64) ([]store.Fragment, error) {
	wait, cancel := context.WithTimeout(ctx, followTimeout)
	defer cancel()
	batch, err := d.store.Follow(wait, d.stream, after)
	if err == nil || wait.Err() == nil || ctx.Err() != nil {
		return batch, err
	}
	// An outage must not look like the end of the stream.
	newest, err := d.newest(ctx, d.stream)
	if err == nil && newest.Number <= after {
		if d.lost > 0 { // no later chunk can report them
			return nil, stream.Errorf(stream.CodeCorrupt, "The data of the last %d fragments is lost.", d.lost)
		}
		err = errCaughtUp
	}
	return nil, err
}

// follow waits for the next fragments and sends them.
func (d *download) follow(ctx context.Context, at position) (position, error) {
	batch, err := d.next(ctx, at.after)
	if err != nil || len(batch) == 0 {
		return at, err
	}
	newest := batch[len(batch)-1]
	if len(batch) > 1 {
		if f, err := d.newest(ctx, d.stream); err == nil { // an estimate of the lag must not end the response
			newest = f
		}
	}
	for _, f := range batch {
		if at.after = f.Number; !at.reachedBy(f) {
			continue
		}
		at.timeMs = 0 // from here on, fragments follow by number even if the producer's time goes back
		behindMs := max(0, newest.ServerMs()-f.ServerMs())
		err := d.send(ctx, f, awsTag("MILLIS_BEHIND_NOW", strconv.FormatInt(behindMs, 10)), awsTag("CONTINUATION_TOKEN", formatNumber(f.Number)))
		if err == store.ErrGone && !d.inChunk {
			d.noteSkipped(ctx, f)
			continue
		} else if err != nil {
			return at, err
		}
		d.meter.VideoEvent(d.stream.Realm, d.stream.Name, "GetMedia.Fragment", 1, float64(f.Size), float64(behindMs))
	}
	return at, nil
}

// noteSkipped counts an unreadable fragment, unless it has just expired.
func (d *download) noteSkipped(ctx context.Context, f store.Fragment) {
	if _, err := d.store.Find(ctx, d.stream, f.Number); err == store.ErrGone {
		return
	}
	d.lostFragments.Add(1)
	d.lost++
}

func (s *Service) getFragmentList(ctx context.Context, w http.ResponseWriter, r *awsapi.Request, v *store.Stream) error {
	if v.RetentionHours == 0 {
		return errNoRetention
	}
	finding, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	var fragments []store.Fragment // found first, so that a wrong number gets an ordinary error
	for _, text := range shapes.Texts(r.Get("Fragments")) {
		number, err := parseNumber("Fragments", text)
		if err != nil {
			return err
		}
		f, err := s.store.Find(finding, v, number)
		if err == store.ErrGone {
			return stream.Errorf(stream.CodeNotFound, "Fragment %s does not exist or has expired.", text)
		} else if err != nil {
			return err
		}
		fragments = append(fragments, f)
	}
	d := s.newDownload(w, r, v)
	for _, f := range fragments {
		if err := d.send(ctx, f); err != nil {
			return err
		}
		s.meter.VideoEvent(v.Realm, v.Name, "GetMediaForFragmentList.Fragment", 1, float64(f.Size))
	}
	return nil
}

func (d *download) send(ctx context.Context, f store.Fragment, trailer ...matroska.Tag) error {
	d.rate.spend(ctx, f.Size)
	if err := d.copyFragment(ctx, f); err != nil {
		return err
	}
	if d.lost > 0 {
		trailer = append(trailer, matroska.Tag{Name: "RUNNEL_LOST_FRAGMENTS", Value: strconv.Itoa(d.lost)})
	}
	d.inChunk, d.afterChunk, d.lost = false, true, 0
	return d.endChunk(trailer...)
}

func (d *download) copyFragment(ctx context.Context, f store.Fragment) error {
	held := min(f.Size, store.ReadBytes)
	if err := d.readers.share.Acquire(ctx, held); err != nil {
		return err
	}
	defer d.readers.share.Release(held)
	payload, err := d.open(ctx, d.stream, f)
	if err != nil {
		return err
	}
	d.inChunk = true
	if _, err := io.CopyN(d.w, payload, f.HeaderBytes+f.TagBytes); err != nil {
		return err
	}
	// These follow the producer's tags, because parsers keep the last tag of a name.
	out := matroska.AppendTags(nil, awsTag("FRAGMENT_NUMBER", formatNumber(f.Number)),
		awsTag("SERVER_TIMESTAMP", formatSeconds(f.ServerMs())), awsTag("PRODUCER_TIMESTAMP", formatSeconds(f.ProducerMs)))
	// The stored cluster begins with its ID and one byte for an unknown size. Readers get the size, in eight bytes.
	var head [5]byte
	if _, err := io.ReadFull(payload, head[:]); err != nil {
		return err
	}
	size := f.Size - f.HeaderBytes - f.TagBytes - int64(len(head))
	if _, err := d.w.Write(binary.BigEndian.AppendUint64(append(out, head[:4]...), 1<<56|uint64(size))); err != nil {
		return err
	}
	_, err = io.Copy(d.w, payload)
	return err
}

func (d *download) endChunk(tags ...matroska.Tag) error {
	if len(tags) > 0 {
		if _, err := d.w.Write(matroska.AppendTags(nil, tags...)); err != nil {
			return err
		}
	}
	return http.NewResponseController(d.w).Flush()
}

func awsTag(name, value string) matroska.Tag {
	return matroska.Tag{Name: "AWS_KINESISVIDEO_" + name, Value: value}
}

func formatSeconds(ms int64) string { return fmt.Sprintf("%d.%03d", ms/1000, ms%1000) }
