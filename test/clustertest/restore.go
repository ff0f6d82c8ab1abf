package clustertest

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/replica"
)

func (env *scriptEnv) backupPath(name string) string { return filepath.Join(env.dir, name+".backup") }

func backup(env *scriptEnv, ctx context.Context, args []string) error {
	_, err := env.cluster.Backup(ctx, env.backupPath(args[0]))
	return err
}

func killMasters(env *scriptEnv, _ context.Context, _ []string) error {
	for _, m := range env.cluster.Masters() {
		if err := m.Crash(); err != nil {
			return err
		}
	}
	return nil
}

func restoreBackup(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.cluster.Member(args[0])
	if err != nil {
		return err
	}
	result, err := env.cluster.Restore(ctx, m, env.backupPath(args[1]))
	if err == nil {
		env.printf("restored; %d masters must rejoin", len(result.Removed))
	}
	return err
}

func promote(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.cluster.Member(args[0])
	if err != nil {
		return err
	}
	result, err := env.cluster.Promote(ctx, m)
	if err == nil {
		env.printf("promoted; %d masters must rejoin", len(result.Removed))
	}
	return err
}

func addNonvoter(env *scriptEnv, ctx context.Context, args []string) error {
	city, err := env.cluster.Network().Matrix().Find(args[0])
	if err != nil {
		return err
	}
	_, err = env.cluster.AddNonvoter(ctx, city)
	return err
}

func addMaster(env *scriptEnv, ctx context.Context, _ []string) error {
	_, err := env.cluster.AddMaster(ctx)
	return err
}

// printLostChanges prints the branch's reports of changes lost in a restore, sorted.
func printLostChanges(env *scriptEnv, ctx context.Context, args []string) error {
	m, err := env.node(ctx, args[0])
	if err != nil {
		return err
	}
	paths, err := filepath.Glob(filepath.Join(m.Dir(), "lost-*.jsonl"))
	if err != nil {
		return err
	}
	var lines []string
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		for scanner := bufio.NewScanner(f); scanner.Scan(); {
			var l replica.Loss
			if err := json.Unmarshal(scanner.Bytes(), &l); err != nil {
				return err
			}
			lines = append(lines, l.Kind+" of "+env.aliasOf(l.Entity, l.Record)+" by "+l.Actor+": "+strings.Join(l.Fields, ", "))
		}
	}
	slices.Sort(lines)
	for _, l := range lines {
		env.printf("%s", l)
	}
	if len(lines) == 0 {
		env.printf("nothing")
	}
	return nil
}
