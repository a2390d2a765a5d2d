package supervise

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func supervised(t *testing.T, name string, disabled ...string) (*Supervisor, context.Context) {
	s := new(Supervisor)
	s.Configure(Config{Logger: slog.New(slog.DiscardHandler), Disabled: disabled})
	return s, s.Service(name).Context(t.Context())
}

func TestRetryBacksOffAndTheAlarmClears(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := supervised(t, SQL)
		var pauses []float64
		ended := time.Now()
		Retry(ctx, func(ctx context.Context) error {
			defer func() { ended = time.Now() }()
			switch pauses = append(pauses, time.Since(ended).Seconds()); len(pauses) {
			case 1:
				panic("in the loop")
			case 2:
				time.AfterFunc(time.Second, Func(ctx, func() { panic("in a timer") }))
				<-ctx.Done()
				return nil
			case 3:
				_ = ErrFunc(ctx, func() error { panic("in a group whose error is ignored") })()
				return nil
			case 9:
				time.Sleep(2 * maxBackoff)
			case 10:
				return nil
			}
			return errors.New("broken")
		})
		if want := []float64{0, 1, 2, 4, 8, 16, 32, 60, 60, 1}; !slices.Equal(pauses, want) {
			t.Errorf("pauses %v, want %v", pauses, want)
		}
		if c := s.Conditions(); len(c) != 1 || !strings.HasPrefix(c[0].Message, "service sql failed 9 times") {
			t.Errorf("conditions %v", c)
		}
		if time.Sleep(AlarmPeriod); len(s.Conditions()) > 0 {
			t.Errorf("the alarm remains: %v", s.Conditions())
		}
	})
}

func TestAlarmStaysWhileFailedWorkHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := supervised(t, SQL)
		err := Run(ctx, func(ctx context.Context) error {
			Go(ctx, func() { panic("bug") })
			time.Sleep(2 * AlarmPeriod)
			if c := s.Conditions(); len(c) != 1 || !strings.HasPrefix(c[0].Remedy, "restart the node") {
				t.Errorf("conditions %v", c)
			}
			return nil
		})
		if !IsPanic(err) || len(s.Conditions()) > 0 {
			t.Errorf("error %v, conditions %v", err, s.Conditions())
		}
	})
}

func TestRemedyIsAValidSelection(t *testing.T) {
	for _, name := range Optional {
		s, ctx := supervised(t, name, Identity)
		Report(ctx, errors.New("broken"))
		_, flags, _ := strings.Cut(s.Conditions()[0].Remedy, "--services ")
		if got, err := ParseSelection(strings.Fields(flags)[0]); err != nil || !slices.Contains(got, name) || !slices.Contains(got, Identity) {
			t.Errorf("%s: --services %s disables %v, %v", name, flags, got, err)
		}
	}
}

func TestParseSelection(t *testing.T) {
	for text, want := range map[string][]string{
		"all": nil, "all,sql": nil, "streams": Optional, "browse, buckets": Optional[2:], "all,-sql,-queues,-sql": {Queues, SQL},
	} {
		if got, err := ParseSelection(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q disables %v, %v; want %v", text, got, err, want)
		}
	}
	for text, want := range map[string]string{
		"": `"" is not a service`, "all,-s3": `"s3" is not a service`, "-sql": "as in all,-sql", "all,-streams": "cannot be disabled",
		"all,sql,-sql": "both listed and omitted", "queries,catalog": "queries needs buckets and catalog", "all,-catalog": "disable crawlers too",
	} {
		if _, err := ParseSelection(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
