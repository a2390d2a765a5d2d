package raftlog

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/hashicorp/raft"

	"github.com/runnel-io/runnel/raftlog/entry"
	"github.com/runnel-io/runnel/raftlog/internal/history"
	"github.com/runnel-io/runnel/raftlog/logstore"
	"github.com/runnel-io/runnel/raftlog/snapshot"
)

// ErrNotHere: the node has nothing of the group.
var ErrNotHere = errors.New("this node has no replica of the group")

// Recover makes node, which does not run, the only member of a group whose other
// members are lost for good. It needs the Store, MetaLogDir and FS of the
// configuration.
//
// It appends to the log: in a term that is later than any that the node knows of,
// first a configuration of this node alone, then the commands, which are made for
// that term; all in one synced write. When the group is opened the node elects
// itself, and with its first entry everything in the log is committed, also what
// no majority is known to have had. Nothing that is in the log or applied is
// changed, so that all that guards it goes on to: a damaged replica is refused
// here as it is when it is opened. It may be repeated.
//
// A member that is not lost, and elects another leader of the old configuration,
// would go its own way from here. Who calls makes sure that the two never meet.
func Recover(cfg Config, id GroupID, node string, commands func(term uint64) [][]byte) error {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if err := recoverGroup(cfg, id, node, commands); err != nil {
		return fmt.Errorf("recover group %d: %w", id, err)
	}
	return nil
}

func recoverGroup(cfg Config, id GroupID, node string, commands func(term uint64) [][]byte) (err error) {
	applied, snap, err := snapshot.Load(cfg.Store, id)
	if err != nil {
		return err
	}
	installed, err := snapshot.LoadInstalled(cfg.Store, id)
	if err != nil {
		return err
	}
	latest := snapshot.NewStore(snapshot.Config{}, applied, snap).Latest()
	l, err := logstore.Open(logstore.Config{
		Group: id, Store: cfg.Store, File: cfg.logFile(id), Logger: cfg.Logger, Installed: installed.Index,
		Applied: func() uint64 { return latest.Index },
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	if err := errors.Join(l.Check(latest.Index, latest.Term), l.Tidy(latest.Index)); err != nil {
		return err
	}
	last, lastTerm, err := l.Ends()
	if err != nil {
		return err
	}
	if last == 0 { // a snapshot may have replaced the log
		last, lastTerm = latest.Index, latest.Term
	}
	if last == 0 {
		return ErrNotHere
	}
	b := cfg.Store.NewBatch()
	defer b.Close()
	history.Delete(b, id) // the operator has chosen this log, whatever it lacks
	if err := b.Commit(true); err != nil {
		return err
	}
	term := max(l.Term(), lastTerm) + 1
	if err := l.SetUint64([]byte("CurrentTerm"), term); err != nil {
		return err
	}
	return l.StoreLogs(recovery(last, term, node, commands(term)))
}

// recovery are the entries that follow the last one.
func recovery(last, term uint64, node string, commands [][]byte) []*raft.Log {
	alone := raft.Configuration{Servers: []raft.Server{
		{Suffrage: raft.Voter, ID: raft.ServerID(node), Address: raft.ServerAddress(node)},
	}}
	logs := []*raft.Log{{Index: last + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(alone)}}
	for i, c := range commands {
		data := entry.Encode(entry.Entry{Command: c}).Bytes()
		logs = append(logs, &raft.Log{Index: last + 2 + uint64(i), Term: term, Type: raft.LogCommand, Data: data})
	}
	return logs
}
