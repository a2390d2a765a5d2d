package metadata

import (
	"bytes"
	"strings"
	"testing"
)

func TestOlderDefinitionsAreWhatTheFormatSays(t *testing.T) {
	d := &Delivery{ID: 2, Status: DeliveryActive, KeyID: "k", Version: 3, Older: []Replaced{{Definition: []byte{7}, UntilMs: 8}}}
	got := encode(d.fields)
	if want := []byte{version, 2, 2, 0, 4 | 8, 3, 0, 0, 0, 0, 0, 0, 1, 'k', 1, 1, 7, 8}; !bytes.Equal(got, want) {
		t.Errorf("%x, want %x", got, want)
	}
}

func TestEarlierDefinitions(t *testing.T) {
	w := newWorld(t)
	w.init(1)
	w.create("s", 1) // keeps records for 24 hours
	w.must(&CreateDelivery{Delivery: Delivery{Name: "d", Source: "s", Definition: []byte("1")}})
	w.must(&MoveDelivery{Name: "d", To: DeliveryActive})
	version := uint32(0)
	update := func(hoursLater int64, definition string) [][]byte {
		w.ms += hoursLater * msPerHour
		version++
		w.must(&UpdateDelivery{Name: "d", Version: version, Definition: []byte(definition)})
		w.m = w.restore()
		d, _ := w.m.Deliveries().Find("d")
		return d.Earlier()
	}
	for _, step := range []struct {
		hoursLater       int64
		definition, want string
	}{{0, "2", "1"}, {10, "3", "21"}, {38, "4", "321"}, {1, "5", "432"}, {1000, "6", "5"}} {
		if got := bytes.Join(update(step.hoursLater, step.definition), nil); string(got) != step.want {
			t.Errorf("before version %s there are %q, want %q", step.definition, got, step.want)
		}
	}
	var kept [][]byte
	for _, letter := range "abcdefg" {
		kept = update(0, strings.Repeat(string(letter), MaxDefinitionBytes))
	}
	if len(kept) != 5 || kept[0][0] != 'f' || kept[4][0] != 'b' {
		t.Errorf("%d of the largest definitions are kept", len(kept))
	}
}

// An entry of kind 45 leaves what it did in the builds that wrote it.
func TestUpdateOfEarlierBuildsKeepsOneDefinition(t *testing.T) {
	w := newWorld(t)
	w.init(1)
	w.create("s", 1)
	w.must(&CreateDelivery{Delivery: Delivery{Name: "d", Source: "s", Definition: []byte("1")}})
	w.must(&MoveDelivery{Name: "d", To: DeliveryActive})
	for i, step := range []struct {
		kind byte
		want string
	}{{45, "1"}, {45, "2"}, {49, "32"}, {45, "4"}} {
		c, _, err := Decode([]byte{version, step.kind, 0, 1, 'd', byte(i + 1), 1, byte('2' + i)})
		if err != nil {
			t.Fatal(err)
		}
		w.must(c)
		d, _ := w.m.Deliveries().Find("d")
		if got := bytes.Join(d.Earlier(), nil); string(got) != step.want {
			t.Errorf("after update %d, of kind %d, there are %q, want %q", i+1, step.kind, got, step.want)
		}
	}
}
