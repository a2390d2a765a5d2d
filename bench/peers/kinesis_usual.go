package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/runnel-io/runnel/bench/internal/polls"
	loads "github.com/runnel-io/runnel/bench/load"
	"github.com/runnel-io/runnel/bench/overaws"
)

// anyNode returns a client that sends each call to a random node, as a load balancer would.
func (s *kinesisStream) anyNode() (*overaws.Service, error) {
	var urls []string
	for _, e := range s.endpoints {
		urls = append(urls, "http://"+e.addr)
	}
	first := s.endpoints[0]
	return overaws.New(overaws.Config{Endpoint: strings.Join(urls, ","), Encoding: "json", AccessKeyID: first.keyID, SecretAccessKey: first.secret})
}

func (s *kinesisStream) putter() (loads.Putter, func() error, error) {
	c, err := s.anyNode()
	if err != nil {
		return nil, nil, err
	}
	return c.Putter(s.name), c.Close, nil
}

func (s *kinesisStream) follow(ctx context.Context, every time.Duration, in *inbox) error {
	c, err := s.anyNode()
	if err != nil {
		return err
	}
	ids, err := c.Shards(ctx, s.name)
	if err != nil {
		return errors.Join(err, c.Close())
	}
	schedule := polls.Schedule{Origin: time.Now(), Every: every, Shards: len(ids)}
	group, ctx := errgroup.WithContext(loads.ObserveFailedReads(ctx, in.polled))
	for i, id := range ids {
		wait := func() error {
			for {
				if err := schedule.Wait(ctx, i); err != nil || in.open.Load() {
					return err
				}
			}
		}
		group.Go(func() error {
			if err := wait(); err != nil {
				return err
			}
			return c.Poller(s.name, 0).Read(ctx, id, loads.From{}, func(page *loads.Chunk) error {
				in.polled(nil, page.Took)
				for r := range page.Records {
					in.add(r.Data)
				}
				return wait()
			})
		})
	}
	return errors.Join(group.Wait(), c.Close())
}
