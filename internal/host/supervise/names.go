package supervise

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The names of the built-in services, as in --services.
const (
	Streams    = "streams" // always runs
	Browse     = "browse"
	Buckets    = "buckets"
	Catalog    = "catalog"
	Crawlers   = "crawlers"
	Delivery   = "delivery"
	Functions  = "functions"
	Identity   = "identity"
	Jobs       = "jobs"
	Keys       = "keys"
	Logs       = "logs"
	Metrics    = "metrics"
	Mirrors    = "mirrors"
	Parameters = "parameters"
	Queries    = "queries"
	Queues     = "queues"
	SQL        = "sql"
	Stacks     = "stacks"
	Tables     = "tables"
	Traffic    = "traffic"
	Video      = "video"
)

// Optional lists the services that can be disabled.
var Optional = []string{
	Browse, Buckets, Catalog, Crawlers, Delivery, Functions, Identity, Jobs, Keys, Logs, Metrics, Mirrors, Parameters, Queries, Queues,
	SQL, Stacks, Tables, Traffic, Video,
}

// needs lists the services that a service cannot be used without.
var needs = map[string][]string{Crawlers: {Buckets, Catalog}, Queries: {Buckets, Catalog}}

// callPrefixes has the services whose peer calls do not begin with the service's name.
var callPrefixes = map[string]string{"doctor": Streams, "mapping": Functions, "queue": Queues}

// ForCall returns the monitor of the service that serves a peer call, such as "queue.poll".
func (s *Supervisor) ForCall(name string) *Monitor {
	prefix, _, _ := strings.Cut(name, ".")
	return s.Service(cmp.Or(callPrefixes[prefix], prefix))
}

// ParseSelection returns the services that a value of --services disables. The value lists names,
// or "all" and then names to omit, each after a minus sign.
func ParseSelection(text string) (disabled []string, _ error) {
	all, listed := false, map[string]bool{}
	for item := range strings.SplitSeq(text, ",") {
		item = strings.TrimSpace(item)
		name, omit := strings.CutPrefix(item, "-")
		switch runs, repeated := listed[name]; {
		case item == "all":
			all = true
		case item == Streams:
		case !slices.Contains(Optional, name):
			return nil, errNotOptional(name)
		case omit && !all:
			return nil, fmt.Errorf("%q must follow \"all\", as in all,%s", item, item)
		case repeated && runs == omit:
			return nil, fmt.Errorf("service %s is both listed and omitted", name)
		default:
			listed[name] = !omit
		}
	}
	for _, name := range Optional {
		if runs, ok := listed[name]; !runs && (ok || !all) {
			disabled = append(disabled, name)
		}
	}
	return disabled, CheckDisabled(disabled)
}

// CheckDisabled returns an error unless a node can run without these services.
func CheckDisabled(disabled []string) error {
	for _, name := range disabled {
		if !slices.Contains(Optional, name) {
			return errNotOptional(name)
		}
	}
	for _, name := range Optional {
		if !slices.Contains(disabled, name) && needsAny(name, disabled) {
			return fmt.Errorf("service %s needs %s; enable them, or disable %s too", name, strings.Join(needs[name], " and "), name)
		}
	}
	return nil
}

func errNotOptional(name string) error {
	if name == Streams {
		return fmt.Errorf("service %s cannot be disabled", Streams)
	}
	return fmt.Errorf("%q is not a service; use all, or choose from %s, %s", name, Streams, strings.Join(Optional, ", "))
}

func needsAny(name string, others []string) bool {
	return slices.ContainsFunc(needs[name], func(needed string) bool { return slices.Contains(others, needed) })
}

// without returns the value of --services that disables some services and those that need them.
func without(disabled []string) string {
	items := []string{"all"}
	for _, name := range Optional {
		if slices.Contains(disabled, name) || needsAny(name, disabled) {
			items = append(items, "-"+name)
		}
	}
	return strings.Join(items, ",")
}
