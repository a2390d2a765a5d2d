package redshift

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/runnel-io/runnel/delivery/copycommand"
	"github.com/runnel-io/runnel/delivery/definition"
	"github.com/runnel-io/runnel/delivery/deliverytest"
	"github.com/runnel-io/runnel/delivery/destination"
	"github.com/runnel-io/runnel/delivery/destination/postgres"
	"github.com/runnel-io/runnel/delivery/destination/s3"
	"github.com/runnel-io/runnel/delivery/objectname"
	"github.com/runnel-io/runnel/delivery/pack"
	"github.com/runnel-io/runnel/delivery/setaside"
)

// cluster takes the one statement that it expects, and loads what the manifest names.
type cluster struct {
	t      *testing.T
	bucket *deliverytest.Bucket

	mu      sync.Mutex
	mood    deliverytest.Mood
	refusal string // SQLSTATE of each COPY, "" for none
	arrived []string
}

func (c *cluster) Set(m deliverytest.Mood) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mood = m
}

func (c *cluster) Arrived(*testing.T) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.arrived
}

func (c *cluster) dial(context.Context, string, string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mood == deliverytest.Down {
		return nil, errors.New("connection refused")
	}
	here, there := net.Pipe()
	if c.mood == deliverytest.Hangs {
		go func() { _, _ = io.Copy(io.Discard, there) }() // until here is closed
	} else {
		go c.serve(there)
	}
	return here, nil
}

func (c *cluster) serve(conn net.Conn) {
	defer conn.Close()
	b := pgproto3.NewBackend(conn, conn)
	if m, err := b.ReceiveStartupMessage(); err != nil {
		c.t.Error(err)
		return
	} else if _, ok := m.(*pgproto3.StartupMessage); !ok { // one that cancels a statement
		return
	}
	b.Send(&pgproto3.AuthenticationCleartextPassword{})
	if b.Flush() != nil || b.SetAuthType(pgproto3.AuthTypeCleartextPassword) != nil {
		return
	}
	if m, err := b.Receive(); err != nil || m.(*pgproto3.PasswordMessage).Password != "password" {
		c.t.Errorf("password: %v", err)
		return
	}
	b.Send(&pgproto3.AuthenticationOk{})
	b.Send(&pgproto3.BackendKeyData{ProcessID: 1, SecretKey: []byte("1234")})
	for {
		b.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		if b.Flush() != nil {
			return
		}
		m, err := b.Receive()
		query, ok := m.(*pgproto3.Query)
		if err != nil || !ok {
			return
		}
		answer, lost := c.run(query.String)
		if lost {
			return
		}
		b.Send(answer)
	}
}

var expected = regexp.MustCompile(`^COPY "public"."t" \("n", "text"\) FROM 's3://bucket/(manifests/[^']+)' IAM_ROLE 'arn:aws:iam::000000000000:role/r' MANIFEST json 'auto' gzip$`)

func (c *cluster) run(statement string) (answer pgproto3.BackendMessage, lost bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	found := expected.FindStringSubmatch(statement)
	if found == nil {
		c.t.Errorf("statement %s", statement)
		return &pgproto3.ErrorResponse{Code: "42601"}, false
	}
	if c.refusal != "" {
		return &pgproto3.ErrorResponse{Code: c.refusal, Message: "no"}, false
	}
	all := c.bucket.Objects(c.t)
	for _, name := range listed(c.t, all[found[1]]) {
		plain, err := gzip.NewReader(bytes.NewReader(all[name]))
		if err != nil {
			c.t.Errorf("object %s: %v", name, err)
			continue
		}
		for rows := json.NewDecoder(plain); rows.More(); {
			var row json.RawMessage
			if err := rows.Decode(&row); err != nil {
				c.t.Error(err)
				break
			}
			c.arrived = append(c.arrived, string(row))
		}
	}
	return &pgproto3.CommandComplete{CommandTag: []byte("COPY")}, c.mood == deliverytest.Lost
}

