package envelope

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/runnel-io/runnel/keyring"
	"github.com/runnel-io/runnel/stream"
)

func setUp(t testing.TB) (*keyring.Ring, *Key) {
	t.Helper()
	ring := &keyring.Ring{}
	if _, err := ring.Create("k", time.Now()); err != nil {
		t.Fatal(err)
	}
	key, err := New(ring).Generate(t.Context(), "alias/k", "test")
	if err != nil {
		t.Fatal(err)
	}
	return ring, key
}

func TestOnlyTheSealedBytesOpenInTheirPlace(t *testing.T) {
	ring, key := setUp(t)
	keys, value, place := New(ring), []byte("a value"), []byte("row")
	sealed := key.Seal(value, place)
	if got, err := keys.Open(t.Context(), sealed, place); !bytes.Equal(got, value) {
		t.Fatalf("opened %q, %v", got, err)
	}
	if bytes.Contains(sealed, value) || bytes.Equal(sealed, key.Seal(value, place)) {
		t.Error("an envelope reveals its value, or that two values are equal")
	}
	if _, err := keys.Open(t.Context(), sealed, []byte("other")); !errors.Is(err, ErrInvalid) {
		t.Errorf("in another place: %v", err)
	}
	for i := range sealed {
		flipped := slices.Clone(sealed)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, sealed[:i]} {
			if _, err := keys.Open(t.Context(), damaged, place); err == nil {
				t.Fatalf("opened %x, which differs at byte %d", damaged, i)
			}
		}
	}
	if _, err := New(nil).Open(t.Context(), sealed, place); stream.CodeOf(err) != stream.CodeKeyNotFound {
		t.Errorf("without a key ring: %v", err)
	}
}

func TestRotatedAndDisabledKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring, key := setUp(t)
		keys, sealed := New(ring), key.Seal([]byte("v"), nil)
		ring.Keys[0].Rotate(time.Now())
		if _, err := keys.Open(t.Context(), sealed, nil); err != nil {
			t.Fatal(err)
		}
		ring.Keys[0].State = keyring.Disabled
		time.Sleep(cacheTime)
		if _, err := keys.Open(t.Context(), sealed, nil); stream.CodeOf(err) != stream.CodeKeyDisabled {
			t.Errorf("with a disabled key: %v", err)
		}
	})
}

// Such bytes are on disks. They must open in every later release.
func TestGoldenEnvelope(t *testing.T) {
	key, err := newKey(Ref{"p", []byte{0xaa}}, keyring.Secret{})
	if err != nil {
		t.Fatal(err)
	}
	var encrypted []byte
	if _, err := fmt.Sscanf("000102030405060708090a0b0c0d0e0f1011121314151617a88f0604dad66493363da03a5223593ef9f99aa066", "%x", &encrypted); err != nil {
		t.Fatal(err)
	}
	value, err := key.cipher.Decrypt(encrypted, []byte("row"))
	if header := fmt.Sprintf("%x", key.header); header != "01017001aa" || string(value) != "value" {
		t.Errorf("the header is %s and the value %q, %v", header, value, err)
	}
}

func FuzzOpen(f *testing.F) {
	ring, key := setUp(f)
	keys := New(ring)
	f.Add(key.Seal([]byte("v"), nil))
	f.Fuzz(func(t *testing.T, sealed []byte) {
		if value, err := keys.Open(t.Context(), sealed, nil); err == nil && string(value) != "v" {
			t.Errorf("opened %q", value)
		}
	})
}
