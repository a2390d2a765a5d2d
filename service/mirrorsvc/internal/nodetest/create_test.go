package nodetest

import (
	"encoding/json"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/runnel-io/runnel/api/grpcapi"
	"github.com/runnel-io/runnel/auth"
	"github.com/runnel-io/runnel/client"
	"github.com/runnel-io/runnel/delivery/secrets"
	"github.com/runnel-io/runnel/internal/host/cert"
	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/node"
	runnelv1 "github.com/runnel-io/runnel/proto/runnel/v1"
	"github.com/runnel-io/runnel/proto/runnel/wire"
	"github.com/runnel-io/runnel/stream"
)

// restartWith restarts all nodes with a further change of their configuration.
func (s *site) restartWith(change func(*node.Config)) {
	s.t.Helper()
	s.kill()
	s.change = append(s.change, change)
	s.start()
}

func TestCreateRejectsBadInput(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		type spec = runnelv1.MirrorSpec
		a, b := w.site(1), w.site(1)
		a.createStream("orders", 1)
		a.createStream("both", 1)
		b.createStream("both", 1)
		for _, c := range []struct {
			change func(*spec)
			code   stream.Code
			text   string
		}{
			{func(s *spec) { s.From = "" }, stream.CodeValidation, "needs a source"},
			{func(s *spec) { s.From = "ftp://" + a.grpcAddr() }, stream.CodeValidation, "must be an http"},
			{func(s *spec) { s.From = "http://ann:password@" + a.grpcAddr() }, stream.CodeValidation, "must not contain credentials"},
			{func(s *spec) { s.From = w.user.Addr(grpcPort) }, stream.CodeInvalidArgument, "source " + w.user.Addr(grpcPort)},
			{func(s *spec) { s.From, s.Region = b.httpURL(), "eu-west-1" }, stream.CodeInvalidArgument, "loop"},
			{func(s *spec) { s.Streams = nil }, stream.CodeValidation, "1 to 500"},
			{func(s *spec) { s.Streams = []string{"a/[b"} }, stream.CodeValidation, "invalid stream name or pattern"},
			{func(s *spec) { s.Streams = []string{"orders", "absent"} }, stream.CodeNotFound, "absent"},
			{func(s *spec) { s.Streams = []string{"*"} }, stream.CodeInUse, "stream both already exists"},
			{func(s *spec) { s.SourceRegion = "eu-west-1" }, stream.CodeNotFound, "eu-west-1"},
			{func(s *spec) { s.Region = "firehose" }, stream.CodeValidation, "region"},
			{func(s *spec) { s.ReadShare = math.NaN() }, stream.CodeValidation, "read share"},
			{func(s *spec) { s.Secret = "aws" }, stream.CodeInvalidArgument, "--delivery-secrets"},
			{func(s *spec) { s.KeyId = "alias/none" }, stream.CodeKeyNotFound, "key"},
			{func(s *spec) { s.LeaseTables = []string{"app"} }, stream.CodeValidation, "lease endpoint"},
		} {
			s := &spec{From: a.grpcAddr(), Streams: []string{"orders"}}
			c.change(s)
			w.wantError(b.tryMirror("m", s), c.code, c.text)
		}
		w.wantError(b.tryMirror("a/b", nil), stream.CodeValidation, "invalid mirror name")
		if list, err := b.client.Mirrors().ListMirrors(w.ctx, &runnelv1.ListMirrorsRequest{}); err != nil || len(list.GetMirrors()) > 0 || b.broker().Exists("orders") {
			t.Fatalf("a rejected call has left something behind: %v, %v", list, err)
		}

		b.mirror("m", a, "orders")
		b.mirror("m", a, "orders") // as after a lost response
		w.wantError(b.tryMirror("m", &spec{From: a.grpcAddr(), Streams: []string{"x*"}}), stream.CodeInUse, "already exists")
		w.wantError(a.tryMirror("back", &spec{From: b.grpcAddr(), Streams: []string{"orders"}, Region: "eu-west-1"}), stream.CodeInvalidArgument, "loop")
		w.wantError(errOf(b.client.Mirrors().UpdateMirror(w.ctx, &runnelv1.UpdateMirrorRequest{Name: "m", From: new(b.grpcAddr())})), stream.CodeInvalidArgument, "not the one")

		// The address rules apply to each connection, also to those of an existing mirror.
		b.restartWith(func(cfg *node.Config) { cfg.Delivery.Local = false })
		for _, from := range []string{a.grpcAddr(), a.httpURL()} {
			w.wantError(b.tryMirror("n", &spec{From: from, Streams: []string{"x*"}}), stream.CodeInvalidArgument, "--delivery-local")
		}
		b.awaitStatus("m", "it may not connect", func(m *runnelv1.Mirror) bool { return strings.Contains(m.GetProblem(), "--delivery-local") })
	})
}

