package metadata

import (
	"slices"
	"strings"

	"github.com/runnel-io/runnel/storage"
	"github.com/runnel-io/runnel/storage/key"
	"github.com/runnel-io/runnel/stream"
)

const authRow = "auth"

// authState says whether the cluster requires strict authentication, and which members run with it.
// It is immutable.
type authState struct {
	required bool
	strict   []ConfirmStrictAuth // the last one of each node, in the order of the nodes' IDs
}

func (a *authState) fields(f *codec) {
	f.Bool(&a.required)
	list(f, &a.strict, 2, func(c *ConfirmStrictAuth) { c.fields(f) })
}

// ConfirmStrictAuth records that one process of a node runs with strict authentication. It lapses when
// the node announces another start, so a restart without the setting needs no command.
type ConfirmStrictAuth struct {
	Node  string
	Start uint64 // see Node.Start
}

func (c *ConfirmStrictAuth) fields(f *codec) {
	f.String(&c.Node)
	f.Uint64(&c.Start)
}

// RequireStrictAuth records or lifts the requirement that all nodes run with strict authentication.
// Recording it is rejected unless the latest process of every member has sent ConfirmStrictAuth.
type RequireStrictAuth struct{ On bool }

func (c *RequireStrictAuth) fields(f *codec) { f.Bool(&c.On) }

// RequiresStrictAuth reports whether a node must run with strict authentication to serve.
func (t *Topology) RequiresStrictAuth() bool { return t.auth.required }

// RunsStrictAuth reports whether the latest process of a member has confirmed strict authentication.
func (t *Topology) RunsStrictAuth(id string) bool {
	n, ok := t.Node(id)
	return ok && n.State != NodeRemoved && slices.Contains(t.auth.strict, ConfirmStrictAuth{id, n.Start})
}

func (m *Machine) confirmStrictAuth(c *ConfirmStrictAuth) *stream.Error {
	if n, ok := m.topology.Node(c.Node); !ok || n.State == NodeRemoved || n.Start != c.Start {
		return stream.Errorf(stream.CodeInvalidArgument, "this is not the latest process of member %s", c.Node)
	}
	next := authState{required: m.topology.auth.required}
	for _, n := range m.topology.Nodes {
		if n.ID == c.Node || m.topology.RunsStrictAuth(n.ID) {
			next.strict = append(next.strict, ConfirmStrictAuth{n.ID, n.Start})
		}
	}
	m.setAuth(next)
	return nil
}

func (m *Machine) requireStrictAuth(c *RequireStrictAuth) *stream.Error {
	var others []string
	for _, n := range m.topology.Nodes {
		if n.State != NodeRemoved && !m.topology.RunsStrictAuth(n.ID) {
			others = append(others, n.ID)
		}
	}
	if c.On && !m.topology.auth.required && len(others) > 0 {
		return stream.Errorf(stream.CodeInUse,
			"these nodes have not confirmed that they run with --auth strict: %s; restart them with it, or remove them", strings.Join(others, ", "))
	}
	m.setAuth(authState{required: c.On, strict: m.topology.auth.strict})
	return nil
}

func (m *Machine) setAuth(a authState) {
	m.topology = m.topology.clone()
	m.topology.auth = a
	m.batch.Set(key.MetaState(authRow), encode(a.fields))
}

func (a *authState) decode(b []byte) error { return decode(b, "metadata auth row", a.fields) }

func (m *Machine) restoreAuth(r storage.Reader) error {
	return readRow(r, key.MetaState(authRow), authRow, m.topology.auth.decode)
}

// portableAuth returns the row for a backup. The requirement protects the data, so it goes wherever
// the data goes. The nodes do not.
func portableAuth(v []byte) ([]byte, error) {
	var a authState
	if err := a.decode(v); err != nil {
		return nil, err
	}
	a.strict = nil
	return encode(a.fields), nil
}
