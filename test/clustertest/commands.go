package clustertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/demo"
	"github.com/tradepost-crm/tradepost/store"
)

// A Command is an action that a script can run.
type Command struct {
	Usage   string // argument synopsis
	Summary string

	minArgs int // minimum number of arguments
	run     func(env *scriptEnv, ctx context.Context, args []string) error
}

// Commands maps the first word of a script line to its command.
var Commands = map[string]Command{
	"cluster": {"branches=a,b [masters=3] [rtt=80ms] [links=a:c:5ms] [spare=c,d] [loss=0.01]",
		"start 3 masters and the branches; each holds its own territory and key-accounts", 1, startCluster},
	"join": {"SITE [TERRITORY …] [via=NODE]",
		"add a site with an empty replica in a spare city; via names the upstream node to try first", 1, join(false)},
	"relay":     {"SITE [TERRITORY …] [via=NODE]", "add a site like join, with a replica that acts as a relay", 1, join(true)},
	"territory": {"CODE", "add a territory", 1, addTerritory},
	"grant":     {"SITE TERRITORY", "grant the territory to the site", 2, editSiteTerritories(crm.OpSetAdd)},
	"revoke":    {"SITE TERRITORY", "revoke the territory from the site", 2, editSiteTerritories(crm.OpSetRemove)},
	"lease":     {"SITE HOURS", "set the site's offline lease", 2, setLease},
	"schema":    {"NODE \"{name: ENTITY, fields: [{name: FIELD, kind: KIND}]}\"", "create or change an entity, through the HTTP API", 2, applySchema},
	"create":    {"NODE RECORD field=value …", "create a record", 2, edit("create")},
	"edit": {"NODE RECORD [as=USER] field=value | field+=value | field-=value …",
		"edit a record, based on the node's current version or on the user's open page", 3, edit("edit")},
	"delete":  {"NODE RECORD [as=USER]", "delete a record", 2, edit("delete")},
	"restore": {"NODE RECORD", "restore a deleted record", 2, edit("restore")},
	"convert": {"NODE LEAD [match=] [account=ALIAS] [contact=ALIAS] [field=value …]",
		"convert a lead through the HTTP API; the fields apply to the opportunity", 2, convert},
	"make": {"NODE RECORD RECORD [LINE=QUANTITY …] [field=value …]",
		"create the second record from the first, such as an order from a quote, through the HTTP API", 3, convertDocument},
	"view":      {"NODE ENTITY NAME [FILTER]", "create a saved view, through the HTTP API", 3, saveView},
	"mass":      {"NODE ENTITY VIEW field=value | field+=value …", "change all records of a view, through the HTTP API", 4, massUpdate},
	"undo-mass": {"NODE", "undo the script's last mass update", 1, undoMassUpdate},
	"undo":      {"NODE", "undo the API user's last edit", 1, undo},
	"history":   {"NODE RECORD", "print a record's history, newest first", 2, printHistory},
	"merge": {"NODE RECORD RECORD [field=value …]",
		"merge the first record into the second and set the given fields; restore the first to undo it", 3, merge},
	"do":           {"NODE op ; op …", "commit several ops as one mutation", 2, mutate},
	"burst":        {"NODE RECORD field+=value TIMES", "repeat the edit TIMES times", 4, burst},
	"open":         {"NODE RECORD as=USER", "open the record's page", 3, openPage},
	"cut":          {"NODE | NODE NODE | one-way NODE NODE", "isolate a node's city, partition two cities, or block one direction", 1, cut},
	"heal":         {"", "restore all network links", 0, heal},
	"crash":        {"NODE", "kill a node", 1, crash},
	"kill":         {"leader", "kill the leader", 1, killLeader},
	"restart":      {"[NODE]", "start a node again, or all that are down", 0, restart},
	"copy":         {"NODE", "keep a copy of a replica's disk", 1, copyDisk},
	"rollback":     {"NODE", "kill a replica and start it from the copy of its disk", 1, rollback},
	"swap-disk":    {"NODE", "kill a replica, swap its disk with the copy, and restart it", 1, swapDisk},
	"thaw":         {"NODE", "thaw a frozen node, admitting the next of its disks that connects", 1, thaw},
	"nodes":        {"", "print each replica's status as the leader reports it", 0, printNodes},
	"backup":       {"NAME", "back up the masters and announce it", 1, backup},
	"kill-masters": {"", "kill every master", 0, killMasters},
	"recover":      {"MASTER NAME", "restore the backup on a master that is down, and start it", 2, restoreBackup},
	"promote":      {"MASTER", "restart a stopped master as the only master, with its local data", 1, promote},
	"add-nonvoter": {"SITE", "add a non-voting master in a spare city", 1, addNonvoter},
	"add-master":   {"", "add a master", 0, addMaster},
	"lost":         {"NODE", "print the changes that the branch reports as lost in a restore", 1, printLostChanges},
	"wait":         {"DURATION", "let time pass", 1, wait},
	"converge":     {"", "wait until nothing is pending and every node is at the latest revision, then compare the nodes", 0, converge},
	"digest":       {"", "compare the nodes without waiting", 0, compareNodes},
	"upstream":     {"NODE", "print the node that a replica is connected to", 1, printUpstream},
	"show":         {"NODE RECORD FIELD …", "print fields of a record", 2, show},
	"list":         {"NODE ENTITY [FILTER]", "print the titles of the records, sorted", 2, list},
	"holdings":     {"NODE", "print the node's record count per territory, except shared", 1, printHoldings},
	"purges":       {"", "print the purge receipts stored at the masters", 0, printPurges},
	"reviews":      {"NODE", "print the open review items", 1, printReviews},
	"resolve":      {"NODE RECORD TAKE [field=value …]", "resolve the open item about the record, through the HTTP API", 3, resolve},
	"outbox":       {"NODE", "print the number of pending edits", 1, printOutbox},
	"outcomes":     {"NODE", "wait for the outcome of each edit that the script made there, and print them", 1, printOutcomes},
	"erase":        {"NODE RECORD", "erase a person, through the HTTP API", 2, erase},
	"receipt":      {"", "print the nodes that have not yet applied the script's erasures", 0, printErasureReceipt},
	"grep":         {"TEXT", "print the branches that have the text in any of their files", 1, grep},
	"story":        {"", "run the scenario of package demo", 0, runStory},
}