func TestEveryMethodIsForOperators(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		a := w.site(1, func(cfg *node.Config) { cfg.Auth = auth.Strict })
		verify := func(c *client.Client) error {
			call, err := c.Mirrors().VerifyMirror(w.ctx, &runnelv1.VerifyMirrorRequest{Name: "m"})
			w.check(err)
			return errOf(call.Recv())
		}
		w.wantError(verify(a.client), stream.CodeNotFound, "mirror m")
		user, operator := a.keyAllowing("kinesis:*"), a.keyAllowing("runnel:VerifyMirror")
		a.restartWith(func(cfg *node.Config) { cfg.NoLocalOperators = true })
		w.wantError(verify(a.connect(client.WithKey(user.ID, user.Secret, ""))), stream.CodeAccessDenied, "runnel:VerifyMirror")
		w.wantError(verify(a.connect(client.WithKey(operator.ID, operator.Secret, ""))), stream.CodeNotFound, "mirror m")

		a.restartWith(func(cfg *node.Config) { cfg.Auth = auth.Form })
		conn, err := grpc.NewClient("passthrough:///"+a.grpcAddr(), grpc.WithContextDialer(w.user.Dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
		w.check(err)
		defer conn.Close()
		services := runnelv1.File_runnel_v1_mirror_proto.Services()
		for i := range services.Len() {
			service := services.Get(i)
			for j := range service.Methods().Len() {
				method := "/" + string(service.FullName()) + "/" + string(service.Methods().Get(j).Name())
				err := conn.Invoke(w.ctx, method, &runnelv1.ListMirrorsRequest{}, &runnelv1.PauseMirrorResponse{})
				w.wantError(wire.FromStatus(err), stream.CodeAccessDenied, "client certificate")
			}
		}
	})
}

func (s *site) keyAllowing(action string) client.NewKey {
	s.t.Helper()
	key, err := s.client.CreateKey(s.ctx, client.KeySpec{
		User: "ann", Policies: []string{`{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"` + action + `","Resource":"*"}]}`},
	})
	s.check(err)
	return key
}

