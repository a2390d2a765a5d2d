package main

import (
	"bufio"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/recovery"
	"github.com/runnel-io/runnel/storage"
)

func newClusterRecover(std stdio) *cobra.Command {
	r := &recoverCmd{std: std}
	s := &config.Settings{}
	s.Add(config.Setting{
		Name: "data-dir", Usage: "`DIRECTORY` of the stopped node that is to go on", Default: config.DefaultDataDir("server"), Parse: config.Text(&r.dir),
	})
	s.Add(config.Setting{
		Name: "survivors", Usage: "data `DIRECTORIES` of other stopped nodes, or copies, separated by commas; each group is taken from the node that has most of it",
		Parse: func(text string) error {
			r.survivors = strings.FieldsFunc(text, func(c rune) bool { return c == ',' })
			return nil
		},
	})
	for _, b := range []struct {
		name, usage string
		to          *bool
	}{
		{"unsafe", "`on|off`: do it, and lose what only others had", &r.unsafe},
		{"yes", "`on|off`: do not ask", &r.yes},
	} {
		s.Add(config.Setting{Name: b.name, Usage: b.usage, Default: "off", Bool: true, Parse: config.Switch(b.to)})
	}
	s.Add(config.Setting{Name: "output", Usage: "`FORMAT`: table or json", Default: "table", Parse: config.OneOf(&r.output, "table", "json")})
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Go on with one node when a majority is lost for good",
		Long: `The last resort. It makes the node in --data-dir, which must be stopped, a cluster of one node with a new identity; the others are
removed for ever, and new nodes join it afterwards. What the others had and this node has not is lost, acknowledged records too.
While a majority can be brought back, bring it back; a backup may have more.

Without --unsafe it changes nothing and shows what the node has. Look at every node that is left, and go on with the one that has
most of the metadata. Name the others with --survivors: with more nodes than replicas none has all groups. Then start it as before,
and new nodes with empty data directories and --join with its address. It may be repeated if it was interrupted.

No sequence number that the lost nodes may have given is given again to another record.`,
		Example: `  runnel cluster recover --data-dir /var/lib/runnel            # what would be kept
  runnel cluster recover --data-dir /var/lib/runnel --unsafe   # go on with that`,
		Args: cobra.NoArgs,
	}
	s.Bind(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := s.Load(sources(cmd), config.Known()...); err != nil {
			return err
		}
		return r.run()
	}
	return cmd
}

type recoverCmd struct {
	std         stdio
	dir, output string
	survivors   []string
	unsafe, yes bool
}

func (r *recoverCmd) run() error {
	cfg := recovery.Config{Dir: r.dir, Survivors: r.survivors, Random: rand.Reader, Now: time.Now}
	cfg.Copying = func(g recovery.Group) { fmt.Fprintf(r.std.err, "copying group %d from %s\n", g.ID, home(g.From)) }
	plan, err := recovery.Look(cfg)
	if err != nil {
		return r.failure(err)
	}
	if r.output == "json" && !r.unsafe {
		return printJSON(r.std.out, viewOfPlan(&plan, ""))
	}
	if r.output != "json" {
		if err := r.show(&plan); err != nil {
			return err
		}
	}
	if !r.unsafe {
		fmt.Fprintln(r.std.out, "\nNothing was changed. To go on with this node alone, add --unsafe.")
		return nil
	}
	if err := r.confirm(plan.Node); err != nil {
		return err
	}
	_, cluster, err := recovery.Run(cfg)
	if err != nil {
		return r.failure(err)
	}
	if r.output == "json" {
		return printJSON(r.std.out, viewOfPlan(&plan, cluster))
	}
	fmt.Fprintf(r.std.out, "\nnode %s is cluster %s now. Start it as before; then start new nodes with empty data directories and --join with its --peer address.\n", plan.Node, cluster)
	return nil
}

// confirm has a person name the node, unless --yes was given.
func (r *recoverCmd) confirm(node string) error {
	if r.yes {
		return nil
	}
	if !terminal(r.std.in) {
		return usage("nobody can be asked: add --yes to go on without a question")
	}
	fmt.Fprintf(r.std.err, "\nEverything that only other nodes have will be lost. Type the id of this node to go on: ")
	line, _ := bufio.NewReader(r.std.in).ReadString('\n')
	if strings.TrimSpace(line) != node {
		return &failure{exitFailed, errors.New("that is not the node's id; nothing was changed"), ""}
	}
	return nil
}

