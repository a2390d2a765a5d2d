package keyring

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/runnel-io/runnel/stream"
)

var noon = time.Date(2026, 12, 18, 12, 0, 0, 0, time.UTC)

func newRing(t *testing.T, aliases ...string) *Ring {
	t.Helper()
	r := &Ring{}
	for _, a := range aliases {
		if _, err := r.Create(a, noon); err != nil {
			t.Fatal(err)
		}
	}
	return r
}

func generate(t *testing.T, kms KMS, name, purpose string) DataKey {
	t.Helper()
	k, err := kms.GenerateDataKey(t.Context(), name, purpose)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func wantCode(t *testing.T, what string, err error, code stream.Code) {
	t.Helper()
	if err == nil || stream.CodeOf(err) != code {
		t.Errorf("%s: %v, want %v", what, err, code)
	}
}

func TestKeysAreFoundByEveryNameOfTheAPI(t *testing.T) {
	r := newRing(t, "alias/aws/kinesis", "orders")
	orders := r.Keys[1]
	for _, name := range []string{
		orders.ID, "alias/orders",
		"arn:aws:kms:us-east-1:111122223333:key/" + orders.ID, "arn:aws-cn:kms:cn-north-1:111122223333:alias/orders",
	} {
		if k, err := r.Find(name); err != nil || k != orders {
			t.Errorf("%s: %v", name, err)
		}
	}
	if k, err := r.Find(DefaultAlias); err != nil || k != r.Keys[0] {
		t.Errorf("the default: %v", err)
	}
	for _, name := range []string{"", "orders", "alias/", "alias/other", "key/" + orders.ID, "arn:aws:s3:us-east-1:111122223333:key/" + orders.ID} {
		_, err := r.Find(name)
		wantCode(t, name, err, stream.CodeKeyNotFound)
	}
}

func TestUnwrapGivesWhatWasWrapped(t *testing.T) {
	r := newRing(t, "a", "b")
	k := generate(t, r, "alias/a", "stream 7")
	if got, err := r.Decrypt(t.Context(), k.Wrapped, "stream 7"); err != nil || got != k.Secret {
		t.Fatalf("unwrap: %v", err)
	}
	if bytes.Contains(k.Wrapped, k.Secret[:]) || generate(t, r, "alias/a", "stream 7").Secret == k.Secret {
		t.Error("the key is no secret")
	}
	_, err := r.Decrypt(t.Context(), k.Wrapped, "stream 8")
	wantCode(t, "another purpose", err, stream.CodeKeyInvalidState)
	_, err = newRing(t, "a").Decrypt(t.Context(), k.Wrapped, "stream 7")
	wantCode(t, "another ring", err, stream.CodeKeyNotFound)
	for i := range k.Wrapped {
		changed := bytes.Clone(k.Wrapped)
		changed[i] ^= 1
		if _, err := r.Decrypt(t.Context(), changed, "stream 7"); err == nil {
			t.Errorf("unwraps with byte %d changed", i)
		}
		if _, err := r.Decrypt(t.Context(), k.Wrapped[:i], "stream 7"); err == nil {
			t.Errorf("unwraps %d bytes of it", i)
		}
	}
}

func TestRotatedKeysUnwrapWhatTheyWrappedBefore(t *testing.T) {
	r := newRing(t, "a")
	old := generate(t, r, "alias/a", "p")
	before, err := Parse(r.Encode())
	if err != nil {
		t.Fatal(err)
	}
	r.Keys[0].Rotate(noon.Add(time.Hour))
	later := generate(t, r, "alias/a", "p")
	for what, k := range map[string]DataKey{"before": old, "after": later} {
		if got, err := r.Decrypt(t.Context(), k.Wrapped, "p"); err != nil || got != k.Secret {
			t.Errorf("wrapped %s: %v", what, err)
		}
	}
	_, err = before.Decrypt(t.Context(), later.Wrapped, "p")
	wantCode(t, "a ring without the new version", err, stream.CodeKeyInvalidState)
}

func TestDisabledKeys(t *testing.T) {
	r := newRing(t, "a")
	k := generate(t, r, "alias/a", "p")
	r.Keys[0].State = Disabled
	_, err := r.GenerateDataKey(t.Context(), "alias/a", "p")
	wantCode(t, "wrap", err, stream.CodeKeyDisabled)
	_, err = r.Decrypt(t.Context(), k.Wrapped, "p")
	wantCode(t, "unwrap", err, stream.CodeKeyDisabled)
}

func TestCreateRefuses(t *testing.T) {
	r := newRing(t, "a")
	if _, err := r.Create("alias/a", noon); !errors.Is(err, ErrExists) {
		t.Errorf("a second a: %v", err)
	}
	for _, name := range []string{"", "alias/", "with space", strings.Repeat("x", 251), "é"} {
		if _, err := r.Create(name, noon); !errors.Is(err, ErrName) {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestRingsAreReadAsWritten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := &Ring{}
		for i := range rapid.IntRange(0, 4).Draw(t, "keys") {
			k, err := r.Create(fmt.Sprintf("k%d", i), noon)
			if err != nil {
				t.Fatal(err)
			}
			for range rapid.IntRange(0, 3).Draw(t, "rotations") {
				k.Rotate(noon)
			}
			k.State = rapid.SampledFrom([]State{Enabled, Disabled}).Draw(t, "state")
		}
		b := r.Encode()
		again, err := Parse(b)
		if err != nil || !bytes.Equal(again.Encode(), b) {
			t.Fatalf("%s\nreads as another ring: %v", b, err)
		}
	})
}

func TestParseRefuses(t *testing.T) {
	r := newRing(t, "a", "b")
	r.Keys[0].Rotate(noon)
	sound := string(r.Encode())
	secret := strings.SplitN(strings.SplitN(sound, `"secret": "`, 2)[1], `"`, 2)[0]
	damaged := "A" + secret[1:]
	if damaged == secret {
		damaged = "B" + secret[1:]
	}
	for what, text := range map[string]string{
		"nothing":              "",
		"another version":      strings.Replace(sound, `"version": 1`, `"version": 2`, 1),
		"an unknown field":     strings.Replace(sound, `"keys"`, `"kyes"`, 1),
		"an unknown state":     strings.Replace(sound, `"enabled"`, `"lost"`, 1),
		"two of a name":        strings.Replace(sound, `"b"`, `"a"`, 1),
		"a damaged secret":     strings.Replace(sound, secret, damaged, 1),
		"a short secret":       strings.Replace(sound, secret, secret[4:], 1),
		"a version left out":   strings.Replace(sound, `"version": 2`, `"version": 3`, 1),
		"an id that is a path": strings.Replace(sound, r.Keys[0].ID, "../x", 1),
	} {
		if text == sound {
			t.Fatalf("%s: the test changes nothing", what)
		}
		_, err := Parse([]byte(text))
		if !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", what, err)
		} else if strings.Contains(err.Error(), secret[4:20]) {
			t.Errorf("%s: the error tells a secret: %v", what, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	r := &Ring{}
	if _, err := r.Create("a", noon); err != nil {
		f.Fatal(err)
	}
	f.Add(r.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := Parse(b)
		if err != nil {
			return
		}
		if _, err := Parse(r.Encode()); err != nil {
			t.Errorf("%s reads, and then does not: %v", b, err)
		}
	})
}

func TestSecretsAreNotPrinted(t *testing.T) {
	k := generate(t, newRing(t, "a"), "alias/a", "p")
	plain := fmt.Sprintf("%x", k.Secret[:4])
	for _, text := range []string{fmt.Sprint(k.Secret), fmt.Sprintf("%+v %#v %x", k.Secret, k.Secret, k.Secret)} {
		if strings.Contains(text, plain) {
			t.Errorf("it prints as %s", text)
		}
	}
}

func TestFileFollowsItsFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keyring.json")
	f, err := OpenDefault(path, noon, nil)
	if err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("mode %v, %v", info.Mode(), err)
	}
	k := generate(t, f, DefaultAlias, "p")
	set := func(s State) {
		t.Helper()
		if err := Update(path, func(r *Ring) error { r.Keys[0].State = s; return nil }); err != nil {
			t.Fatal(err)
		}
	}
	set(Disabled)
	_, err = f.Decrypt(t.Context(), k.Wrapped, "p")
	wantCode(t, "disabled", err, stream.CodeKeyDisabled)
	set(Enabled)
	if got, err := f.Decrypt(t.Context(), k.Wrapped, "p"); err != nil || got != k.Secret {
		t.Errorf("enabled again: %v", err)
	}
	again, err := OpenDefault(path, noon, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := again.Decrypt(t.Context(), k.Wrapped, "p"); err != nil || got != k.Secret {
		t.Errorf("opened again: %v", err)
	}
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, nil); err == nil {
		t.Error("opens what is not there")
	}
}

