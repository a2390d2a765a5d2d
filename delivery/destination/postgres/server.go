package postgres

import (
	"context"
	"crypto/x509"
	"errors"
	"net"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/destination"
)

// Dial connects to where delivery streams may.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Login gives a user and a password. It is asked for each connection.
type Login func() (user, password string, err error)

// Server is a database that speaks the protocol of PostgreSQL, as Redshift does.
type Server struct {
	At    definition.Database
	Login Login
	Dial  Dial
	// RootCAs are trusted under sslmode verify-ca and verify-full. nil means the system's.
	RootCAs *x509.CertPool
}

const (
	connectPatience = 15 * time.Second
	closePatience   = 2 * time.Second
	// maxResponseBytes bounds one message from the server. An error may quote a whole value.
	maxResponseBytes = 32 << 20
)

// Connect opens a connection, for one batch: there are few of them in a second. What fails is a
// destination.Error.
func (s *Server) Connect(ctx context.Context) (*pgconn.PgConn, error) {
	user, password, err := s.Login()
	if err != nil {
		return nil, &destination.Error{Code: codeLogin, Refused: true, Err: err}
	}
	u := url.URL{
		Scheme: "postgres", User: url.UserPassword(user, password), Host: s.At.Address, Path: "/" + s.At.Name,
		RawQuery: url.Values{"sslmode": {s.At.TLS}, "application_name": {"runnel"}}.Encode(),
	}
	cfg, err := pgconn.ParseConfig(u.String())
	if err != nil {
		return nil, &destination.Error{Code: codeConnect, Refused: true, Err: errors.New("cannot parse the database URL")} // its own error has the URL
	}
	cfg.DialFunc = pgconn.DialFunc(s.Dial)
	cfg.MaxProtocolMessageBodyLen = maxResponseBytes
	cfg.RuntimeParams["client_encoding"] = "UTF8"             // the default is the encoding of the database
	if cfg.TLSConfig != nil && cfg.TLSConfig.RootCAs == nil { // else PGSSLROOTCERT has set them
		cfg.TLSConfig.RootCAs = s.RootCAs
	}
	ctx, cancel := context.WithTimeout(ctx, connectPatience)
	defer cancel()
	c, err := pgconn.ConnectConfig(ctx, cfg)
	if err != nil {
		return nil, &destination.Error{Code: CodeOf(err), Refused: true, Err: err}
	}
	return c, nil
}

// Close ends a connection, and what it has not committed.
func Close(ctx context.Context, c *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closePatience)
	defer cancel()
	_ = c.Close(ctx) // the server hears of it later if it does not now
}

// Codes of errors, in the words of Firehose.
const (
	codeLogin     = "Redshift.AuthenticationFailed"
	codeConnect   = "Redshift.ConnectionFailed"
	codeLoad      = "Redshift.DataLoadFailed"
	codeJSONPaths = "Redshift.IncorrectJsonPathsFile"
	codeUnknown   = "InternalError"
)

// codes are those of SQLSTATEs, or of their classes.
var codes = map[string]string{
	"28": codeLogin, "3D": "Redshift.DatabaseNotFound", "3F": "Redshift.TableNotFound", "42P01": "Redshift.TableNotFound", "42703": "Redshift.ColumnNotFound",
	"42501": "Redshift.InsufficientPrivilege", "42": "Redshift.SyntaxError", "25006": "Redshift.ReadOnlyCluster", "53100": "Redshift.DiskFull",
	"22P04": "Redshift.ColumnMismatch", "22": codeLoad, "23": codeLoad, "54": codeLoad, "P0": codeLoad, "08": codeConnect, "57": codeConnect,
	"XX": codeLoad, // what Redshift says of rows that it can not load
}

// CodeOf is the code of an error, whoever made it.
func CodeOf(err error) string {
	said := new(pgconn.PgError)
	if !errors.As(err, &said) {
		return codeConnect
	}
	if code := codes[said.Code]; code != "" {
		return code
	}
	if code := codes[said.Code[:min(2, len(said.Code))]]; code != "" {
		return code
	}
	return codeUnknown
}

// ofRow tells whether an error may be that of a single row.
func ofRow(err error) bool {
	said := new(pgconn.PgError)
	if !errors.As(err, &said) || len(said.Code) != 5 {
		return false
	}
	switch said.Code[:2] {
	case "22", "23", "54", "P0": // data, constraints, sizes, triggers
		return true
	}
	return false
}
