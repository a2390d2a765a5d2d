package gluejobs

import (
	"cmp"
	"context"

	"github.com/runnel-io/runnel/api/awsapi"
	"github.com/runnel-io/runnel/api/awsapi/shape"
	"github.com/runnel-io/runnel/api/awsapi/shapes"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/service/batchsvc/internal/runs"
	"github.com/runnel-io/runnel/service/internal/kvdoc"
	"github.com/runnel-io/runnel/stream"
)

const (
	bookmarkOption  = "--job-bookmark-option"
	bookmarkEnable  = "job-bookmark-enable"
	bookmarkPause   = "job-bookmark-pause" // the run reads the bookmark, but does not move it
	bookmarkDisable = "job-bookmark-disable"

	onlyLatestBookmark = "RunId must be empty or name the run that last moved the bookmark, because earlier bookmarks are not kept."
)

// bookmark is stored as JSON.
type bookmark struct {
	Version       int64  `json:"version"` // counts commits and resets; 0 if none is stored
	State         []byte `json:"state"`   // a JSON object that belongs to the script
	Run           int64  `json:"run,omitempty"`
	Attempt       int    `json:"attempt,omitempty"`
	RunID         string `json:"runId,omitempty"`
	PreviousRunID string `json:"previousRunId,omitempty"`
}

func emptyBookmark(version int64) *bookmark { return &bookmark{Version: version, State: []byte("{}")} }

func bookmarkKey(of stream.Realm, job string) []byte { return kvdoc.Key("bookmark", of, job) }

func (s *Service) bookmark(ctx context.Context, txn *kv.Txn, of stream.Realm, job string) (*bookmark, error) {
	b, err := kvdoc.Get[bookmark](ctx, s.rows, bookmarkKey(of, job), txn)
	return cmp.Or(b, emptyBookmark(0)), err
}

// moveBookmark adds the replacement of the bookmark that a run began with to txn.
func (s *Service) moveBookmark(ctx context.Context, txn *kv.Txn, r *runs.Run, from *bookmark, state []byte) error {
	stored, err := s.bookmark(ctx, txn, r.Realm, r.Name)
	if err != nil {
		return err
	}
	if stored.Version != from.Version {
		return stream.Errorf(stream.CodeFenced, "The run's bookmark was not stored, because another run or ResetJobBookmark changed the job's bookmark meanwhile.")
	}
	attempt := len(r.Attempts) - 1
	kvdoc.Put(txn, bookmarkKey(r.Realm, r.Name), &bookmark{
		Version: from.Version + 1, State: state, Run: r.Number, Attempt: attempt, RunID: attemptID(r, attempt), PreviousRunID: from.RunID,
	})
	return nil
}

func (s *Service) requestedBookmark(ctx context.Context, txn *kv.Txn, r *awsapi.Request) (*bookmark, error) {
	b, err := s.bookmark(ctx, txn, r.Caller.Realm, r.Text("JobName"))
	switch id := r.Text("RunId"); {
	case err != nil:
		return nil, err
	case b.Version == 0:
		return nil, stream.Errorf(stream.CodeNotFound, "Job %.255s has no bookmark.", r.Text("JobName"))
	case id != "" && id != b.RunID:
		return nil, invalid(onlyLatestBookmark)
	}
	return b, nil
}

func (s *Service) getJobBookmark(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	b, err := s.requestedBookmark(ctx, nil, r)
	return bookmarkReply(r.Text("JobName"), b), err
}

func (s *Service) resetJobBookmark(ctx context.Context, r *awsapi.Request) (shape.Reply, error) {
	var b *bookmark
	err := s.rows.Update(ctx, func(txn *kv.Txn) (err error) {
		// With RunId, the request rewinds to the end of that run, which is where the bookmark is.
		if b, err = s.requestedBookmark(ctx, txn, r); err == nil && r.Text("RunId") == "" {
			b = emptyBookmark(b.Version + 1)
			kvdoc.Put(txn, bookmarkKey(r.Caller.Realm, r.Text("JobName")), b)
		}
		return err
	})
	return bookmarkReply(r.Text("JobName"), b), err
}

func bookmarkReply(job string, b *bookmark) shape.Reply {
	return func(o shape.Out) {
		o.Struct("JobBookmarkEntry", func(o shape.Out) {
			o.Text("JobName", job)
			o.Int("Version", b.Version)
			o.Int("Run", b.Run)
			o.Int("Attempt", int64(b.Attempt))
			shapes.WriteText(o, "RunId", b.RunID)
			shapes.WriteText(o, "PreviousRunId", b.PreviousRunID)
			o.Text("JobBookmark", string(b.State))
		})
	}
}