// parseOptions parses key=value arguments into a map.
func parseOptions(args []string) map[string]string {
	out := map[string]string{}
	for _, arg := range args {
		k, v, _ := strings.Cut(arg, "=")
		out[k] = v
	}
	return out
}

func splitCommas(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

func startCluster(env *scriptEnv, ctx context.Context, args []string) (err error) {
	o := demo.Options{}
	rtt := 80 * time.Millisecond
	var spare []string
	for key, value := range parseOptions(args) {
		switch key {
		case "branches":
			o.Cities = splitCommas(value)
		case "spare":
			spare = splitCommas(value)
		case "links":
			env.linkRTTs, err = parseLinks(value)
		case "masters":
			o.Masters, err = strconv.Atoi(value)
		case "loss":
			o.Loss, err = strconv.ParseFloat(value, 64)
		case "rtt":
			rtt, err = time.ParseDuration(value)
		default:
			err = fmt.Errorf("unknown option %q", key)
		}
		if err != nil {
			return err
		}
	}
	if err := env.start(ctx, o, rtt, spare...); err != nil {
		return err
	}
	return env.awaitVersions(ctx)
}

// awaitVersions waits until every node has reported its protocol version, so that those internal edits do
// not interleave with the script's edits.
func (env *scriptEnv) awaitVersions(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		missing := 0
		err := env.read(ctx, "hq", func(r *store.Reader) error {
			missing = 0
			for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityNode)) {
				if err != nil {
					return err
				}
				if rec.Value(crm.NodeProtocol).IsNull() {
					missing++
				}
			}
			return nil
		})
		if err != nil || missing == 0 {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
	}
}

