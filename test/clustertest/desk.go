package clustertest

import (
	"context"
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
	m := client.MassUpdate{Entity: args[1], Filter: views[i].Filter, Verb: "patch", Set: api.Fields{}, Name: strings.Join(args[3:], " ")}
	for _, word := range args[3:] {
		name, text, _ := strings.Cut(word, "=")
		if set, ok := strings.CutSuffix(name, "+"); ok {
			m.Add = map[string][]string{set: commas(text)}
			continue
		}
		m.Set[name] = text
	}
	done, err := conn.MassUpdate(ctx, m, nil)
	w.mass = done.ID
	w.printf("%d changed", done.Changed)
	for _, r := range done.Refused {
		w.printf("refused %s: %s", r.Title, r.Message)
	}
	return err
}

// undoMass takes the script's last mass update back: NODE.
func undoMass(w *world, ctx context.Context, args []string) error {
	client, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	done, err := client.UndoMassUpdate(ctx, w.mass, false)
	w.printf("%d put back", len(done.Back))
	w.printLeft(done)
	return err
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
