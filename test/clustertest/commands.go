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

// A Command is what a script can do.
type Command struct {
	Usage string // its arguments
	Does  string

	least int // arguments it needs
	run   func(w *world, ctx context.Context, args []string) error
}

// Commands are the words a line may begin with.
var Commands = map[string]Command{
	"cluster":   {"branches=a,b [masters=3] [rtt=80ms] [lines=a:c:5ms] [spare=c,d] [loss=0.01]", "start 3 masters and the branches; each holds its own territory and key-accounts", 1, cluster},
	"join":      {"SITE [TERRITORY …] [via=NODE]", "add a site that has a spare city, with an empty replica, which tries the node first", 1, join(false)},
	"relay":     {"SITE [TERRITORY …] [via=NODE]", "add a site as join does, whose replica serves others", 1, join(true)},
	"territory": {"CODE", "add a territory", 1, territory},
	"grant":     {"SITE TERRITORY", "let the site hold the territory", 2, grant(crm.OpSetAdd)},
	"revoke":    {"SITE TERRITORY", "take the grant back", 2, grant(crm.OpSetRemove)},
	"lease":     {"SITE HOURS", "say how long the site may rely on its rights while it is cut off", 2, lease},
	"design":    {"NODE \"{name: ENTITY, fields: [{name: FIELD, kind: KIND}]}\"", "make or change an entity, through the HTTP API", 2, shape},
	"create":    {"NODE RECORD field=value …", "create a record", 2, edit("create")},
	"edit":      {"NODE RECORD [as=CLERK] field=value | field+=value | field-=value …", "edit a record, having seen what the node or the clerk's page shows", 3, edit("edit")},
	"delete":    {"NODE RECORD [as=CLERK]", "delete a record", 2, edit("delete")},
	"restore":   {"NODE RECORD", "restore a deleted record", 2, edit("restore")},
	"convert":   {"NODE LEAD [match=] [account=ALIAS] [contact=ALIAS] [field=value …]", "make a customer of a lead, through the HTTP API; the fields are the opportunity's", 2, convert},
	"make":      {"NODE RECORD RECORD [LINE=QUANTITY …] [field=value …]", "make of the first record the second, such as of a quote an order, through the HTTP API", 3, followUp},
	"view":      {"NODE ENTITY NAME [FILTER]", "keep a list under a name, through the HTTP API", 3, saveView},
	"mass":      {"NODE ENTITY VIEW field=value | field+=value …", "change all records of a view, through the HTTP API", 4, mass},
	"undo-mass": {"NODE", "take the script's last mass update back", 1, undoMass},
	"undo":      {"NODE", "take back the last edit that the HTTP API took from its user", 1, undo},
	"history":   {"NODE RECORD", "print what the node knows of a record's past, the last first", 2, past},
	"merge":     {"NODE RECORD RECORD [field=value …]", "merge the first record into the second, of which the fields shall have the values; restore the first to undo it", 3, merge},
	"do":        {"NODE op ; op …", "make several edits in one Mutation", 2, mutate},
	"burst":     {"NODE RECORD field+=value TIMES", "make the edit so many times", 4, burst},
	"open":      {"NODE RECORD as=CLERK", "open the record's page", 3, open},
	"cut":       {"NODE | NODE NODE | one-way NODE NODE", "cut a node's city off, or two cities apart, or one direction", 1, cut},
	"heal":      {"", "mend every line", 0, heal},
	"crash":     {"NODE", "kill a node", 1, crash},
	"kill":      {"leader", "kill the master that leads", 1, kill},
	"restart":   {"[NODE]", "start a node again, or all that are down", 0, restart},
	"copy":      {"NODE", "keep a copy of a replica's disk", 1, copyDisk},
	"rollback":  {"NODE", "kill a replica and start it from the copy of its disk", 1, rollback},
	"exchange":  {"NODE", "kill a replica and start it from the copy of its disk; its disk is the copy then", 1, exchange},
	"thaw":      {"NODE", "let the next disk of the node that comes go on", 1, thaw},
	"standings": {"", "print how head office says that the nodes stand", 0, standings},
	"backup":    {"NAME", "back up the masters and announce it", 1, backup},
	"disaster":  {"", "kill every master", 0, disaster},
	"recover":   {"MASTER NAME", "restore the backup on a master that is down, and start it", 2, recoverFrom},
	"promote":   {"MASTER", "make a master that is down the only one, with what it has, and start it", 1, promote},
	"follow":    {"SITE", "let a master without a vote join in a spare city", 1, follow},
	"enlist":    {"", "let another master join", 0, enlist},
	"lost":      {"NODE", "print what the branch says is lost since a restore", 1, lost},
	"wait":      {"DURATION", "let time pass", 1, wait},
	"settle":    {"", "wait until nothing is pending and every node stands at the head, and compare them", 0, settle},
	"digest":    {"", "compare the nodes as they are", 0, digest},
	"above":     {"NODE", "print which node a replica is in session with", 1, above},
	"show":      {"NODE RECORD FIELD …", "print fields of a record", 2, show},
	"list":      {"NODE ENTITY [FILTER]", "print the titles of the records, sorted", 2, list},
	"holds":     {"NODE", "print the territories of which the node has records, apart from shared", 1, holds},
	"purges":    {"", "print head office's proofs of purges", 0, purges},
	"attention": {"NODE", "print the open items of the attention list", 1, attention},
	"resolve":   {"NODE RECORD TAKE [field=value …]", "resolve the open item about the record, through the HTTP API", 3, resolve},
	"outbox":    {"NODE", "print how many edits wait", 1, outbox},
	"outcomes":  {"NODE", "wait for the outcome of each edit that the script made there, and print them", 1, outcomes},
	"erase":     {"NODE RECORD", "erase a person, through the HTTP API", 2, erase},
	"receipt":   {"", "print which nodes have yet to forget whom the script has erased", 0, receipt},
	"grep":      {"TEXT", "print the branches that have the text in any of their files", 1, grep},
	"story":     {"", "tell the story of package demo", 0, story},
}