func join(relay bool) func(*scriptEnv, context.Context, []string) error {
	return func(env *scriptEnv, ctx context.Context, args []string) error {
		city, err := env.cluster.Network().Matrix().Find(args[0])
		if err != nil {
			return err
		}
		isOption := func(arg string) bool { return strings.Contains(arg, "=") }
		if err := env.cluster.AddSite(ctx, args[0], city, slices.DeleteFunc(slices.Clone(args[1:]), isOption)...); err != nil {
			return err
		}
		return env.cluster.AddBranch(ctx, args[0], city, relay, splitCommas(parseOptions(args[1:])["via"])...)
	}
}

func addTerritory(env *scriptEnv, ctx context.Context, args []string) error {
	return env.cluster.AddTerritory(ctx, args[0], args[0])
}

// editSiteTerritories returns a command that grants a territory to a site or revokes it, depending on
// kind.
func editSiteTerritories(kind crm.OpKind) func(*scriptEnv, context.Context, []string) error {
	return func(env *scriptEnv, ctx context.Context, args []string) error {
		return env.editSite(ctx, args[0], kind, crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(args[1])})
	}
}

// setLease sets the site's offline lease, in hours.
func setLease(env *scriptEnv, ctx context.Context, args []string) error {
	hours, err := strconv.ParseInt(args[1], 10, 64)
	if err != nil {
		return err
	}
	return env.editSite(ctx, args[0], crm.OpPatch, crm.Input{Field: crm.SiteLeaseHours, Value: crm.IntegerValue(hours)})
}

// editSite sets a field of a site record at the leader.
func (env *scriptEnv) editSite(ctx context.Context, site string, kind crm.OpKind, input crm.Input) error {
	api, err := env.api(ctx, "hq")
	if err != nil {
		return err
	}
	op := crm.Op{Kind: kind, Entity: crm.EntitySite, Cells: []crm.Input{input}}
	err = env.read(ctx, "hq", func(r *store.Reader) error {
		e := r.Schema().EntityByID(crm.EntitySite)
		id, ok, err := r.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(site))
		if err != nil || !ok {
			return errors.Join(err, fmt.Errorf("site %s: found %v", site, ok))
		}
		rec, err := r.Record(crm.EntitySite, id)
		if err == nil {
			op.Record, op.BaseVersion = id, r.Version(rec)
		}
		return err
	})
	if err != nil {
		return err
	}
	receipt, err := api.Commit(ctx, crm.Request{Actor: "admin", Intent: "site.edit", Ops: []crm.Op{op}})
	if err == nil && receipt.Outcome != nil {
		env.printf("%s%s", receipt.Outcome.Kind, env.codeSuffix(*receipt.Outcome))
	}
	return err
}

func burst(env *scriptEnv, ctx context.Context, args []string) error {
	times, err := strconv.Atoi(args[len(args)-1])
	if err != nil {
		return err
	}
	for range times {
		if err := env.commit(ctx, args[0], slices.Concat([]string{"edit"}, args[1:len(args)-1])); err != nil {
			return err
		}
	}
	env.output.Reset()
	env.printf("%d saved", times)
	return nil
}

func cut(env *scriptEnv, ctx context.Context, args []string) error {
	n := env.cluster.Network()
	switch {
	case len(args) == 1:
		return env.cluster.Cut(args[0])
	case args[0] == "one-way" && len(args) == 3:
		return env.cluster.ApplyFaultBetween(args[1], args[2], n.CutOneWay)
	}
	return env.cluster.ApplyFaultBetween(args[0], args[1], n.Cut)
}

func heal(env *scriptEnv, _ context.Context, _ []string) error { return env.cluster.Heal("") }

func crash(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.node(ctx, args[0])
	if err != nil {
		return err
	}
	return m.Crash()
}

