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

// saveView keeps a list under a name that everybody sees: NODE ENTITY NAME FILTER.
func saveView(w *world, ctx context.Context, args []string) error {
	client, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	done, err := client.SaveView(ctx, api.View{Entity: args[1], Name: args[2], Filter: strings.Join(args[3:], " "), Shared: true}, 0)
	if err == nil {
		w.printf("saved %s", done.Saved)
	}
	return err
}

// mass changes all records of a view: NODE ENTITY VIEW field=value …
func mass(w *world, ctx context.Context, args []string) error {
	conn, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	views, err := conn.Views(ctx, args[1])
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
		if set, ok := strings.CutSuffix(name, "+"); ok {
			m.Add = map[string][]string{set: commas(text)}
			continue
		}
		if m.Set[name], err = json.Marshal(text); err != nil {
			return err
		}
	}
	return w.runMass(ctx, conn, m, "changed")
}

// runMass runs a mass update until its job ends or awaits the masters, and prints the result.
func (w *world) runMass(ctx context.Context, conn *client.Client, m api.MassUpdate, verb string) error {
	job, err := conn.StartMassUpdate(ctx, m)
	for err == nil && job.State.Active() {
		job, err = conn.Job(ctx, job.ID, time.Second)
	}
	if err != nil {
		return err
	}
	w.mass = job.Mass.MassUpdate
	w.printf("%d %s", job.Counts.Updated, verb)
	for _, l := range job.Left {
		w.printf("left alone %s %s, %s", l.Title, l.Field, l.Why)
	}
	return job.Error.Err()
}

// undoMass takes the script's last mass update back: NODE.
func undoMass(w *world, ctx context.Context, args []string) error {
	client, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	return w.runMass(ctx, client, api.MassUpdate{Verb: api.MassUndo, ID: w.mass}, "put back")
}

// undo takes back the last edit of the node's API user: NODE.
func undo(w *world, ctx context.Context, args []string) error {
	client, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	done, err := client.Undo(ctx, api.UndoText{}, 0)
	for _, b := range done.Back {
		w.printf("put back %s", b.Title)
	}
	w.printLeft(done)
	return err
}

func (w *world) printLeft(done api.Undone) {
	for _, l := range done.Left {
		w.printf("left alone %s %s, %s", l.Title, l.Field, l.Message)
	}
}

// past prints what a node knows of a record's past, without the creation.
func past(w *world, ctx context.Context, args []string) error {
	client, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	entity, _, _ := strings.Cut(args[1], "/")
	h, err := client.History(ctx, entity, w.id(args[1]).String())
	var last time.Time
	for _, s := range h.Items {
		if !last.IsZero() && s.At.After(last) {
			w.printf("out of order")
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
			w.printf("%s %s %s %s → %s%s", s.By, s.Kind, s.Field, text(s.From), text(s.To), pending)
		} else {
			w.printf("%s %s%s", s.By, s.Kind, pending)
		}
	}
	if h.Since != nil {
		w.printf("nothing older is kept")
	}
	return err
}
