//go:build integration

package postgres

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/internal/testkit/testenv"
)

// at is the PostgreSQL of these tests, "" if this machine has none.
var at string

func TestMain(m *testing.M) {
	var stop func()
	var err error
	at, stop, err = deliverytest.Postgres()
	if err != nil {
		fmt.Fprintln(os.Stderr, "PostgreSQL does not start:", err)
		os.Exit(1)
	}
	code := m.Run()
	stop()
	os.Exit(code)
}

func testServer(dial Dial) *Server {
	return &Server{
		At: definition.Database{Address: at, Name: "postgres", TLS: "disable"}, Dial: dial,
		Login: func() (string, string, error) { return deliverytest.PostgresUser, deliverytest.PostgresPassword, nil },
	}
}

// ask runs statements and gives the rows of the last, with bars between fields.
func ask(t *testing.T, statements string) []string {
	t.Helper()
	return askServer(t, testServer((&net.Dialer{}).DialContext), statements)
}

func askServer(t *testing.T, s *Server, statements string) (rows []string) {
	t.Helper()
	if at == "" {
		testenv.Missing(t, "PostgreSQL", "apt-get install postgresql")
	}
	c, err := s.Connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer Close(t.Context(), c)
	results, err := c.Exec(t.Context(), statements).ReadAll()
	if err != nil {
		t.Fatalf("%s: %v", statements, err)
	}
	for _, row := range results[len(results)-1].Rows {
		fields := make([]string, len(row))
		for i, f := range row {
			if fields[i] = string(f); f == nil {
				fields[i] = "NULL"
			}
		}
		rows = append(rows, strings.Join(fields, "|"))
	}
	return rows
}