// options reads key=value words.
func options(args []string) map[string]string {
	out := map[string]string{}
	for _, arg := range args {
		k, v, _ := strings.Cut(arg, "=")
		out[k] = v
	}
	return out
}

func commas(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

func cluster(w *world, ctx context.Context, args []string) (err error) {
	o := demo.Options{}
	rtt := 80 * time.Millisecond
	var spare []string
	for key, value := range options(args) {
		switch key {
		case "branches":
			o.Cities = commas(value)
		case "spare":
			spare = commas(value)
		case "lines":
			w.lines, err = parseLines(value)
		case "masters":
			o.Masters, err = strconv.Atoi(value)
		case "loss":
			o.Loss, err = strconv.ParseFloat(value, 64)
		case "rtt":
			rtt, err = time.ParseDuration(value)
		default:
			err = fmt.Errorf("no option %q", key)
		}
		if err != nil {
			return err
		}
	}
	if err := w.start(ctx, o, rtt, spare...); err != nil {
		return err
	}
	return w.introduced(ctx)
}

// introduced waits until every node has said which version it speaks, so that no edit of its own
// comes between those of the script.
func (w *world) introduced(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		missing := 0
		err := w.read(ctx, "hq", func(r *store.Reader) error {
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

func join(relay bool) func(*world, context.Context, []string) error {
	return func(w *world, ctx context.Context, args []string) error {
		at, err := w.c.Network().Matrix().Find(args[0])
		if err != nil {
			return err
		}
		named := func(arg string) bool { return strings.Contains(arg, "=") }
		if err := w.c.AddSite(ctx, args[0], at, slices.DeleteFunc(slices.Clone(args[1:]), named)...); err != nil {
			return err
		}
		return w.c.AddBranch(ctx, args[0], at, relay, commas(options(args[1:])["via"])...)
	}
}

func territory(w *world, ctx context.Context, args []string) error {
	return w.c.AddTerritory(ctx, args[0], args[0])
}

// grant edits the site's set of territories at head office.
func grant(kind crm.OpKind) func(*world, context.Context, []string) error {
	return func(w *world, ctx context.Context, args []string) error {
		return w.editSite(ctx, args[0], kind, crm.Input{Field: crm.SiteTerritories, Value: crm.ChoicesValue(args[1])})
	}
}

// lease says for how many hours a site that is cut off may rely on its rights.
func lease(w *world, ctx context.Context, args []string) error {
	hours, err := strconv.ParseInt(args[1], 10, 64)
	if err != nil {
		return err
	}
	return w.editSite(ctx, args[0], crm.OpPatch, crm.Input{Field: crm.SiteLeaseHours, Value: crm.IntegerValue(hours)})
}

// editSite has head office set a field of a site's record.
func (w *world) editSite(ctx context.Context, site string, kind crm.OpKind, cell crm.Input) error {
	api, err := w.api(ctx, "hq")
	if err != nil {
		return err
	}
	op := crm.Op{Kind: kind, Entity: crm.EntitySite, Cells: []crm.Input{cell}}
	err = w.read(ctx, "hq", func(r *store.Reader) error {
		e := r.Schema().EntityByID(crm.EntitySite)
		id, ok, err := r.Lookup(e, e.FieldByID(crm.SiteName), crm.TextValue(site))
		if err != nil || !ok {
			return errors.Join(err, fmt.Errorf("site %s: found %v", site, ok))
		}
		rec, err := r.Record(crm.EntitySite, id)
		if err == nil {
			op.Record, op.Seen = id, r.Token(rec)
		}
		return err
	})
	if err != nil {
		return err
	}
	receipt, err := api.Commit(ctx, crm.Request{Actor: "admin", Intent: "site.edit", Ops: []crm.Op{op}})
	if err == nil && receipt.Outcome != nil {
		w.printf("%s%s", receipt.Outcome.Kind, w.why(*receipt.Outcome))
	}
	return err
}

func burst(w *world, ctx context.Context, args []string) error {
	times, err := strconv.Atoi(args[len(args)-1])
	if err != nil {
		return err
	}
	for range times {
		if err := w.commit(ctx, args[0], slices.Concat([]string{"edit"}, args[1:len(args)-1])); err != nil {
			return err
		}
	}
	w.printed.Reset()
	w.printf("%d saved", times)
	return nil
}

func cut(w *world, ctx context.Context, args []string) error {
	n := w.c.Network()
	switch {
	case len(args) == 1:
		return w.c.Cut(args[0])
	case args[0] == "one-way" && len(args) == 3:
		return w.c.Between(args[1], args[2], n.CutOneWay)
	}
	return w.c.Between(args[0], args[1], n.Cut)
}

func heal(w *world, _ context.Context, _ []string) error { return w.c.Heal("") }

func crash(w *world, ctx context.Context, args []string) error {
	m, err := w.node(ctx, args[0])
	if err != nil {
		return err
	}
	return m.Crash()
}

// kill waits for the next leader.
func kill(w *world, ctx context.Context, _ []string) error {
	if _, err := w.c.KillLeader(ctx); err != nil {
		return err
	}
	_, err := w.c.Leader(ctx)
	return err
}

func restart(w *world, ctx context.Context, args []string) error {
	for _, m := range w.c.Members() {
		if len(args) > 0 && m.Name != args[0] || m.Up() {
			continue
		}
		if err := m.Start(); err != nil {
			return err
		}
	}
	return nil
}

// copyDisk stops the node for the copy.
func copyDisk(w *world, ctx context.Context, args []string) error {
	m, err := w.node(ctx, args[0])
	if err != nil {
		return err
	}
	if err := m.Stop(); err != nil {
		return err
	}
	w.copies[m.Name] = filepath.Join(w.dir, "copy-"+m.Name)
	if err := demo.CopyDir(w.copies[m.Name], m.Dir()); err != nil {
		return err
	}
	return m.Start()
}

func rollback(w *world, ctx context.Context, args []string) error {
	m, err := w.node(ctx, args[0])
	if err != nil {
		return err
	}
	if err := m.Crash(); err != nil {
		return err
	}
	if err := os.RemoveAll(m.Dir()); err != nil {
		return err
	}
	if err := demo.CopyDir(m.Dir(), w.copies[m.Name]); err != nil {
		return err
	}
	return m.Start()
}

func exchange(w *world, ctx context.Context, args []string) error {
	m, err := w.node(ctx, args[0])
	if err != nil {
		return err
	}
	if err := m.Crash(); err != nil {
		return err
	}
	aside := w.copies[m.Name] + "-aside"
	if err := errors.Join(os.Rename(m.Dir(), aside), os.Rename(w.copies[m.Name], m.Dir()), os.Rename(aside, w.copies[m.Name])); err != nil {
		return err
	}
	return m.Start()
}

func thaw(w *world, ctx context.Context, args []string) error {
	client, err := w.client(ctx, "hq")
	if err != nil {
		return err
	}
	nodes, err := client.Nodes(ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, func(n api.NodeText) bool { return n.Site == args[0] })
	if i < 0 {
		return fmt.Errorf("site %s has no node", args[0])
	}
	return client.Thaw(ctx, nodes[i].Node)
}

func wait(_ *world, ctx context.Context, args []string) error {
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

func settle(w *world, ctx context.Context, _ []string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	if err := w.c.Settle(ctx); err != nil {
		return err
	}
	w.printf("settled")
	return nil
}

func digest(w *world, ctx context.Context, _ []string) error {
	if err := w.c.Compare(ctx); err != nil {
		w.printf("unequal")
		return nil
	}
	w.printf("equal")
	return nil
}

// above does not tell masters that vote apart.
func above(w *world, _ context.Context, args []string) error {
	m, err := w.c.Member(args[0])
	if err != nil {
		return err
	}
	n, err := m.Node()
	if err != nil {
		return err
	}
	s := n.Replica().Status()
	name, _, _ := strings.Cut(s.Master, ":")
	switch up, err := w.c.Member(name); {
	case !s.Connected:
		name = "nobody"
	case err == nil && up.Role == auth.RoleMaster && !up.Follows():
		name = "a master"
	}
	w.printf("%s", name)
	return nil
}

// story prints what was asked and whether it held; figures vary.
func story(w *world, ctx context.Context, _ []string) error {
	_, err := demo.TellStory(ctx, w.c, func(r demo.Row) {
		if r.Held {
			w.printf("%d %s: held", r.Step, r.What)
			return
		}
		w.printf("%d %s: BROKEN, %s, expected %s", r.Step, r.What, r.Measured, r.Expected)
	})
	return err
}