// A ring that is being copied, or copied with a wrong mode, is not obeyed, and neither taken for the end of
// all keys: the one before is, for a while.
func TestTheLastSoundRingOutlivesItsFile(t *testing.T) {
	for what, c := range map[string]struct {
		spoil func(path string, ring []byte) error
		code  stream.Code
	}{
		"half of it":            {func(path string, ring []byte) error { return os.WriteFile(path, ring[:len(ring)/2], 0o600) }, stream.CodeKeyInvalidState},
		"nothing of it":         {func(path string, _ []byte) error { return os.Truncate(path, 0) }, stream.CodeKeyInvalidState},
		"readable by everybody": {func(path string, _ []byte) error { return os.Chmod(path, 0o644) }, stream.CodeKeyAccessDenied},
		"removed":               {func(path string, _ []byte) error { return os.Remove(path) }, stream.CodeKeyNotFound},
	} {
		t.Run(what, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "keyring.json")
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				f, err := OpenDefault(path, noon, slog.New(slog.NewTextHandler(&log, nil)))
				if err != nil {
					t.Fatal(err)
				}
				k := generate(t, f, DefaultAlias, "p")
				ring, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				if err := c.spoil(path, ring); err != nil {
					t.Fatal(err)
				}
				for _, wait := range []time.Duration{0, grace / 2, grace/2 - 1} {
					time.Sleep(wait)
					if got, err := f.Decrypt(t.Context(), k.Wrapped, "p"); err != nil || got != k.Secret {
						t.Fatalf("after %v more: %v", wait, err)
					}
				}
				if n := strings.Count(log.String(), "cannot read the key ring"); n != 1 {
					t.Errorf("%d lines in the log", n)
				}
				time.Sleep(time.Nanosecond)
				_, err = f.Decrypt(t.Context(), k.Wrapped, "p")
				wantCode(t, what, err, c.code)
				if err := errors.Join(os.WriteFile(path, ring, 0o600), os.Chmod(path, 0o600)); err != nil {
					t.Fatal(err)
				}
				if got, err := f.Decrypt(t.Context(), k.Wrapped, "p"); err != nil || got != k.Secret {
					t.Errorf("sound again: %v", err)
				}
			})
		})
	}
}

func TestAFileThatHangsHoldsNobody(t *testing.T) {
	f, err := OpenDefault(filepath.Join(t.TempDir(), "keyring.json"), noon, nil)
	if err != nil {
		t.Fatal(err)
	}
	f.reading = make(chan struct{}) // and never ends
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = f.GenerateDataKey(ctx, DefaultAlias, "p")
	wantCode(t, "hanging", err, stream.CodeKeyThrottled)
}

func TestUpdateChangesAllOrNothing(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keyring.json")
	if _, err := OpenDefault(path, noon, nil); err != nil {
		t.Fatal(err)
	}
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	refused := errors.New("refused")
	err = Update(path, func(r *Ring) error {
		if err := Update(path, func(*Ring) error { return nil }); !errors.Is(err, ErrBusy) {
			t.Errorf("two changes at once: %v", err)
		}
		r.Keys = nil
		return refused
	})
	if !errors.Is(err, refused) {
		t.Errorf("got %v", err)
	}
	if after, err := os.ReadFile(path); err != nil || !bytes.Equal(before, after) {
		t.Errorf("a refused change has changed the file: %v", err)
	}
	if err := Update(path, func(*Ring) error { return nil }); err != nil {
		t.Errorf("it left something in the way: %v", err)
	}
}
