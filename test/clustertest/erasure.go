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

// erase force-erases a person through the HTTP API and prints the outcome for each record.
func erase(env *scriptEnv, ctx context.Context, args []string) error {
	client, err := env.client(ctx, args[0])
	if err != nil {
		return err
	}
	entity, _, _ := strings.Cut(args[1], "/")
	result, err := client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{entity + ":" + env.id(args[1]).String()}, Reason: "asked", Force: true})
	if err != nil {
		return err
	}
	for _, r := range result.Records {
		env.printf("%s %s", env.aliasOf(r.Entity, r.ID), r.Outcome)
	}
	env.erasures = append(env.erasures, result.Erasures...)
	return nil
}

// printErasureReceipt prints the branches that have not yet applied the script's erasures.
func printErasureReceipt(env *scriptEnv, ctx context.Context, _ []string) error {
	client, err := env.client(ctx, "hq")
	if err != nil {
		return err
	}
	complete := true
	for _, id := range env.erasures {
		r, err := client.Privacy().Receipt(ctx, id)
		if err != nil {
			return err
		}
		for _, n := range r.Nodes {
			if n.At == nil {
				env.printf("%s %s", n.Site, n.State)
			}
		}
		complete = complete && r.Complete
	}
	if complete {
		env.printf("complete")
	}
	return nil
}

// grep prints the branches that have the text in any of their files.
func grep(env *scriptEnv, _ context.Context, args []string) error {
	var found []string
	for _, m := range env.cluster.Branches() {
		matchedNode := ""
		err := filepath.WalkDir(m.Dir(), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			raw, err := os.ReadFile(path)
			if bytes.Contains(raw, []byte(args[0])) {
				matchedNode = cmp.Or(matchedNode, m.Name)
			}
			return err
		})
		if err != nil {
			return err
		}
		if matchedNode != "" {
			found = append(found, matchedNode)
		}
	}
	if found != nil {
		env.printf("%s", strings.Join(found, " "))
	}
	return nil
}
