package logstore

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/entry"
)

// Unapplied calls each with the commands that follow applied in the log of a stopped node. Like Look,
// it changes nothing.
func Unapplied(cfg Config, applied Place, each func(at Place, command []byte)) (err error) {
	l := newLog(cfg)
	defer func() { err = errors.Join(err, l.release()) }()
	if err := errors.Join(l.look(applied.Index, applied.Term)...); err != nil {
		return err
	}
	for index := max(l.first, applied.Index+1); index <= l.last; index++ {
		var e raft.Log
		if err := l.back.read(index, applied.Index, &e, whole); err != nil {
			return err
		}
		if e.Type != raft.LogCommand {
			continue
		}
		parsed, err := entry.Parse(e.Data)
		if err != nil {
			return err
		}
		each(Place{e.Index, e.Term}, parsed.Command)
	}
	return nil
}
