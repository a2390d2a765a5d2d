package local

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/runnel-io/runnel/cmd/runnel/internal/cli"
	"github.com/runnel-io/runnel/internal/config"
	"github.com/runnel-io/runnel/internal/host/health"
	"github.com/runnel-io/runnel/kv"
	"github.com/runnel-io/runnel/node/recovery"
	"github.com/runnel-io/runnel/storage"
)

// ClusterRecover returns "runnel cluster recover".
func ClusterRecover(std cli.Stdio) *cobra.Command {
	r := &recoverCmd{std: std}
	s := &config.Settings{}
	s.Add(config.Setting{
		Name: "data-dir", Usage: "data `DIRECTORY` of the stopped node to recover from", Default: config.DefaultDataDir("server"), Parse: config.Text(&r.dir),
	})
	s.Add(config.Setting{
		Name: "survivors", Usage: "comma-separated data `DIRECTORIES` of other stopped nodes, or copies of them; each group is taken from its most up-to-date replica",
		Parse: func(text string) error {
			r.survivors = strings.FieldsFunc(text, func(c rune) bool { return c == ',' })
			return nil
		},
	})
	addPart(s, "`NUMBER/COUNT` of this node among the survivors that recover together, each on its own disk, e.g. 2/3", &r.part, &r.parts)
	s.Add(config.Setting{
		Name: "discard-groups", Usage: "with --part, comma-separated `GROUPS` whose replicas on this node are erased when the cluster forms; 0 is the metadata",
		Parse: r.parseDiscard,
	})
	s.AddSwitch("unsafe", "perform the recovery, and lose the data that only the lost nodes had", &r.unsafe)
	s.AddSwitch("yes", "skip the confirmation prompt", &r.yes)
	cli.AddOutput(s, &r.output)
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover from surviving nodes after a permanent loss of quorum",
		Long: `Turn the stopped node in --data-dir into a single-node cluster with a new cluster ID. All other nodes are removed
permanently, and data that only they had is lost, including acknowledged records. This is a last resort: bring back
a quorum if you can, and check whether a backup has more data.

Without --unsafe, the command changes nothing and shows what the node has. Run it on every surviving node and choose
the one with the most up-to-date metadata group. Pass the other nodes' data directories with --survivors: in a
cluster with more nodes than replicas, no single node has every group.

Afterwards, start the node as usual, then start new nodes with empty data directories and --join. An interrupted
recovery can be repeated. Sequence numbers that the lost nodes may have assigned are never reused.

If the data does not fit on one disk, run the command with --part and --unsafe on every survivor instead. Then start
them and their replacements with --bootstrap-expect set to the number of nodes, and --join listing them all. Each
group continues from its most up-to-date replica, and no replica is changed until all nodes have met.

Recovery pauses triggers and the SQL applications that call functions, in case the other nodes still run them. The
command lists them. Resume them with "runnel cluster resume".`,
		Example: `  runnel cluster recover --data-dir /var/lib/runnel            # show what would be kept
  runnel cluster recover --data-dir /var/lib/runnel --unsafe   # recover
  runnel cluster recover --data-dir /var/lib/runnel --unsafe --part 2/3   # on the second of three survivors`,
		Args: cobra.NoArgs,
	}
	return cli.Bind(cmd, s, func(_ context.Context, _ []string) error {
		return r.run()
	})
}

type recoverCmd struct {
	std         cli.Stdio
	dir, output string
	survivors   []string
	discard     []uint32
	part, parts int
	unsafe, yes bool
}

func (r *recoverCmd) parseDiscard(text string) error {
	r.discard = nil
	for field := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ',' }) {
		id, err := strconv.ParseUint(field, 10, 32)
		if err != nil {
			return fmt.Errorf("%q is not a group number", field)
		}
		r.discard = append(r.discard, uint32(id))
	}
	return nil
}

