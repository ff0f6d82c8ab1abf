package clustertest

import (
	"bytes"
	"cmp"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
)

// erase erases a person through the HTTP API, whatever is under way, and prints what became of
// each record.
func erase(w *world, ctx context.Context, args []string) error {
	client, err := w.client(ctx, args[0])
	if err != nil {
		return err
	}
	entity, _, _ := strings.Cut(args[1], "/")
	done, err := client.ErasePerson(ctx, api.Forgetting{Of: []string{entity + ":" + w.id(args[1]).String()}, Reason: "asked", Force: true})
	if err != nil {
		return err
	}
	for _, r := range done.Records {
		w.printf("%s %s", w.name(r.Entity, r.ID), r.Fate)
	}
	w.erasures = append(w.erasures, done.Erasures...)
	return nil
}

// receipt prints which branches have yet to forget whom the script has erased.
func receipt(w *world, ctx context.Context, _ []string) error {
	client, err := w.client(ctx, "hq")
	if err != nil {
		return err
	}
	complete := true
	for _, id := range w.erasures {
		r, err := client.PersonReceipt(ctx, id)
		if err != nil {
			return err
		}
		for _, n := range r.Nodes {
			if n.At == nil {
				w.printf("%s %s", n.Site, n.State)
			}
		}
		complete = complete && r.Complete
	}
	if complete {
		w.printf("complete")
	}
	return nil
}

// grep prints the branches that have the text in any of their files.
func grep(w *world, _ context.Context, args []string) error {
	var found []string
	for _, m := range w.c.Branches() {
		in := ""
		err := filepath.WalkDir(m.Dir(), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			raw, err := os.ReadFile(path)
			if bytes.Contains(raw, []byte(args[0])) {
				in = cmp.Or(in, m.Name)
			}
			return err
		})
		if err != nil {
			return err
		}
		if in != "" {
			found = append(found, in)
		}
	}
	if found != nil {
		w.printf("%s", strings.Join(found, " "))
	}
	return nil
}
