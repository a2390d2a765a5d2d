package deliverytest

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/runnel-io/runnel/internal/testkit/freeport"
)

// The user that a Postgres has.
const (
	PostgresUser     = "runnel"
	PostgresPassword = "p'ass word%"
)

// Postgres starts a PostgreSQL for the tests of a package, and gives its address: "" if this
// machine has none.
func Postgres() (at string, stop func(), err error) {
	program, err := exec.LookPath("initdb")
	if err != nil {
		all, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // where Debian has it
		if len(all) == 0 {
			return "", func() {}, nil
		}
		program = all[len(all)-1]
	}
	if program, err = filepath.EvalSymlinks(program); err != nil {
		return "", nil, err
	}
	dir, err := os.MkdirTemp("", "postgres")
	if err != nil {
		return "", nil, err
	}
	as, err := owner(dir)
	if err != nil {
		return "", nil, err
	}
	secret := filepath.Join(dir, "password")
	if err := os.WriteFile(secret, []byte(PostgresPassword+"\n"), 0o644); err != nil {
		return "", nil, err
	}
	data := filepath.Join(dir, "data")
	initialize := exec.Command(program, "-D", data, "-U", PostgresUser, "--pwfile", secret, "-A", "scram-sha-256", "-E", "UTF8", "--locale", "C", "--no-sync")
	initialize.SysProcAttr, initialize.Dir = as, dir
	if out, err := initialize.CombinedOutput(); err != nil {
		return "", nil, fmt.Errorf("%w: %s", err, out)
	}
	if at, err = freeport.Addr(); err != nil {
		return "", nil, err
	}
	_, port, _ := net.SplitHostPort(at)
	server := exec.Command(filepath.Join(filepath.Dir(program), "postgres"), "-D", data, "-p", port, "-k", "", "-h", "127.0.0.1", "-F")
	var log bytes.Buffer
	server.SysProcAttr, server.Dir, server.Stdout, server.Stderr = as, dir, &log, &log
	if err := server.Start(); err != nil {
		return "", nil, err
	}
	stop = func() {
		_ = server.Process.Signal(syscall.SIGINT) // ends connections, too
		_ = server.Wait()
		_ = os.RemoveAll(dir)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for {
		c, err := connect(ctx, at)
		if err == nil {
			return at, stop, c.Close(ctx)
		}
		if ctx.Err() != nil {
			stop()
			return "", nil, fmt.Errorf("%w: %s", err, log.String())
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func connect(ctx context.Context, at string) (*pgconn.PgConn, error) {
	u := url.URL{Scheme: "postgres", User: url.UserPassword(PostgresUser, PostgresPassword), Host: at, Path: "/postgres", RawQuery: "sslmode=disable"}
	return pgconn.Connect(ctx, u.String())
}

// owner gives the directory to another user if this one is root, whom PostgreSQL refuses.
func owner(dir string) (*syscall.SysProcAttr, error) {
	if os.Getuid() != 0 {
		return nil, nil
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, _ := strconv.Atoi(nobody.Uid)
	gid, _ := strconv.Atoi(nobody.Gid)
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}, os.Chown(dir, uid, gid)
}
