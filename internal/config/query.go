package config

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/runnel-io/runnel/internal/lake/trinoclient"
)

// Query holds the settings of queries over tables.
type Query struct {
	DuckDB       string
	Concurrency  int
	Threads      int // 0 is the default
	MemoryBytes  int64
	ScratchBytes int64
	ResultBytes  int64
	Timeout      time.Duration

	Trino, TrinoCallback, TrinoCA, TrinoPasswordFile, TrinoTokenFile string
}

func (q *Query) add(s *Settings) {
	s.Add(Setting{Name: "duckdb", Usage: "executable `FILE` of DuckDB, which runs queries (default: the one from runnel install, or duckdb on PATH)", Parse: optional(&q.DuckDB)})
	s.Add(Setting{Name: "query-concurrency", Usage: "run at most `COUNT` queries at once on this node; others wait in a queue", Default: "2", Parse: Int(&q.Concurrency, 1, 256)})
	s.Add(Setting{Name: "query-threads", Usage: "use `COUNT` threads for one query; 0 uses up to half of the cores", Default: "0", Parse: Int(&q.Threads, 0, 1024)})
	s.Add(Setting{Name: "query-memory", Usage: "maximum `SIZE` of one query's memory, in addition to the node's own", Default: "1GiB", Parse: querySize(&q.MemoryBytes, 128)})
	s.Add(Setting{Name: "query-disk", Usage: "maximum `SIZE` of one query's temporary files in the data directory", Default: "10GiB", Parse: querySize(&q.ScratchBytes, 1)})
	s.Add(Setting{Name: "query-result-size", Usage: "maximum `SIZE` of one Athena query's result, as CSV", Default: "1GiB", Parse: querySize(&q.ResultBytes, 1)})
	s.Add(Setting{Name: "query-timeout", Usage: "fail a query that runs, or waits in the queue, for longer than `DURATION`", Default: "30m", Parse: Duration(&q.Timeout, time.Second, 24*time.Hour)})
	s.Add(Setting{Name: "trino", Usage: "`URL` of a Trino coordinator that workgroups can select as their engine, as http[s]://[USER@]HOST:PORT", Parse: optional(&q.Trino)})
	s.Add(Setting{Name: "trino-callback", Usage: "`URL` at which Trino reaches this node's AWS address (default: the advertised address)", Parse: optional(&q.TrinoCallback)})
	s.Add(Setting{Name: "trino-ca", Usage: "`FILE` of CA certificates that verify Trino (default: the system's)", Parse: optional(&q.TrinoCA)})
	s.Add(Setting{Name: "trino-password-file", Usage: "`FILE` with the node's password for Trino", Parse: optional(&q.TrinoPasswordFile)})
	s.Add(Setting{Name: "trino-token-file", Usage: "`FILE` with the node's bearer token for Trino, such as a JWT", Parse: optional(&q.TrinoTokenFile)})
	s.Check(q.checkTrino)
}

// TrinoClient returns the settings for reaching Trino.
func (q *Query) TrinoClient() trinoclient.Config {
	return trinoclient.Config{URL: q.Trino, CAFile: q.TrinoCA, PasswordFile: q.TrinoPasswordFile, TokenFile: q.TrinoTokenFile}
}

func (q *Query) checkTrino() error {
	if q.TrinoClient() == (trinoclient.Config{}) && q.TrinoCallback == "" {
		return nil
	}
	u, err := url.Parse(q.TrinoCallback)
	if q.TrinoCallback != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Scheme+"://"+u.Host != strings.TrimSuffix(q.TrinoCallback, "/")) {
		return errors.New("--trino-callback must be a URL without a path, such as https://HOST:4567")
	}
	return q.TrinoClient().Check()
}

func querySize(p *int64, leastMiB int64) func(string) error {
	return func(text string) error {
		err := ByteSize(p)(text)
		if err == nil && (*p < leastMiB<<20 || *p > 100<<40) {
			return fmt.Errorf("%q is not between %dMiB and 100TiB", text, leastMiB)
		}
		return err
	}
}
