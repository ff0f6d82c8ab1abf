package clustertest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/query"
	"github.com/tradepost-crm/tradepost/store"
)

// show prints "field=value", followed by "(pending)" if the masters have not committed the value.
func show(env *scriptEnv, ctx context.Context, args []string) error {
	return env.read(ctx, args[0], func(r *store.Reader) error {
		e, err := env.entity(r, args[1])
		if err != nil {
			return err
		}
		rec, err := r.Record(e.ID, env.id(args[1]))
		if err == nil && (rec == nil || rec.Deleted) {
			var survivor *crm.Record
			if survivor, err = crm.Survivor(r.Record, e.ID, env.id(args[1])); survivor != nil {
				rec = survivor
				env.printf("merged into %s", env.aliasOf(e.Name, survivor.ID.String()))
			}
		}
		switch {
		case err != nil:
			return err
		case rec == nil:
			env.printf("not held")
			return nil
		case rec.Deleted:
			env.printf("deleted")
			return nil
		}
		for _, name := range args[2:] {
			f := e.Field(name)
			if f == nil {
				return fmt.Errorf("no field %s", name)
			}
			pending := ""
			if c := rec.Cell(f.ID); c != nil && c.Stamp.Rev == crm.Pending {
				pending = " (pending)"
			}
			env.printf("%s=%s%s", name, env.withAliases(rec.Value(f.ID).String()), pending)
		}
		return nil
	})
}

func list(env *scriptEnv, ctx context.Context, args []string) error {
	return env.read(ctx, args[0], func(r *store.Reader) error {
		e := r.Schema().Entity(args[1])
		if e == nil {
			return fmt.Errorf("no entity %s", args[1])
		}
		where, err := query.Parse(r.Schema(), e, strings.Join(args[2:], " "))
		if err != nil {
			return err
		}
		page, err := r.List(query.List{Entity: e, Where: where, Limit: query.MaxLimit})
		if err != nil {
			return err
		}
		var titles []string
		for _, rec := range page.Records {
			titles = append(titles, e.TitleOf(rec))
		}
		slices.Sort(titles)
		env.printf("%d: %s", len(titles), strings.Join(titles, ", "))
		return nil
	})
}

// printNodes prints the status of each replica as the leader reports it.
func printNodes(env *scriptEnv, ctx context.Context, _ []string) error {
	client, err := env.client(ctx, "hq")
	if err != nil {
		return err
	}
	nodes, err := client.Nodes().List(ctx)
	slices.SortFunc(nodes, func(a, b api.Node) int { return strings.Compare(a.Site, b.Site) }) // the join order is not deterministic
	for _, n := range nodes {
		if n.Role != "replica" {
			continue
		}
		text := n.Status
		switch {
		case n.FrozenReason != "":
			text = "frozen: " + strings.ReplaceAll(n.FrozenReason, fmt.Sprintf("thaw %d`", n.Node), "thaw NODE`")
		case n.ThawedAt != nil:
			text = "thawed"
		}
		env.printf("%s %s", n.Site, text)
	}
	return err
}

func printHoldings(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.node(ctx, args[0])
	if err != nil {
		return err
	}
	v, err := env.cluster.View(ctx, m)
	if err != nil {
		return err
	}
	codes := map[crm.TerritoryID]string{}
	err = env.read(ctx, args[0], func(r *store.Reader) error {
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityTerritory)) {
			if err != nil {
				return err
			}
			codes[crm.TerritoryID(rec.Value(crm.TerritoryNumber).Int())] = rec.Value(crm.TerritoryCode).Str()
		}
		return nil
	})
	for _, t := range slices.Sorted(maps.Keys(v.Checksums)) {
		if t != crm.Shared {
			env.printf("%s %d", codes[t], v.Checksums[t].Records)
		}
	}
	return err
}

func printPurges(env *scriptEnv, ctx context.Context, _ []string) error {
	return env.read(ctx, "hq", func(r *store.Reader) error {
		var lines []string
		for rec, err := range r.Scan(r.Schema().EntityByID(crm.EntityPurge)) {
			if err != nil {
				return err
			}
			site, territory := rec.Value(crm.PurgeSite), rec.Value(crm.PurgeTerritory)
			dropped, left := rec.Value(crm.PurgeCount).Int(), rec.Value(crm.PurgeRemaining).Int()
			lines = append(lines, fmt.Sprintf("%s dropped %d records of %s, %d left", site, dropped, territory, left))
		}
		slices.Sort(lines)
		for _, l := range lines {
			env.printf("%s", l)
		}
		return nil
	})
}

