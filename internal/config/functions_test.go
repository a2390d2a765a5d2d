package config

import (
	"slices"
	"testing"
)

func TestSecretPathsAreHiddenFromFunctions(t *testing.T) {
	n := Node{DeliveryTo: "/buckets", Paths: []Path{
		{Setting: "keyring", Name: "/keys"},
		{Setting: "config", Name: "/settings"},
		{Setting: "delivery-ca", Name: "/roots"},
		{Setting: "function-read-path", Name: "/libraries"},
	}}
	hidden := n.FunctionSettings().Hidden
	for path, want := range map[string]bool{"/buckets": true, "/keys": true, "/settings": true, "/roots": false, "/libraries": false} {
		if slices.Contains(hidden, path) != want {
			t.Errorf("%s in %q: want %t", path, hidden, want)
		}
	}
}
