package keyring

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"time"
)

const version = 1

// The file as docs/internals/formats/keyring.md draws it.
type (
	fileForm struct {
		Version int       `json:"version"`
		Keys    []keyForm `json:"keys"`
	}
	keyForm struct {
		ID       string        `json:"id"`
		Aliases  []string      `json:"aliases"`
		State    State         `json:"state"`
		Versions []versionForm `json:"versions"`
	}
	versionForm struct {
		Version int    `json:"version"`
		Created string `json:"created"`
		Secret  string `json:"secret"`
		Check   string `json:"check"`
	}
)

// Encode is the ring as its file has it.
func (r *Ring) Encode() []byte {
	f := fileForm{Version: version, Keys: []keyForm{}}
	for _, k := range r.Keys {
		form := keyForm{ID: k.ID, Aliases: k.Aliases, State: k.State}
		for i, v := range k.Versions {
			check := v.check()
			form.Versions = append(form.Versions, versionForm{
				Version: i + 1, Created: v.Created.Format(time.RFC3339),
				Secret: base64.StdEncoding.EncodeToString(v.secret[:]), Check: hex.EncodeToString(check[:]),
			})
		}
		f.Keys = append(f.Keys, form)
	}
	b, _ := json.MarshalIndent(f, "", "  ") // strings and numbers only
	return append(b, '\n')
}

// ErrDamaged is wrapped by what Parse returns.
var ErrDamaged = errors.New("invalid key ring")

// Parse reads a ring. Its errors tell no secrets.
func Parse(b []byte) (*Ring, error) {
	var f fileForm
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return nil, fmt.Errorf("%w: the file does not match format version %d", ErrDamaged, version)
	}
	if f.Version != version {
		return nil, fmt.Errorf("%w: it has version %d, but this binary supports version %d", ErrDamaged, f.Version, version)
	}
	r := &Ring{}
	names := map[string]bool{}
	for _, form := range f.Keys {
		k, err := form.parse()
		if err != nil {
			return nil, fmt.Errorf("%w: key %.64q: %w", ErrDamaged, form.ID, err)
		}
		for _, name := range append([]string{k.ID}, form.names()...) {
			if names[name] {
				return nil, fmt.Errorf("%w: duplicate key name %.64q", ErrDamaged, name)
			}
			names[name] = true
		}
		r.Keys = append(r.Keys, k)
	}
	return r, nil
}

func (f *keyForm) names() (out []string) {
	for _, a := range f.Aliases {
		out = append(out, "alias/"+a)
	}
	return out
}

func (f *keyForm) parse() (*Key, error) {
	switch {
	case !soundID(f.ID):
		return nil, errors.New("invalid key ID")
	case f.State != Enabled && f.State != Disabled:
		return nil, fmt.Errorf("state %.64q is unknown", f.State)
	case len(f.Versions) == 0:
		return nil, errors.New("it has no versions")
	}
	for _, a := range f.Aliases {
		if !soundAlias(a) {
			return nil, fmt.Errorf("%.64q: %w", a, ErrName)
		}
	}
	k := &Key{ID: f.ID, Aliases: f.Aliases, State: f.State}
	for i, form := range f.Versions {
		v, err := form.parse()
		if err != nil || form.Version != i+1 {
			return nil, fmt.Errorf("version %d is missing or corrupt", i+1)
		}
		k.Versions = append(k.Versions, v)
	}
	return k, nil
}

var errSecret = errors.New("the secret is corrupt")

func (f *versionForm) parse() (v Version, err error) {
	if v.Created, err = time.Parse(time.RFC3339, f.Created); err != nil {
		return v, err
	}
	secret, err := base64.StdEncoding.DecodeString(f.Secret)
	if err != nil || len(secret) != len(v.secret) {
		return v, errSecret
	}
	v.secret = Secret(secret)
	if check := v.check(); hex.EncodeToString(check[:]) != f.Check {
		return v, errSecret
	}
	return v, nil
}