// reviewItems returns the open review items in an order that does not depend on their IDs.
func (env *scriptEnv) reviewItems(ctx context.Context, node string) ([]api.ReviewItem, error) {
	conn, err := env.client(ctx, node)
	if err != nil {
		return nil, err
	}
	page, err := conn.Reviews().Page(ctx, client.ReviewQuery{Limit: query.MaxLimit})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(page.Items, func(a, b api.ReviewItem) int { return cmp.Compare(env.formatReviewItem(a), env.formatReviewItem(b)) })
	return page.Items, nil
}

func (env *scriptEnv) formatReviewItem(a api.ReviewItem) string {
	text := a.Kind + " " + env.aliasOf(a.Entity, a.Record)
	if a.Field != "" {
		text += " " + a.Field
	}
	text += fmt.Sprintf(" (%s)", a.Code)
	if a.Kept != nil && a.Lost != nil {
		text += fmt.Sprintf(" kept %s, lost %s", a.Kept.Value, a.Lost.Value)
	}
	for _, op := range a.Ops {
		text += fmt.Sprintf(", %s %s", op.Op, env.aliasOf(op.Entity, op.Record))
	}
	return env.withAliases(text + ", actions " + strings.Join(a.Actions, "|"))
}

func printReviews(env *scriptEnv, ctx context.Context, args []string) error {
	reviewItems, err := env.reviewItems(ctx, args[0])
	if err != nil {
		return err
	}
	for _, a := range reviewItems {
		env.printf("%s", env.formatReviewItem(a))
	}
	if len(reviewItems) == 0 {
		env.printf("nothing")
	}
	return nil
}

func resolve(env *scriptEnv, ctx context.Context, args []string) error {
	reviewItems, err := env.reviewItems(ctx, args[0])
	if err != nil {
		return err
	}
	id := env.id(args[1]).String()
	reviewItems = slices.DeleteFunc(reviewItems, func(a api.ReviewItem) bool { return a.Record != id })
	if len(reviewItems) != 1 {
		return fmt.Errorf("found %d open review items for %s, want 1", len(reviewItems), args[1])
	}
	conn, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	var got client.MutationResult
	if fields := parseFields(args[3:]); len(fields) > 0 {
		got, err = conn.Reviews().Apply(ctx, reviewItems[0].ID, fields, 0)
	} else {
		got, err = conn.Reviews().Resolve(ctx, reviewItems[0].ID, args[2], 0)
	}
	if err != nil {
		return err
	}
	return env.recordEdit(ctx, args[0], got)
}

// recordEdit records an acknowledged edit for the outcomes command.
func (env *scriptEnv) recordEdit(ctx context.Context, node string, got client.MutationResult) error {
	m, err := env.node(ctx, node)
	if err != nil {
		return err
	}
	env.edits[m.Name] = append(env.edits[m.Name], got.Seq)
	env.printf("saved %s", got.Saved)
	return nil
}

func parseFields(args []string) api.Fields {
	fields := api.Fields{}
	for _, a := range args {
		name, value, _ := strings.Cut(a, "=")
		fields[name] = value
	}
	return fields
}

func printOutbox(env *scriptEnv, ctx context.Context, args []string) error {
	client, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	pendingEdits, err := client.Diagnostics().Outbox(ctx)
	if err != nil {
		return err
	}
	// The outbox also holds the node's own reports of its audit log's tree head. Those are not edits of the
	// script.
	pendingEdits = slices.DeleteFunc(pendingEdits, func(e api.OutboxEntry) bool { return e.Intent == "node.announce" })
	env.printf("%d edits pending", len(pendingEdits))
	return nil
}

// printOutcomes waits for the outcomes of the script's edits at a node and prints their counts, such as "3
// accepted, 1 rejected (duplicate_key)".
func printOutcomes(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.node(ctx, args[0])
	if err != nil {
		return err
	}
	api, err := m.API()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	count := map[string]int{}
	for _, seq := range env.edits[m.Name] {
		o, err := api.Await(ctx, seq)
		if err != nil {
			return fmt.Errorf("edit %d: %w", seq, err)
		}
		count[o.Kind.String()+env.codeSuffix(o)]++
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(count)) {
		parts = append(parts, fmt.Sprintf("%d %s", count[kind], kind))
	}
	env.printf("%s", strings.Join(parts, ", "))
	return nil
}
