package control

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

	"github.com/runnel-io/runnel/broker/metadata"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/app"
	"github.com/runnel-io/runnel/service/sqlsvc/internal/format"
	"github.com/runnel-io/runnel/stream"
)

// Limits of a definition, as on AWS. Lengths count characters.
const (
	MaxCodeLength        = 102_400
	MaxDescriptionLength = 1024
	MaxSQLNameLength     = 32 // of an input's prefix, an output's stream and the reference table
	MaxKeyLength         = 1024
	MaxParallelism       = 64
	MaxOutputs           = 3
)

var applicationName = regexp.MustCompile(`^[\w.-]{1,128}$`)

// CheckName returns an error unless name is a valid plain name for an application.
func CheckName(name string) error {
	if !applicationName.MatchString(name) {
		return invalid("%.200q is not a valid application name. Use 1 to 128 letters, digits, '_', '.' or '-'.", name)
	}
	return nil
}

// Validate checks a definition for an application in a realm. It does not compile the code or look
// for the resources.
func (m *Manager) Validate(of stream.Realm, d *app.Definition) error {
	err := cmp.Or(
		checkLength("code", d.Code, 0, MaxCodeLength),
		checkLength("description", d.Description, 0, MaxDescriptionLength),
		m.checkInput(of, d.Input),
		m.checkOutputs(of, d.Outputs),
		checkReference(d.Reference),
	)
	if err != nil {
		return err
	}
	if _, err := d.Catalog(); err != nil {
		return invalid("Invalid %.1000s.", err)
	}
	return nil
}

func (m *Manager) checkInput(of stream.Realm, in *app.Input) error {
	if in == nil {
		return nil
	}
	if in.Parallelism < 1 || in.Parallelism > MaxParallelism {
		return invalid("The input parallelism is %d; it must be 1 to %d.", in.Parallelism, MaxParallelism)
	}
	return cmp.Or(
		checkLength("input's name prefix", in.Prefix, 1, MaxSQLNameLength),
		m.checkSource(of, in.Source),
		m.checkProcessor(of, in.Processor),
	)
}

func (m *Manager) checkSource(of stream.Realm, source app.Resource) error {
	if source.Kind != app.Stream && source.Kind != app.Delivery {
		return invalid("The source must be a stream or a delivery stream.")
	}
	return cmp.Or(m.checkResource(of, source), m.checkUpgraded())
}

// checkUpgraded rejects sources in a mixed cluster. Even a preview reads through peer calls that
// older nodes lack, so it would work or fail depending on which nodes lead the shards.
func (m *Manager) checkUpgraded() error {
	for _, n := range m.Broker.Topology().Nodes {
		if n.State != metadata.NodeRemoved && n.Supports < metadata.VersionKinds {
			return invalid(`Node %s runs a release without SQL. Upgrade every node, then run "runnel cluster finalize".`, n.ID)
		}
	}
	return nil
}

func (m *Manager) checkProcessor(of stream.Realm, processor *app.Resource) error {
	if processor == nil {
		return nil
	}
	if processor.Kind != app.Function {
		return invalid("The pre-processor must be a function.")
	}
	return m.checkResource(of, *processor)
}

func (m *Manager) checkOutputs(of stream.Realm, outputs []app.Output) error {
	if len(outputs) > MaxOutputs {
		return invalid("The application would have %d outputs; the limit is %d.", len(outputs), MaxOutputs)
	}
	for _, o := range outputs {
		if !slices.Contains([]app.Kind{app.Stream, app.Delivery, app.Function}, o.Destination.Kind) {
			return invalid("Output %.100q needs a destination: a stream, a delivery stream or a function.", o.Stream)
		}
		if o.Format != format.JSON && o.Format != format.CSV {
			return invalid("The format of output %.100q must be JSON or CSV.", o.Stream)
		}
		if err := cmp.Or(checkLength("output's name", o.Stream, 1, MaxSQLNameLength), m.checkResource(of, o.Destination)); err != nil {
			return err
		}
	}
	return nil
}

// checkResource keeps an application within its realm. Rights are checked only when a user acts, so
// another account could not take back the access that it had once granted.
func (m *Manager) checkResource(of stream.Realm, r app.Resource) error {
	if err := r.Check(); err != nil {
		return err
	}
	if r.Kind == app.Function && of.Account != m.Home.Account && m.checkFunction(of, r) != nil {
		// The operator's functions run as the node's user, or with its credentials.
		return invalid("Account %s has no runnable uploaded function %s, and only the cluster's own account can use the operator's functions.", of.Account, r.ARN)
	}
	if r.Kind == app.Function && !m.Strict {
		return nil // functions are found by name, so their realm matters only to policies
	}
	if realm, _ := r.Split(); realm != of {
		return invalid("%s belongs to another account or region. It must be in account %s and region %s.", r.ARN, of.Account, of.Region)
	}
	if stream.Hidden(r.FullName(m.Home)) {
		return invalid("The region of %s is reserved for internal use.", r.ARN)
	}
	return nil
}

func checkReference(r *app.Reference) error {
	if r == nil {
		return nil
	}
	return cmp.Or(checkLength("reference table's name", r.Table, 1, MaxSQLNameLength), checkObject(r.Object))
}

func checkObject(o app.Object) error {
	if o.Bucket() == "" {
		return invalid("%.300q is not the ARN of a bucket, which has the form arn:aws:s3:::NAME.", o.BucketARN)
	}
	return checkLength("object's key", o.Key, 1, MaxKeyLength)
}

func checkLength(what, text string, low, high int) error {
	if n := utf8.RuneCountInString(text); n < low || n > high {
		return invalid("The %s has %d characters; it must have %d to %d.", what, n, low, high)
	}
	return nil
}

// assignIDs names each new part VERSION.N, where N counts the new parts of its kind.
func assignIDs(a *app.Application) {
	id := func(n int) string { return fmt.Sprintf("%d.%d", a.Version, n) }
	if a.Input != nil {
		a.Input.ID = cmp.Or(a.Input.ID, id(1))
	}
	if a.Reference != nil {
		a.Reference.ID = cmp.Or(a.Reference.ID, id(1))
	}
	if a.Logging != nil {
		a.Logging.ID = cmp.Or(a.Logging.ID, id(1))
	}
	if a.VPC != nil {
		a.VPC.ID = cmp.Or(a.VPC.ID, id(1))
	}
	added := 0
	for i := range a.Outputs {
		if a.Outputs[i].ID == "" {
			added++
			a.Outputs[i].ID = id(added)
		}
	}
}
