package metadata

import (
	"bytes"
	"testing"

	"github.com/runnel-io/runnel/internal/core/mirror"
)

func TestMirrorFieldsAreAppendedToRows(t *testing.T) {
	set := &Settings{Mirror: mirror.Role{State: mirror.Copying, Mirror: "m", Source: "s", Epoch: 2}}
	row := append(encode(new(Settings).fields), 5, 2, 1, 1, 'm', 1, 's', 0)
	if got, err := decodeSettings(1, row); err != nil || got.Mirror != set.Mirror || !bytes.Equal(encode(set.fields), row) {
		t.Errorf("settings: %+v, %v", got, err)
	}
	sh := &Shard{Phase: Closed, OriginStart: "0", OriginEnd: "9"}
	row = append(encodeShard(&Shard{Phase: Closed}), 3, 1, 1, '0', 4, 1, 1, '9')
	if got, err := decodeShard(sh.ID, row); err != nil || *got != *sh || !bytes.Equal(encodeShard(sh), row) {
		t.Errorf("shard: %+v, %v", got, err)
	}
}
