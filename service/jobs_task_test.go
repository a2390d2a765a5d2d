package service_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/internal/lib/cron"
	"github.com/runnel-io/runnel/service/internal/jobs"
)

func TestSchedules(t *testing.T) {
	at := func(expression string) jobs.Schedule {
		times, err := cron.Parse(expression)
		if err != nil {
			t.Fatal(err)
		}
		return jobs.Cron(times, time.Now)
	}
	// Each run takes 15 minutes and fails. The clock begins at midnight.
	for name, c := range map[string]struct {
		task jobs.Task
		want string
	}{
		"interval":     {jobs.Task{Schedule: jobs.Every(10 * time.Minute)}, "00:10 00:35"},
		"first pause":  {jobs.Task{Schedule: jobs.Every(20 * time.Minute), First: time.Minute}, "00:01 00:36"},
		"woken":        {jobs.Task{Schedule: jobs.Every(time.Hour), Wake: make(chan struct{})}, "00:00"},
		"missed times": {jobs.Task{Schedule: at("cron(5/10 * * * ? *)")}, "00:05 00:25 00:45"},
		"last time":    {jobs.Task{Schedule: at("cron(7 0 1 1 ? 2000)")}, "00:07"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if c.task.Wake != nil {
					wake := make(chan struct{}, 1) // only a channel of the bubble lets its time pass
					wake <- struct{}{}
					c.task.Wake = wake
				}
				var runs []string
				var log strings.Builder
				c.task.Logger, c.task.Warning = slog.New(slog.NewTextHandler(&log, nil)), "cannot work"
				c.task.Run = func(context.Context) error {
					runs = append(runs, time.Now().UTC().Format("15:04"))
					time.Sleep(15 * time.Minute)
					return errors.New("planted")
				}
				ctx, cancel := context.WithTimeout(t.Context(), 59*time.Minute)
				defer cancel()
				c.task.Repeat(ctx)
				if got := strings.Join(runs, " "); got != c.want || !strings.Contains(log.String(), `msg="cannot work" error=planted`) {
					t.Errorf("it ran at %s, want %s; it logged %q", got, c.want, log.String())
				}
			})
		})
	}
}