func (r *recoverCmd) failure(err error) error {
	switch {
	case errors.Is(err, recovery.ErrSurvivor):
		return &failure{exitFailed, err, "--survivors takes the data directories of other nodes of this cluster, which are stopped. One that is damaged can be left out."}
	case errors.Is(err, storage.ErrLocked):
		return &failure{exitLocked, fmt.Errorf("a process uses %s", r.dir), "Stop the node first."}
	case errors.Is(err, storage.ErrCorrupt):
		return &failure{exitCorrupt, err, "A damaged node can not go on. Look at the other nodes that are left, or restore a backup."}
	case errors.Is(err, storage.ErrNotFound):
		return &failure{exitNotFound, fmt.Errorf("%s holds no data of a node", r.dir), "Name the --data-dir that \"runnel server\" was started with."}
	case errors.Is(err, recovery.ErrIncomplete):
		return &failure{exitInUse, err, "Name the data directories of other nodes that are left with --survivors, or restore a backup."}
	case errors.Is(err, recovery.ErrNoMember), errors.Is(err, recovery.ErrAlone):
		return &failure{exitInUse, err, "Start it as it is."}
	}
	return err
}

func (r *recoverCmd) show(p *recovery.Plan) error {
	fmt.Fprintf(r.std.out, "node %s of cluster %s in %s\n\n", p.Node, p.Cluster, home(r.dir))
	t := newTable(r.std.out, "GROUP", "TERM", "LAST ENTRY", "NOT APPLIED", "NEXT POSITION", "NEWEST", "SHARDS", "OTHER REPLICAS", "TAKEN FROM")
	for _, g := range p.Groups {
		others := slices.DeleteFunc(slices.Clone(g.Members), func(n string) bool { return n == p.Node })
		if !g.Here {
			t.row(groupName(g.ID), "-", "NOT HERE", "-", "-", "-", g.Shards, strings.Join(others, ", "), "-")
			continue
		}
		next := "-"
		if g.ID != 0 {
			next = number(uint64(g.Next))
		}
		t.row(groupName(g.ID), g.Term, g.Last, g.Last-g.Applied, next, stamp(g.TimeMs), g.Shards, strings.Join(others, ", "), dash(g.From))
	}
	if err := t.flush(); err != nil {
		return err
	}
	for _, replica := range p.PassedOver {
		fmt.Fprintln(r.std.out, "not taken:", replica)
	}
	fmt.Fprintln(r.std.out, "\nThese nodes are removed for ever, and what they have behind the entries above is lost:")
	t = newTable(r.std.out)
	for _, n := range p.Lost {
		t.row("  "+n.ID, dash(n.Zone), dash(n.Peer))
	}
	return t.flush()
}

// planView is a plan as JSON.
type planView struct {
	Node       string          `json:"node"`
	Cluster    string          `json:"cluster"`
	NewCluster string          `json:"newCluster,omitempty"`
	Lost       []string        `json:"lost"`
	Groups     []planGroupView `json:"groups"`
	PassedOver []string        `json:"passedOver,omitempty"`
}

type planGroupView struct {
	ID      uint32   `json:"id"`
	Here    bool     `json:"here"`
	From    string   `json:"from,omitempty"`
	Term    uint64   `json:"term"`
	Last    uint64   `json:"last"`
	Applied uint64   `json:"applied"`
	Members []string `json:"members"`
	Next    uint64   `json:"nextPosition"`
	Newest  string   `json:"newest"`
	Shards  int      `json:"shards"`
}

func viewOfPlan(p *recovery.Plan, cluster string) planView {
	v := planView{Node: p.Node, Cluster: p.Cluster, NewCluster: cluster, Lost: []string{}, Groups: []planGroupView{}, PassedOver: p.PassedOver}
	for _, n := range p.Lost {
		v.Lost = append(v.Lost, n.ID)
	}
	for _, g := range p.Groups {
		v.Groups = append(v.Groups, planGroupView{
			ID: g.ID, Here: g.Here, From: g.From, Term: g.Term, Last: g.Last, Applied: g.Applied, Members: append([]string{}, g.Members...),
			Next: uint64(g.Next), Newest: stamp(g.TimeMs), Shards: g.Shards,
		})
	}
	return v
}
