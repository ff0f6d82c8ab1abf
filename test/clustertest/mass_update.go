package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
)

// saveView creates a shared saved view: NODE ENTITY NAME FILTER.
func saveView(env *scriptEnv, ctx context.Context, args []string) error {
	client, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	result, err := client.Views().Save(ctx, api.View{Entity: args[1], Name: args[2], Filter: strings.Join(args[3:], " "), Shared: true}, 0)
	if err == nil {
		env.printf("saved %s", result.Saved)
	}
	return err
}

// massUpdate changes all records of a view: NODE ENTITY VIEW field=value …
func massUpdate(env *scriptEnv, ctx context.Context, args []string) error {
	conn, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	views, err := conn.Views().List(ctx, args[1])
	if err != nil {
		return err
	}
	i := slices.IndexFunc(views, func(v api.View) bool { return v.Name == args[2] })
	if i < 0 {
		return fmt.Errorf("%s has no view %q", args[0], args[2])
	}
	m := api.MassUpdate{Entity: args[1], Filter: views[i].Filter, Verb: api.MassPatch, Set: map[string]json.RawMessage{}, Name: strings.Join(args[3:], " ")}
	for _, word := range args[3:] {
		name, text, _ := strings.Cut(word, "=")
		if field, ok := strings.CutSuffix(name, "+"); ok {
			m.Add = map[string][]string{field: splitCommas(text)}
			continue
		}
		if m.Set[name], err = json.Marshal(text); err != nil {
			return err
		}
	}
	return env.runMassUpdate(ctx, conn, m, "changed")
}

// runMassUpdate starts a mass update, waits until its job has ended or is waiting for the masters, and
// prints the result.
func (env *scriptEnv) runMassUpdate(ctx context.Context, conn *client.Client, m api.MassUpdate, verb string) error {
	job, err := conn.MassUpdates().Start(ctx, m)
	for err == nil && job.State.Active() {
		job, err = conn.Jobs().Await(ctx, job.ID, time.Second)
	}
	if err != nil {
		return err
	}
	env.lastMassUpdateID = job.Mass.MassUpdate
	env.printf("%d %s", job.Counts.Updated, verb)
	for _, skipped := range job.Skipped {
		env.printf("skipped %s %s, %s", skipped.Title, skipped.Field, skipped.Reason)
	}
	return job.Error.Err()
}

// undoMassUpdate undoes the script's last mass update: NODE.
func undoMassUpdate(env *scriptEnv, ctx context.Context, args []string) error {
	client, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	return env.runMassUpdate(ctx, client, api.MassUpdate{Verb: api.MassUndo, ID: env.lastMassUpdateID}, "reverted")
}

// undo undoes the last edit of the node's API user: NODE.
func undo(env *scriptEnv, ctx context.Context, args []string) error {
	client, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	result, err := client.Records().Undo(ctx, api.UndoRequest{}, 0)
	for _, b := range result.Reverted {
		env.printf("reverted %s", b.Title)
	}
	env.printSkipped(result)
	return err
}

func (env *scriptEnv) printSkipped(result api.UndoResult) {
	for _, skipped := range result.Skipped {
		env.printf("skipped %s %s, %s", skipped.Title, skipped.Field, skipped.Message)
	}
}

// printHistory prints a record's history as the node knows it, without the creation.
func printHistory(env *scriptEnv, ctx context.Context, args []string) error {
	client, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	entity, _, _ := strings.Cut(args[1], "/")
	h, err := client.Records().History(ctx, entity, env.id(args[1]).String())
	var last time.Time
	for _, s := range h.Items {
		if !last.IsZero() && s.At.After(last) {
			env.printf("out of order")
		}
		last = s.At
		pending := ""
		if s.Pending {
			pending = " (pending)"
		}
		text := func(raw []byte) string {
			if raw == nil {
				return "?"
			}
			return string(raw)
		}
		if s.Field != "" {
			env.printf("%s %s %s %s → %s%s", s.By, s.Kind, s.Field, text(s.From), text(s.To), pending)
		} else {
			env.printf("%s %s%s", s.By, s.Kind, pending)
		}
	}
	if h.Since != nil {
		env.printf("older history is not retained")
	}
	return err
}
