package clustertest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/cluster"
)

// CheckCalls pins the wire format of the calls registered with c whose names start with prefix.
// For each call, dir must hold the golden messages NAME.request and NAME.response, which must pass
// CheckMessage. A golden message without a call fails too, because older nodes still send it.
func CheckCalls(t *testing.T, c *cluster.Cluster, dir, prefix string) {
	t.Helper()
	checked := map[string]bool{}
	for _, call := range c.Calls() {
		if !strings.HasPrefix(call.Name, prefix) {
			continue
		}
		check := func(name string, typ reflect.Type) {
			checked[name] = true
			if err := CheckMessage(filepath.Join(dir, name), typ); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		check(call.Name+".request", call.Request)
		check(call.Name+".response", call.Response)
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(checked) == 0 {
		t.Fatalf("%d messages were checked against %s: %v", len(checked), dir, err)
	}
	for _, f := range files {
		if strings.HasPrefix(f.Name(), prefix) && !checked[f.Name()] {
			t.Errorf("%s belongs to no registered call", f.Name())
		}
	}
}

// CheckMessage returns an error unless every field of typ has an explicit JSON name, and the
// message in file decodes into typ and encodes again to the same bytes. For cluster.Raw it checks
// only that the file exists.
func CheckMessage(file string, typ reflect.Type) error {
	want, err := os.ReadFile(file)
	if err != nil {
		return fmt.Errorf("no golden message: %w", err)
	}
	if typ == reflect.TypeFor[cluster.Raw]() {
		return nil
	}
	if err := checkNames(typ, map[reflect.Type]bool{}); err != nil {
		return err
	}
	want = bytes.TrimSpace(want)
	value := reflect.New(typ).Interface()
	if err := json.Unmarshal(want, value); err != nil {
		return err
	}
	got, err := json.Marshal(value)
	if err == nil && !bytes.Equal(got, want) {
		err = fmt.Errorf("the encoding has changed:\ngot  %s\nwant %s", got, want)
	}
	return err
}

// checkNames finds fields whose JSON name would change with their Go name.
func checkNames(typ reflect.Type, seen map[reflect.Type]bool) error {
	if seen[typ] {
		return nil
	}
	seen[typ] = true
	switch typ.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return checkNames(typ.Elem(), seen)
	case reflect.Struct:
		var errs []error
		for f := range typ.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if name == "-" || !f.IsExported() && !f.Anonymous {
				continue
			}
			if name == "" && !f.Anonymous {
				errs = append(errs, fmt.Errorf("field %s of %v has no JSON name", f.Name, typ))
			}
			errs = append(errs, checkNames(f.Type, seen))
		}
		return errors.Join(errs...)
	}
	return nil
}
