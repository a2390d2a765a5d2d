package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/onenode/internal/host"
)

const (
	floorEntry  = 512 << 10
	floorBytes  = 2_000_000_000
	floorCopies = 3
)

// runFloor does the least that storing everything three times can be, without any of
// our code: what is put is sent once to its leader and by that to two others, over TCP,
// and each writes it to a log, which is synced, and once more to a table. Three leaders
// take turns with entries of 512 KiB. What it takes no cluster on this machine can beat.
func runFloor(ctx context.Context, b *bench) (err error) {
	dir := b.dataDir("floor")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	entry := make([]byte, floorEntry)
	var seed [32]byte
	_, _ = rand.NewChaCha8(seed).Read(entry)
	entries := int(b.bytes(floorBytes)) / floorEntry / floorCopies
	before, err := host.TimeOf(os.Getpid())
	if err != nil {
		return err
	}
	begun := time.Now()
	leaders, ctx := errgroup.WithContext(ctx)
	for i := range floorCopies {
		leaders.Go(func() error { return lead(ctx, filepath.Join(dir, fmt.Sprint("leader-", i)), entry, entries) })
	}
	if err := leaders.Wait(); err != nil {
		return err
	}
	took := time.Since(begun)
	after, err := host.TimeOf(os.Getpid())
	gigabytes := float64(entries*floorCopies*floorEntry) / 1e9
	b.report.Note("floor", "baseline throughput: send, write, fsync and rewrite three copies", megabytesPerSecond(gigabytes*1e9/took.Seconds()))
	b.report.Note("floor", "baseline CPU time per GB", seconds((after-before).Seconds()/gigabytes))
	return err
}

// lead sends each entry to three replicas and waits for the slowest.
func lead(ctx context.Context, name string, entry []byte, entries int) error {
	var all errgroup.Group
	var conns []net.Conn
	for i := range floorCopies {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		all.Go(func() error { return replicate(l, fmt.Sprint(name, "-", i), len(entry), entries) })
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			return errors.Join(err, l.Close())
		}
		conns = append(conns, c)
	}
	err := sendAll(ctx, conns, entry, entries)
	for _, c := range conns {
		err = errors.Join(err, c.Close())
	}
	return errors.Join(err, all.Wait())
}

func sendAll(ctx context.Context, conns []net.Conn, entry []byte, entries int) error {
	ack := make([]byte, 1)
	for n := 0; n < entries && ctx.Err() == nil; n++ {
		for _, c := range conns {
			if _, err := c.Write(entry); err != nil {
				return err
			}
		}
		for _, c := range conns {
			if _, err := io.ReadFull(c, ack); err != nil {
				return err
			}
		}
	}
	return ctx.Err()
}

// replicate stores what one connection brings.
func replicate(l net.Listener, name string, size, entries int) (err error) {
	defer func() { err = errors.Join(err, l.Close()) }()
	c, err := l.Accept()
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	log, err := os.Create(name + ".log")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	table, err := os.Create(name + ".table")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, table.Close()) }()
	buf := make([]byte, size)
	for range entries {
		if _, err := io.ReadFull(c, buf); err != nil {
			return err
		}
		if _, err := log.Write(buf); err != nil {
			return err
		}
		if err := host.Datasync(log); err != nil {
			return err
		}
		if _, err := table.Write(buf); err != nil {
			return err
		}
		if _, err := c.Write(buf[:1]); err != nil {
			return err
		}
	}
	return table.Sync()
}
