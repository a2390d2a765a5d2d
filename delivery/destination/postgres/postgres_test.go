//go:build integration

package postgres

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
)

// place is a table behind a network that can fail.
type place struct{ deliverytest.Line }

func (p *place) Arrived(t *testing.T) (all []string) {
	for _, row := range ask(t, "SELECT n, text FROM t ORDER BY place") {
		n, text, _ := strings.Cut(row, "|")
		var b bytes.Buffer
		e := json.NewEncoder(&b)
		e.SetEscapeHTML(false)
		if err := e.Encode(text); err != nil {
			t.Fatal(err)
		}
		all = append(all, fmt.Sprintf(`{"n":%s,"text":%s}`, n, strings.TrimSpace(b.String())))
	}
	return all
}

func open(t *testing.T, table, columns, options string) (*Destination, *place) {
	t.Helper()
	p := &place{deliverytest.Line{Loses: "COMMIT"}}
	command, err := copycommand.Parse(table, columns, options)
	if err != nil {
		t.Fatal(err)
	}
	d, err := New(testServer(p.Dial), "arn", command)
	if err != nil {
		t.Fatal(err)
	}
	return d, p
}

const fresh = "DROP TABLE IF EXISTS t, runnel_deliveries; CREATE TABLE t (place serial, n int CHECK (n < 1000000), text text);"

func TestDestination(t *testing.T) {
	for _, poison := range []string{`{"n":"seven"}`, `{"text":"a","n":7`, `{"text":"a","n":1000000}`} {
		t.Run(poison, func(t *testing.T) {
			deliverytest.Destination(t, deliverytest.Traits{Once: true, Poison: poison}, func(t *testing.T) (destination.Destination, deliverytest.Sink) {
				ask(t, fresh)
				return open(t, "t", "n,text", "json 'auto'")
			})
		})
	}
}

// What was refused is told again by a batch that comes again, as whoever set it aside may have
// crashed before.
func TestRefusedAgain(t *testing.T) {
	ask(t, fresh)
	d, _ := open(t, "public.t", "n,text", "csv")
	b := deliverytest.Batch([]string{"1,a", "x,b", "2,\"c", "3,d\n4,e\n", "5"})
	first, err := d.Deliver(t.Context(), b)
	if err != nil || len(first) != 3 {
		t.Fatalf("%+v, %v", first, err)
	}
	if codes := first[0].Code + first[1].Code + first[2].Code; codes != "Redshift.DataLoadFailedRedshift.DataLoadFailedRedshift.ColumnMismatch" {
		t.Error(codes)
	}
	second, err := d.Deliver(t.Context(), b)
	if err != nil || fmt.Sprint(second) != fmt.Sprint(first) {
		t.Errorf("%+v, %v; at first %+v", second, err, first)
	}
	if got := ask(t, "SELECT n, text FROM t ORDER BY place"); !slices.Equal(got, []string{"1|a", "3|d", "4|e"}) {
		t.Errorf("there are %q", got)
	}
}

// Each retry of an error object is the same batch. One that came before the table was fixed must not
// decide the outcome of the next.
func TestRejectedBatchLoadsAfterTheTableIsFixed(t *testing.T) {
	ask(t, fresh)
	d, _ := open(t, "t", "n", "csv")
	b := deliverytest.Batch([]string{"1000000"})
	if failed, err := d.Deliver(t.Context(), b); err != nil || len(failed) != 1 {
		t.Fatalf("before the fix: %+v, %v", failed, err)
	}
	ask(t, "ALTER TABLE t DROP CONSTRAINT t_n_check")
	failed, err := d.Deliver(t.Context(), b)
	if rows := ask(t, "SELECT n FROM t"); err != nil || len(failed) != 0 || len(rows) != 1 {
		t.Errorf("after the fix: rows %q, %+v, %v", rows, failed, err)
	}
}

// The same place in another cluster is another batch.
func TestOtherBatches(t *testing.T) {
	ask(t, fresh)
	d, _ := open(t, "t", "n", "csv")
	for range 2 {
		b := deliverytest.Batch([]string{"1"})
		if _, err := d.Deliver(t.Context(), b); err != nil {
			t.Fatal(err)
		}
		b.Arrived = b.Arrived.Add(1e6)
		if _, err := d.Deliver(t.Context(), b); err != nil {
			t.Fatal(err)
		}
	}
	if got := ask(t, "SELECT count(*) FROM t"); got[0] != "2" {
		t.Errorf("there are %s rows", got)
	}
}

// What is wrong with the table is not the fault of records.
func TestErrorsOfAll(t *testing.T) {
	ask(t, fresh)
	many := make([]string, 1100)
	for i := range many {
		many[i] = "x"
	}
	for _, c := range []struct {
		table, columns, code string
		records              []string
	}{
		{"nowhere", "n", "Redshift.TableNotFound", []string{"1"}},
		{"nowhere.t", "n", "Redshift.TableNotFound", []string{"1"}},
		{"t", "m", "Redshift.ColumnNotFound", []string{"1"}},
		{`t; DROP TABLE t`, "n", "Redshift.TableNotFound", []string{"1"}},
		{"t", "n", "Redshift.DataLoadFailed", many},
	} {
		d, _ := open(t, c.table, c.columns, "csv")
		failed, err := d.Deliver(t.Context(), deliverytest.Batch(c.records))
		said := new(destination.Error)
		if !errors.As(err, &said) || said.Code != c.code || !said.Refused || len(failed) > 0 {
			t.Errorf("%s (%s): %v, %+v", c.table, c.columns, failed, err)
		}
	}
	if got := ask(t, "SELECT count(*) FROM t"); got[0] != "0" {
		t.Errorf("there are %s rows", got)
	}
}

func TestWrongPassword(t *testing.T) {
	ask(t, fresh)
	d, _ := open(t, "t", "n", "csv")
	d.server.Login = func() (string, string, error) { return deliverytest.PostgresUser, "hidden-password", nil }
	_, err := d.Deliver(t.Context(), deliverytest.Batch([]string{"1"}))
	said := new(destination.Error)
	if !errors.As(err, &said) || said.Code != "Redshift.AuthenticationFailed" || strings.Contains(err.Error(), "hidden") {
		t.Errorf("%+v", err)
	}
}
