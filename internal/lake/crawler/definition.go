// Package crawler stores Glue crawlers and decides which node runs each crawl.
//
// A crawler is one metadata document, which is only ever replaced by compare-and-swap. The node that
// writes a crawl into the document runs it, for as long as it renews the crawl's lease. Nothing needs to
// notice that a node is lost: every reader takes a crawl with an expired lease as failed.
//
// docs/internals/formats/crawlers.md describes the document. service/crawlersvc does the crawling.
package crawler

import (
	"cmp"
	"encoding/json"
	"strings"

	"github.com/runnel-io/runnel/stream"
)

// The values of the policies.
const (
	Log            = "LOG"
	Update         = "UPDATE_IN_DATABASE"
	Delete         = "DELETE_FROM_DATABASE"
	Deprecate      = "DEPRECATE_IN_DATABASE"
	Everything     = "CRAWL_EVERYTHING"
	NewFoldersOnly = "CRAWL_NEW_FOLDERS_ONLY"
)

const maxDefinitionBytes = 64 << 10

// Definition is what a user says about a crawler, with Glue's names.
type Definition struct {
	Name, Role, DatabaseName string
	Description              string `json:",omitempty"`
	TablePrefix              string `json:",omitempty"`
	Schedule                 string `json:",omitempty"`
	Configuration            string `json:",omitempty"`

	Targets            struct{ S3Targets []Target }
	SchemaChangePolicy struct{ UpdateBehavior, DeleteBehavior string }
	RecrawlPolicy      struct{ RecrawlBehavior string }
}

// Target is a folder to crawl.
type Target struct {
	Path       string
	Exclusions []string `json:",omitempty"`
	SampleSize int      `json:",omitempty"` // files to read in each folder; 0 for all
}

// Options is the content of Definition.Configuration.
type Options struct {
	Version              float64
	CreatePartitionIndex bool // needs no action: partitions are in memory
	CrawlerOutput        struct {
		Partitions struct{ AddOrUpdateBehavior string }
		Tables     struct {
			AddOrUpdateBehavior string
			TableThreshold      int
		}
	}
	Grouping struct {
		TableGroupingPolicy     string
		TableLevelConfiguration int
	}
}

// Options parses the configuration. Each string in the result has only one valid value besides "".
func (d *Definition) Options() (o Options, err error) {
	text := cmp.Or(d.Configuration, "{}")
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := cmp.Or(decoder.Decode(&o), json.Unmarshal([]byte(text), new(any))); err != nil {
		return o, invalid("Configuration is invalid or not supported: %.200s.", err.Error())
	}
	for _, s := range []struct{ name, value, valid string }{
		{"Partitions.AddOrUpdateBehavior", o.CrawlerOutput.Partitions.AddOrUpdateBehavior, "InheritFromTable"},
		{"Tables.AddOrUpdateBehavior", o.CrawlerOutput.Tables.AddOrUpdateBehavior, "MergeNewColumns"},
		{"TableGroupingPolicy", o.Grouping.TableGroupingPolicy, "CombineCompatibleSchemas"},
	} {
		if s.value != "" && s.value != s.valid {
			return o, invalid("Configuration: %s must be %s, not %.100q.", s.name, s.valid, s.value)
		}
	}
	if o.Version != 0 && o.Version != 1 || o.Grouping.TableLevelConfiguration < 0 || o.CrawlerOutput.Tables.TableThreshold < 0 {
		return o, invalid("Configuration: Version must be 1.0, and TableLevelConfiguration and TableThreshold must be positive.")
	}
	return o, nil
}

// complete fills in the defaults and checks everything but the schedule and the content of the targets.
func (d *Definition) complete() error {
	changes, recrawl := &d.SchemaChangePolicy, cmp.Or(d.RecrawlPolicy.RecrawlBehavior, Everything)
	update, remove := Update, Deprecate
	if recrawl == NewFoldersOnly {
		update, remove = Log, Log
	}
	changes.UpdateBehavior, changes.DeleteBehavior = cmp.Or(changes.UpdateBehavior, update), cmp.Or(changes.DeleteBehavior, remove)
	d.RecrawlPolicy.RecrawlBehavior = recrawl
	switch encoded, _ := json.Marshal(d); {
	case len(encoded) > maxDefinitionBytes:
		return invalid("The crawler's definition exceeds %d KiB.", maxDefinitionBytes>>10)
	case d.DatabaseName == "":
		return invalid("DatabaseName is required.")
	case len(d.Targets.S3Targets) == 0:
		return invalid("Targets must have at least one entry in S3Targets.")
	case recrawl != Everything && recrawl != NewFoldersOnly:
		return invalid("The RecrawlBehavior %s is not supported.", recrawl)
	case recrawl == NewFoldersOnly && (changes.UpdateBehavior != Log || changes.DeleteBehavior != Log):
		return invalid("With %s, UpdateBehavior and DeleteBehavior must be LOG.", recrawl)
	}
	_, err := d.Options()
	return err
}

func invalid(format string, args ...any) error {
	return stream.Errorf(stream.CodeInvalidArgument, format, args...)
}