func (r *recoverCmd) run() error {
	if r.parts == 0 && len(r.discard) > 0 {
		return cli.Usage("--discard-groups requires --part")
	}
	if r.parts > 0 && len(r.survivors) > 0 {
		return cli.Usage("--part and --survivors cannot be combined; run the command with --part on each survivor")
	}
	cfg := recovery.Config{Dir: r.dir, Survivors: r.survivors, Part: r.part, Parts: r.parts, Discard: r.discard, Random: rand.Reader, Now: time.Now}
	cfg.Copying = func(g recovery.Group) { fmt.Fprintf(r.std.Err, "copying group %d from %s\n", g.ID, cli.Home(g.From)) }
	plan, err := recovery.Look(cfg)
	if err != nil {
		return r.failure(err)
	}
	if r.output == "json" && !r.unsafe {
		return cli.PrintJSON(r.std.Out, viewOfPlan(&plan, ""))
	}
	if r.output != "json" {
		if err := r.show(&plan); err != nil {
			return err
		}
	}
	if !r.unsafe {
		fmt.Fprintln(r.std.Out, "\nNothing was changed. To recover from this node, add --unsafe.")
		return nil
	}
	if err := r.confirm(plan.Node); err != nil {
		return err
	}
	_, cluster, err := recovery.Run(cfg)
	if err != nil {
		return r.failure(err)
	}
	if r.parts > 0 {
		return r.reportPart(&plan)
	}
	paused := listPaused(r.std, r.dir)
	if r.output == "json" {
		view := viewOfPlan(&plan, cluster)
		view.Paused = paused
		return cli.PrintJSON(r.std.Out, view)
	}
	fmt.Fprintf(r.std.Out, "\nnode %s is now the only member of cluster %s. Start it as usual, then start new nodes with empty data directories and --join set to its --peer address.\n", plan.Node, cluster)
	printPaused(r.std, paused)
	return nil
}

func (r *recoverCmd) reportPart(plan *recovery.Plan) error {
	if r.output == "json" {
		return cli.PrintJSON(r.std.Out, viewOfPlan(plan, ""))
	}
	fmt.Fprintf(r.std.Out, "\nthe node has left its cluster and is now part %d/%d of a new one\n", r.part, r.parts)
	printPartSteps(r.std, r.dir, r.parts)
	return nil
}

// confirm has a person name the node, unless --yes was given.
func (r *recoverCmd) confirm(node string) error {
	if r.yes {
		return nil
	}
	if !cli.Terminal(r.std.In) {
		return cli.Usage("cannot ask for confirmation: standard input is not a terminal; add --yes")
	}
	fmt.Fprintf(r.std.Err, "\nData that only the lost nodes have will be lost. Type this node's ID to continue: ")
	line, _ := bufio.NewReader(r.std.In).ReadString('\n')
	if strings.TrimSpace(line) != node {
		return &cli.Failure{Code: cli.ExitFailed, Err: errors.New("the ID does not match; nothing was changed"), Hint: ""}
	}
	return nil
}

func (r *recoverCmd) failure(err error) error {
	switch {
	case errors.Is(err, recovery.ErrSurvivor):
		return &cli.Failure{Code: cli.ExitFailed, Err: err, Hint: "--survivors takes the data directories of other stopped nodes of this cluster. Leave out any that is corrupt."}
	case errors.Is(err, storage.ErrLocked):
		return &cli.Failure{Code: cli.ExitLocked, Err: fmt.Errorf("%s is in use by another process", r.dir), Hint: "Stop the node first."}
	case errors.Is(err, storage.ErrCorrupt):
		return &cli.Failure{Code: cli.ExitCorrupt, Err: err, Hint: "A corrupt node cannot be recovered by itself. Try another surviving node, recover all of them with --part, or restore a backup."}
	case errors.Is(err, storage.ErrNotFound):
		return &cli.Failure{Code: cli.ExitNotFound, Err: fmt.Errorf("%s is not a node's data directory", r.dir), Hint: `Specify the --data-dir that "runnel server" was started with.`}
	case errors.Is(err, recovery.ErrIncomplete):
		return &cli.Failure{Code: cli.ExitInUse, Err: err, Hint: "Pass the data directories of the other surviving nodes with --survivors, recover each of them with --part, or restore a backup."}
	case errors.Is(err, recovery.ErrNoMember), errors.Is(err, recovery.ErrAlone):
		return &cli.Failure{Code: cli.ExitInUse, Err: err, Hint: "Start the node without recovery."}
	}
	return err
}