// listed are the objects that a manifest names.
func listed(t *testing.T, manifest []byte) (names []string) {
	var said struct {
		Entries []struct {
			URL       string `json:"url"`
			Mandatory bool   `json:"mandatory"`
		} `json:"entries"`
	}
	if err := json.Unmarshal(manifest, &said); err != nil {
		t.Errorf("manifest %q: %v", manifest, err)
	}
	for _, e := range said.Entries {
		name, ok := strings.CutPrefix(e.URL, "s3://bucket/")
		if !ok || !e.Mandatory {
			t.Errorf("manifest %s", manifest)
		}
		names = append(names, name)
	}
	return names
}

func open(t *testing.T) (*Destination, *cluster) {
	t.Helper()
	c := &cluster{t: t, bucket: deliverytest.NewBucket(t)}
	command, err := copycommand.Parse("public.t", "n,text", "json 'auto' gzip")
	if err != nil {
		t.Fatal(err)
	}
	names, err := objectname.New(objectname.Config{Stream: "orders", Version: 1, Prefix: "p/", Extension: ".gz"})
	if err != nil {
		t.Fatal(err)
	}
	return New(Config{
		Server: &postgres.Server{
			At: definition.Database{Redshift: true, Address: "127.0.0.1:5439", Name: "dev", TLS: "disable"}, Dial: c.dial,
			Login: func() (string, string, error) { return "ann", "password", nil },
		},
		Store: s3.New(c.bucket.Client(), "bucket", ""), Names: names, Format: pack.Gzip, Command: command, Role: "arn:aws:iam::000000000000:role/r",
	}), c
}

func TestDestination(t *testing.T) {
	deliverytest.Destination(t, deliverytest.Traits{}, func(t *testing.T) (destination.Destination, deliverytest.Sink) { return open(t) })
}

// What is given up stays in the bucket, with a manifest by which it can be loaded later.
func TestGivenUp(t *testing.T) {
	for state, code := range map[string]string{"42P01": "Redshift.TableNotFound", "0A000": "InternalError", "53300": "InternalError"} {
		t.Run(state, func(t *testing.T) { givenUp(t, state, code) })
	}
}

func givenUp(t *testing.T, state, code string) {
	d, c := open(t)
	c.refusal = state
	b := deliverytest.Batch(deliverytest.Records(0, 3))
	_, err := d.Deliver(t.Context(), b)
	said := new(destination.Error)
	if !errors.As(err, &said) || said.Code != code || !said.Refused {
		t.Fatalf("%+v", err)
	}
	aside := &Aside{To: d, Rest: setaside.New(d.cfg.Store, d.cfg.Names)}
	var id destination.ID
	for r := range b.Records {
		id = r.ID
	}
	failed := []destination.Failure{{Record: id, Kind: Kind, Code: said.Code}, {Record: id, Kind: destination.KindProcessing, Code: "x"}}
	if err := aside.Put(t.Context(), b, failed, setaside.Try{Ended: time.Now()}); err != nil {
		t.Fatal(err)
	}
	manifests, processing := 0, 0
	all := c.bucket.Objects(t)
	for name, content := range all {
		if strings.HasPrefix(name, "errors/manifests/") {
			manifests++
			if names := listed(t, content); len(names) != 1 || all[names[0]] == nil {
				t.Errorf("%s names %q", name, names)
			}
		}
		if strings.Contains(name, destination.KindProcessing) {
			processing++
		}
	}
	if manifests != 1 || processing != 1 || len(all) != 4 {
		t.Errorf("%d manifests of errors, %d objects of processing, %d in all", manifests, processing, len(all))
	}
	failed[0].Code = "" // the bucket has failed
	if err := aside.Put(t.Context(), b, failed, setaside.Try{Ended: time.Now()}); err == nil {
		t.Error("objects are given up that are not there")
	}
}
