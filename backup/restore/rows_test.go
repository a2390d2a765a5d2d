package restore_test

import (
	"cmp"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/runnel-io/runnel/node"
	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
)

// fate is what a backup and restore does with a kind of row.
type fate int

const (
	copied    fate = iota + 1 // the restored node has the same key and value
	rewritten                 // it has the key; the restore, or a later log entry, changes the value
	omitted                   // it does not have the key
	local                     // the row describes one node or replica, and the restored node has its own
	rehomed                   // the row exists only with tiered storage; tier_test.go creates and restores it
)

var fates = map[string]fate{
	"Node":   local,
	"Log":    local,
	"Stable": local,

	"Block":                   copied,
	"Checkpoint":              copied,
	"ConsumerGroup":           copied,
	"GroupState numbers":      rewritten,
	"GroupState shardlog":     rewritten,
	"GroupState shardmoves":   copied,
	"GroupState shardpacks":   copied,
	"GroupState shardretries": copied,
	"GroupState tier":         rehomed,
	"Producer":                copied,
	"Segment":                 copied,
	"SegmentShard":            copied,
	"Shard":                   rewritten,
	"ShardSegment":            copied,

	"GroupState kv": rewritten,
	"KVEvent":       copied,
	"KVItem":        copied,
	"KVOutbox":      copied,

	"MetaAccessKey":           omitted,
	"MetaConsumer":            copied,
	"MetaDelivery":            rewritten,
	"MetaDocument console":    copied,
	"MetaDocument crawler":    copied,
	"MetaDocument database":   copied,
	"MetaDocument definition": copied,
	"MetaDocument delivery":   rewritten,
	"MetaDocument partitions": copied,
	"MetaDocument queue":      copied,
	"MetaDocument registry":   copied,
	"MetaDocument schema":     copied,
	"MetaDocument table":      copied,
	"MetaGroup":               omitted,
	"MetaName":                copied,
	"MetaNode":                omitted,
	"MetaSettings":            copied,
	"MetaShard":               copied,
	"MetaState auth":          rewritten,
	"MetaState cluster":       rewritten,
	"MetaState commitment":    copied,
	"MetaState freeze":        omitted,
	"MetaState kinds":         copied,
	"MetaState system":        rewritten,
	"MetaState undo":          copied,
	"MetaStream":              copied,
}

// compareRows checks that original has every kind of row that the source code can
// write, and that each row met its fate in restored.
func compareRows(t *testing.T, original, restored map[string]string) {
	t.Helper()
	created := map[string]bool{}
	for k, v := range original {
		kind := kindOf(k)
		created[kind] = true
		got, ok := restored[k]
		f := fates[kind]
		if f == copied && strings.Contains(k, "delivery.lake.") {
			f = rewritten // the delivery's consumer group keeps renewing its leases after the backup
		}
		if kind == "KVItem" && strings.Contains(k, "cloudwatch") {
			f = rewritten // a save whose outcome is unknown is repeated, with a new revision
		}
		if kind == "KVItem" && strings.Contains(k, "queues/") {
			continue // a dispatcher adds and removes rows after the backup; checkQueuesWork covers them
		}
		switch {
		case f == 0:
			t.Errorf("row %x is of kind %q, which fates does not list", k, kind)
		case f == omitted && ok:
			t.Errorf("%s row %x was restored, but must stay out of backups", kind, k)
		case (f == copied || f == rewritten || f == rehomed) && !ok:
			t.Errorf("%s row %x is missing after the restore", kind, k)
		case f == copied && got != v:
			t.Errorf("%s row %x is %x after the restore, want %x", kind, k, got, v)
		}
	}
	inSource := kindsInSource(t)
	for _, kind := range inSource {
		if !created[kind] && fates[kind] != local && fates[kind] != rehomed { // no API creates local rows
			t.Errorf("the source code has rows of kind %q, but the test created none: extend populate", kind)
		}
	}
	for kind := range fates {
		if !slices.Contains(inSource, kind) {
			t.Errorf("fates lists %q, which kindsInSource does not find", kind)
		}
	}
}

func rowsIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	store, err := storage.Open(storage.Config{Dir: node.StoreDir(dir), ReadOnly: true})
	check(t, err)
	defer func() { check(t, store.Close()) }()
	it, err := store.NewIter(nil, nil)
	check(t, err)
	rows := map[string]string{}
	for ok := it.First(); ok; ok = it.Next() {
		rows[string(it.Key())] = string(it.Value())
	}
	check(t, it.Close())
	return rows
}

var leadingWord = regexp.MustCompile(`^[a-z]+`)

// kindOf refines key.KindOf for the three kinds whose rows differ by name.
func kindOf(k string) string {
	kind := key.KindOf([]byte(k))
	var name string
	switch kind {
	case "MetaState":
		name, _ = key.ParseMetaState([]byte(k))
	case "GroupState":
		_, name, _ = key.ParseGroupState([]byte(k))
	case "MetaDocument":
		name, _ = key.ParseMetaDocument([]byte(k))
		name = strings.TrimPrefix(name, "catalog/")
	default:
		return kind
	}
	return kind + " " + leadingWord.FindString(name)
}

// kindsInSource finds the kinds of rows in the source code, named as by kindOf: the
// parsers of package key, the names given to MetaState and GroupState, the kinds
// of catalog documents, and the documents that other code writes.
func kindsInSource(t *testing.T) []string {
	t.Helper()
	packages := sourceByPackage(t, "../..")
	kinds := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^func Parse(\w+)\(`).FindAllStringSubmatch(packages["storage/key"], -1) {
		kinds[m[1]] = true
	}
	named := func(kind, source, argument string) {
		name, literal := strings.CutPrefix(argument, `"`)
		if !literal {
			if pkg, exported, ok := strings.Cut(argument, "."); ok {
				var imported string
				for dir, text := range packages {
					if filepath.Base(dir) == pkg {
						imported += text
					}
				}
				source, argument = cmp.Or(imported, source), exported // without such a package, it is a method
			}
			// A function that builds a name begins it with a constant.
			if prefix := regexp.MustCompile(`func (?:\(.*\) )?` + argument + `\(.*\{ return (\w+) \+`).FindStringSubmatch(source); prefix != nil {
				argument = prefix[1]
			}
			constant := regexp.MustCompile(`\b` + argument + `\s*= "(?:catalog/)?(\w+)`).FindStringSubmatch(source)
			if constant == nil {
				t.Fatalf("cannot find the value of %s, which names a %s row", argument, kind)
			}
			name = constant[1]
		}
		delete(kinds, kind)
		kinds[kind+" "+leadingWord.FindString(name)] = true
	}
	state := regexp.MustCompile(`key\.(MetaState|GroupState)\((?:[\w.]+, )?(?:fmt\.Sprintf\()?("?\w+)`)
	for dir, source := range packages {
		for _, m := range state.FindAllStringSubmatch(source, -1) {
			if dir == "node/recovery" && m[2] == "k" {
				continue // it only looks for the row that each kind of group writes
			}
			if m[2] != "table" || dir != "broker/internal/tierstate" { // a parameter; its values also appear as constants
				named(m[1], source, m[2])
			}
		}
	}
	for _, m := range regexp.MustCompile(`\b(?:place|exactly)\(("?\w+)"?,`).FindAllStringSubmatch(packages["catalog"], -1) {
		if m[1] != "kind" { // place passes its parameter on to exactly
			named("MetaDocument", packages["catalog"], m[1])
		}
	}
	named("MetaDocument", packages["broker/metadata"], "QueueDocuments") // written by SetQueue
	// The catalog, and the functions that pass its calls on, call their parameter "name".
	document := regexp.MustCompile(`\.SetDocument\([\w.()]+, ("?[\w.]+)`)
	for dir, source := range packages {
		for _, m := range document.FindAllStringSubmatch(source, -1) {
			if m[1] != "name" || dir != "catalog" && dir != "service/catalogsvc" {
				named("MetaDocument", source, m[1])
			}
		}
	}
	return slices.Sorted(maps.Keys(kinds))
}

// sourceByPackage returns the Go source below root, without tests, by directory.
func sourceByPackage(t *testing.T, root string) map[string]string {
	t.Helper()
	packages := map[string]string{}
	check(t, fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains([]string{".git", "bin", "test"}, name) && d.IsDir():
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		source, err := os.ReadFile(filepath.Join(root, name))
		packages[filepath.Dir(name)] += string(source)
		return err
	}))
	return packages
}