// killLeader kills the leader and waits until a new one is elected.
func killLeader(env *scriptEnv, ctx context.Context, _ []string) error {
	if _, err := env.cluster.KillLeader(ctx); err != nil {
		return err
	}
	_, err := env.cluster.Leader(ctx)
	return err
}

func restart(env *scriptEnv, ctx context.Context, args []string) error {
	for _, m := range env.cluster.Members() {
		if len(args) > 0 && m.Name != args[0] || m.Up() {
			continue
		}
		if err := m.Start(); err != nil {
			return err
		}
	}
	return nil
}

// copyDisk copies a node's data directory. The node is stopped during the copy.
func copyDisk(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.node(ctx, args[0])
	if err != nil {
		return err
	}
	if err := m.Stop(); err != nil {
		return err
	}
	env.diskCopies[m.Name] = filepath.Join(env.dir, "copy-"+m.Name)
	if err := demo.CopyDir(env.diskCopies[m.Name], m.Dir()); err != nil {
		return err
	}
	return m.Start()
}

func rollback(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.node(ctx, args[0])
	if err != nil {
		return err
	}
	if err := m.Crash(); err != nil {
		return err
	}
	if err := os.RemoveAll(m.Dir()); err != nil {
		return err
	}
	if err := demo.CopyDir(m.Dir(), env.diskCopies[m.Name]); err != nil {
		return err
	}
	return m.Start()
}

func swapDisk(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.node(ctx, args[0])
	if err != nil {
		return err
	}
	if err := m.Crash(); err != nil {
		return err
	}
	tmpDir := env.diskCopies[m.Name] + "-aside"
	if err := errors.Join(os.Rename(m.Dir(), tmpDir), os.Rename(env.diskCopies[m.Name], m.Dir()), os.Rename(tmpDir, env.diskCopies[m.Name])); err != nil {
		return err
	}
	return m.Start()
}

func thaw(env *scriptEnv, ctx context.Context, args []string) error {
	client, err := env.client(ctx, "hq")
	if err != nil {
		return err
	}
	nodes, err := client.Nodes().List(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, func(n api.Node) bool { return n.Site == args[0] })
	if i < 0 {
		return fmt.Errorf("site %s has no node", args[0])
	}
	return client.Nodes().Thaw(ctx, nodes[i].Node)
}

func wait(_ *scriptEnv, ctx context.Context, args []string) error {
	d, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func converge(env *scriptEnv, ctx context.Context, _ []string) error {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	if err := env.cluster.Converge(ctx); err != nil {
		return err
	}
	env.printf("converged")
	return nil
}

func compareNodes(env *scriptEnv, ctx context.Context, _ []string) error {
	if err := env.cluster.Compare(ctx); err != nil {
		env.printf("unequal")
		return nil
	}
	env.printf("equal")
	return nil
}

// printUpstream prints the node that a replica is connected to. It prints "a master" for any voting
// master, so that the output does not depend on elections.
func printUpstream(env *scriptEnv, _ context.Context, args []string) error {
	m, err := env.cluster.Member(args[0])
	if err != nil {
		return err
	}
	n, err := m.Node()
	if err != nil {
		return err
	}
	s := n.Replica().Status()
	name, _, _ := strings.Cut(s.Master, ":")
	switch upstream, err := env.cluster.Member(name); {
	case !s.Connected:
		name = "none"
	case err == nil && upstream.Role == auth.RoleMaster && !upstream.IsNonvoter():
		name = "a master"
	}
	env.printf("%s", name)
	return nil
}

// runStory runs the demo scenario and prints the result of each check. It omits the measurements of
// passing checks because they vary.
func runStory(env *scriptEnv, ctx context.Context, _ []string) error {
	_, err := demo.RunStory(ctx, env.cluster, func(r demo.CheckResult) {
		if r.Passed {
			env.printf("%d %s: passed", r.Step, r.Description)
			return
		}
		env.printf("%d %s: FAILED, %s, expected %s", r.Step, r.Description, r.Measured, r.Expected)
	})
	return err
}