func TestSecretsAndTLSAcrossRegions(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		const original, copied = "000000000000/eu-west-1/orders", "111111111111/eu-north-1/orders"
		dir := t.TempDir()
		write := func(name string, members map[string]string) {
			text, _ := json.Marshal(members)
			w.check(os.WriteFile(filepath.Join(dir, name), text, 0o600))
		}
		opened, err := secrets.Open(dir)
		w.check(err)
		a, b := w.site(1), w.site(1, func(cfg *node.Config) { cfg.Delivery.Secrets = opened })
		a.createStream(original, 2)
		a.put(original, 10)
		key := a.keyAllowing("*")
		w.check(cert.MakeAuthorities(dir, time.Hour, time.Now()))
		host := netip.MustParseAddrPort(a.grpcAddr()).Addr().String()
		files, err := cert.Make(dir, dir, cert.Spec{Kind: cert.Server, Name: "a", Hosts: []string{host}, Life: time.Hour}, time.Now())
		w.check(err)
		authority, err := os.ReadFile(filepath.Join(dir, cert.Authority+filepath.Ext(files.Cert)))
		w.check(err)
		write("tls", map[string]string{"ca": string(authority)})
		write("key", map[string]string{"access_key_id": key.ID, "secret_access_key": "wrong"})
		a.restartWith(func(cfg *node.Config) {
			cfg.Auth, cfg.NoLocalOperators, cfg.GRPCTLS = auth.Strict, true, &grpcapi.TLS{CertFile: files.Cert, KeyFile: files.Key}
		})

		spec := &runnelv1.MirrorSpec{
			From: "grpcs://" + a.grpcAddr(), Streams: []string{"*"}, SourceRegion: "eu-west-1", Account: "111111111111", Region: "eu-north-1", Secret: "key",
		}
		w.wantError(b.tryMirror("m", spec), stream.CodeInvalidArgument, "certificate")
		spec.TlsSecret = "tls"
		w.wantError(b.tryMirror("m", spec), stream.CodeInvalidArgument, "ignature")
		write("key", map[string]string{"id": key.ID, "secret": key.Secret})
		w.check(b.tryMirror("m", spec))
		m := b.promote("m", false)
		row, err := b.servers[0].node.KV().Get(w.ctx, "mirrors", []byte("mirror/m"))
		if err != nil || len(row.Value) == 0 || strings.Contains(m.String()+string(row.Value), key.Secret) {
			t.Errorf("neither the row nor the status may have the secret: %s, %v, %v", row.Value, m, err)
		}
		if lines, err := b.dump(copied); err != nil || len(lines) != 2+10 {
			t.Errorf("the copy has %q, %v", lines, err)
		}
	})
}

func TestEncryptedSourceNeedsAKeyOrConsent(t *testing.T) {
	simulate(t, func(t *testing.T, w *world) {
		ring := func(cfg *node.Config) {
			keys, err := keyring.OpenDefault(filepath.Join(t.TempDir(), "ring"), time.Now(), w.logger)
			w.check(err)
			cfg.Keys = keys
		}
		a, b := w.site(1, ring), w.site(1, ring)
		wantRecords := func(name string, clear, encrypted int) {
			t.Helper()
			got := map[bool]int{}
			for r, err := range b.client.ReadShard(w.ctx, name, stream.ShardName(0), client.Horizon()) {
				w.check(err)
				got[r.Encrypted]++
			}
			if got[false] != clear || got[true] != encrypted {
				t.Errorf("stream %s has %d clear and %d encrypted records, want %d and %d", name, got[false], got[true], clear, encrypted)
			}
		}
		for _, name := range []string{"later", "formerly", "always"} {
			if a.createStream(name, 1); name == "later" {
				b.mirror(name, a, name)
			}
			w.check(a.broker().StartEncryption(w.ctx, name, keyring.DefaultAlias))
			a.put(name, 3)
		}
		w.check(errOf(a.client.WaitActive(w.ctx, "formerly")))
		w.check(a.broker().StopEncryption(w.ctx, "formerly", keyring.DefaultAlias))
		b.mirror("formerly", a, "formerly")
		spec := &runnelv1.MirrorSpec{From: a.grpcAddr(), Streams: []string{"always"}}
		w.wantError(b.tryMirror("always", spec), stream.CodeInvalidArgument, "--allow-clear-text")
		spec.KeyId = keyring.DefaultAlias
		w.check(b.tryMirror("always", spec))
		for _, update := range []*runnelv1.UpdateMirrorRequest{{Name: "later", AllowClearText: new(true)}, {Name: "formerly", KeyId: new(keyring.DefaultAlias)}} {
			b.awaitState(update.Name, stateStopped)
			wantRecords(update.Name, 0, 0)
			w.check(errOf(b.client.Mirrors().UpdateMirror(w.ctx, update)))
			w.awaitEqual(a, b, update.Name)
		}
		w.awaitEqual(a, b, "always")
		wantRecords("later", 3, 0)
		wantRecords("formerly", 0, 3)
		wantRecords("always", 0, 3)

		a.createStream("never", 1)
		a.put("never", 3)
		spec.Streams = []string{"never"}
		w.check(b.tryMirror("never", spec))
		w.awaitEqual(a, b, "never")
		wantRecords("never", 0, 3)
	})
}