func (r *recoverCmd) show(p *recovery.Plan) error {
	fmt.Fprintf(r.std.Out, "node %s of cluster %s in %s\n\n", p.Node, p.Cluster, cli.Home(r.dir))
	t := cli.NewTable(r.std.Out, "GROUP", "TERM", "LAST ENTRY", "NOT APPLIED", "NEXT POSITION", "NEWEST", "SHARDS", "OTHER REPLICAS", "TAKEN FROM")
	for _, g := range p.Groups {
		others := slices.DeleteFunc(slices.Clone(g.Members), func(n string) bool { return n == p.Node })
		if !g.Here {
			t.Row(cli.GroupName(g.ID), "-", "NOT HERE", "-", "-", "-", g.Shards, strings.Join(others, ", "), "-")
			continue
		}
		next := "-"
		if g.ID != 0 {
			next = cli.Number(g.Next)
		}
		t.Row(cli.GroupName(g.ID), g.Term, g.Last, g.Last-g.Applied, next, stamp(g.TimeMs), g.Shards, strings.Join(others, ", "), cli.Dash(g.From))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, replica := range p.PassedOver {
		fmt.Fprintln(r.std.Out, "skipped:", replica)
	}
	for _, warning := range planWarnings(p) {
		fmt.Fprintln(r.std.Out, "warning:", warning)
	}
	if r.parts > 0 {
		fmt.Fprintln(r.std.Out, "\nRecovery loses the entries that only these nodes have, unless they become parts too:")
	} else {
		fmt.Fprintln(r.std.Out, "\nRecovery permanently removes these nodes and loses any entries they have beyond those above:")
	}
	t = cli.NewTable(r.std.Out)
	for _, n := range p.Lost {
		t.Row("  "+n.ID, cli.Dash(n.Zone), cli.Dash(n.Peer))
	}
	return t.Flush()
}

// planWarnings returns what the plan's groups put at risk besides their newest entries.
func planWarnings(p *recovery.Plan) []string {
	if !slices.ContainsFunc(p.Groups, func(g recovery.Group) bool { return g.Kind == kv.Kind.Name }) {
		return nil
	}
	return []string{"the groups continue from different moments, so the streams that receive a table's changes or a SQL application's output " +
		"may lack or repeat the records written shortly before the loss; check them afterwards"}
}

// planView is a plan as JSON.
type planView struct {
	Node       string          `json:"node"`
	Cluster    string          `json:"cluster"`
	NewCluster string          `json:"newCluster,omitempty"`
	Lost       []string        `json:"lost"`
	Groups     []planGroupView `json:"groups"`
	PassedOver []string        `json:"passedOver,omitempty"`
	Warnings   []string        `json:"warnings,omitempty"`
	Paused     []health.Paused `json:"paused,omitempty"`
}

type planGroupView struct {
	ID      uint32   `json:"id"`
	Kind    string   `json:"kind,omitempty"`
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
	v.Warnings = planWarnings(p)
	for _, n := range p.Lost {
		v.Lost = append(v.Lost, n.ID)
	}
	for _, g := range p.Groups {
		v.Groups = append(v.Groups, planGroupView{
			ID: g.ID, Kind: g.Kind, Here: g.Here, From: g.From, Term: g.Term, Last: g.Last, Applied: g.Applied, Members: append([]string{}, g.Members...),
			Next: g.Next, Newest: stamp(g.TimeMs), Shards: g.Shards,
		})
	}
	return v
}
