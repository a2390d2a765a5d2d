package launch

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"testing"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func addSources(t *testing.T, sources map[string]string, files fs.FS, root string) {
	must(t, fs.WalkDir(files, root, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".py" {
			return err
		}
		text, err := fs.ReadFile(files, name)
		sources[name] = string(text)
		return err
	}))
}

func TestLibraryIsCurrent(t *testing.T) {
	const connectors = "../../../../connectors/"
	embedded, current := map[string]string{}, map[string]string{}
	addSources(t, current, os.DirFS(connectors+"spark"), "pyspark_runnel")
	addSources(t, current, os.DirFS(connectors+"glue"), "awsglue")
	addSources(t, current, os.DirFS(connectors+"glue"), "awsgluedq")
	if archive, err := zip.NewReader(bytes.NewReader(library), int64(len(library))); err == nil {
		addSources(t, embedded, archive, ".")
	}
	if maps.Equal(embedded, current) {
		return
	}
	if os.Getenv("UPDATE_GOLDEN") == "" {
		t.Fatal("library.zip differs from connectors/; run: go generate ./service/batchsvc/internal/launch")
	}
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	for _, name := range slices.Sorted(maps.Keys(current)) {
		w, err := archive.Create(name)
		must(t, err)
		_, err = w.Write([]byte(current[name]))
		must(t, err)
	}
	must(t, archive.Close())
	must(t, os.WriteFile("library.zip", packed.Bytes(), 0o644))
}
