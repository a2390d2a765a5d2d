package definition

import (
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/delivery/pack"
)

// Redshift is a table of Redshift, or of PostgreSQL.
type Redshift struct {
	Role     string       `json:"role,omitempty"` // by which Redshift reads the bucket
	URL      string       `json:"url"`            // jdbc:redshift://… or jdbc:postgresql://…
	Table    string       `json:"table"`
	Columns  string       `json:"columns,omitempty"`
	Options  string       `json:"options,omitempty"` // of COPY
	User     string       `json:"user,omitempty"`
	Password Secret       `json:"password,omitempty"`
	Kept     StoredSecret `json:"secret,omitzero"` // in place of both
	RetrySec int          `json:"retrySec"`
	Logging  Logging      `json:"logging,omitzero"`
	// Bucket has what Redshift loads, and the dead letters. With a jdbc:postgresql:// URL it may have
	// no name, and then only its buffering applies.
	Bucket *S3 `json:"bucket"`
}

// Database is where a table is.
type Database struct {
	Redshift bool // the URL is jdbc:redshift://; the server may still be PostgreSQL
	Address  string
	Name     string
	TLS      string // sslmode of PostgreSQL's clients
}

var (
	hostPattern     = regexp.MustCompile(`^[A-Za-z0-9.:_-]+$`)
	databasePattern = regexp.MustCompile(`^/[A-Za-z0-9_$-]+$`)
	tlsPattern      = regexp.MustCompile(`^(disable|prefer|require|verify-ca|verify-full)$`)
)

// Database reads the URL. Its one parameter is sslmode.
func (r *Redshift) Database() (d Database, err error) {
	text, jdbc := strings.CutPrefix(r.URL, "jdbc:")
	u, err := url.Parse(text)
	switch {
	case err != nil || !jdbc || u.Scheme != "redshift" && u.Scheme != "postgresql" || u.User != nil || u.Fragment != "" || u.Port() == "",
		!hostPattern.MatchString(u.Hostname()) || !databasePattern.MatchString(u.Path):
		return d, invalid("ClusterJDBCURL must be jdbc:redshift://HOST:PORT/DATABASE or jdbc:postgresql://HOST:PORT/DATABASE")
	}
	d = Database{Redshift: u.Scheme == "redshift", Address: net.JoinHostPort(u.Hostname(), u.Port()), Name: u.Path[1:], TLS: "prefer"}
	// A local PostgreSQL rarely has a certificate, and loopback traffic does not leave the machine.
	if loopback := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback(); d.Redshift && !loopback {
		d.TLS = "verify-full"
	}
	for name, values := range u.Query() {
		if name != "sslmode" || len(values) != 1 || !tlsPattern.MatchString(values[0]) {
			return d, invalid("ClusterJDBCURL may have ?sslmode= with disable, prefer, require, verify-ca or verify-full, and no other parameter")
		}
		d.TLS = values[0]
	}
	return d, nil
}

// Command is the COPY, of a definition that Check has passed.
func (r *Redshift) Command() (*copycommand.Command, error) {
	c, err := copycommand.Parse(r.Table, r.Columns, r.Options)
	if err != nil {
		return nil, invalid("%v", err)
	}
	return c, nil
}

func (r *Redshift) readsJSONPaths() bool {
	command, err := r.Command()
	if err != nil {
		return false
	}
	f, err := command.Format()
	return err == nil && f.PathsBucket != ""
}

// Buffering implements Kind.
func (r *Redshift) Buffering() (bytes int, wait time.Duration) { return r.Bucket.Buffering() }

// Retry is for how long a batch is tried.
func (r *Redshift) Retry() time.Duration { return time.Duration(r.RetrySec) * time.Second }

func (r *Redshift) check(name string) error {
	if r.Bucket == nil {
		return invalid("S3Configuration must be provided.")
	}
	to, err := r.Database()
	if err != nil {
		return err
	}
	switch {
	case r.Bucket.Bucket != "":
		err = r.Bucket.check(name)
	case to.Redshift:
		err = invalid("A jdbc:redshift:// URL needs a BucketARN in S3Configuration for its staging objects; jdbc:postgresql:// does not.")
	default:
		err = r.Bucket.checkSettings(name)
	}
	if err != nil {
		return err
	}
	command, err := r.Command()
	if err != nil {
		return err
	}
	switch {
	case r.RetrySec < 0 || r.RetrySec > maxRetrySec:
		return invalid("DurationInSeconds must be from 0 to %d, not %d", maxRetrySec, r.RetrySec)
	case !r.Kept.Enabled && (r.User == "" || r.Password == ""):
		return invalid("Username and Password must be provided, or a SecretsManagerConfiguration.")
	case strings.ContainsRune(r.User+string(r.Password), 0) && r.Password != Missing:
		return invalid("Username and Password must not contain NUL characters.")
	case !to.Redshift:
		if _, err := command.Format(); err != nil {
			return invalid("%v", err)
		}
	case r.Bucket.Compression != pack.None && r.Bucket.Compression != pack.Gzip:
		return invalid("CompressionFormat of S3Configuration must be GZIP or UNCOMPRESSED for Redshift.")
	case (r.Bucket.Compression == pack.Gzip) != command.Has("gzip"):
		return invalid("CompressionFormat GZIP and the option GZIP in CopyOptions must be specified together.")
	case strings.Contains(r.Bucket.Prefix, "!{") || r.Bucket.ErrorPrefix != "":
		return invalid("For Redshift, S3Configuration cannot have an ErrorOutputPrefix, or expressions in its Prefix.")
	}
	if err := r.Kept.check(); err != nil {
		return err
	}
	return r.Logging.check()
}
