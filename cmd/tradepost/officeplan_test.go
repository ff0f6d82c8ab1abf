package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/fleet/atlas"
	"github.com/tradepost-crm/tradepost/fleet/wan"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
)

func writeOfficeList(t *testing.T, text string) (list, plan string) {
	dir := t.TempDir()
	list = filepath.Join(dir, "offices.csv")
	must(t, os.WriteFile(list, []byte(text), 0o600))
	return list, filepath.Join(dir, "plan.json")
}

func TestOfficePlan_OutputMatchesDocs(t *testing.T) {
	t.Parallel()
	list, plan := writeOfficeList(t, string(readFile(t, "../../docs/operations/offices.csv")))
	out := mustRun(t, nil, "plan", list, "--save", plan)
	if !strings.Contains(string(readFile(t, "../../docs/operations/placement.md")), "$ tradepost plan offices.csv\n"+out+"```") {
		t.Errorf("the output differs from the docs:\n%s", out)
	}
	if shown := mustRun(t, nil, "plan", "show", plan); shown != out {
		t.Errorf("plan show differs:\n%s", shown)
	}
	if page := readFile(t, strings.TrimSuffix(list, ".csv")+"-plan.html"); !strings.Contains(string(page), "<svg") {
		t.Error("the report has no drawing")
	}
}

func TestOfficePlan_BadInputWritesNothing(t *testing.T) {
	t.Parallel()
	const good = "city,people\nLisbon,5\nPorto,5\nMadrid,5\n"
	for _, tc := range []struct {
		text, flag string
		want       []string
	}{
		{"city,people\nLisbno,5\nValencia,0\n", "--nodes=0", []string{
			`offices.csv:2: unknown city "Lisbno"`,
			`offices.csv:3: city "Valencia" is ambiguous`,
			"offices.csv:3: people is 0",
			"3 problems",
		}},
		{good, "--nodes=4", []string{"cannot place 4 nodes"}},
		{good, "--masters=2", []string{"must be 1, 3, 5 or 7"}},
		{good, "--hourly-cost=NaN", []string{"must be greater than 0"}},
		{good, "--rtt=cluster", []string{"applies only to a placement spec"}},
	} {
		list, plan := writeOfficeList(t, tc.text)
		r := tradepost(t, nil, "", "plan", list, "--save", plan, tc.flag)
		files, err := os.ReadDir(filepath.Dir(list))
		must(t, err)
		unreported := func(s string) bool { return !strings.Contains(r.stderr, s) }
		if r.code != cli.ExitUsage || r.stdout != "" || len(files) != 1 || slices.ContainsFunc(tc.want, unreported) {
			t.Errorf("%+v: exit %d, files %v\n%s", tc, r.code, files, r.stderr)
		}
	}
}

func TestOfficePlan_SpecKnowsEveryCity(t *testing.T) {
	t.Parallel()
	r := tradepost(t, nil, "{worth: 1, roles: [{name: web}], sites: [{name: Lisbon}], clients: [{name: Porto, demand: {web: 1}}]}", "plan", "-")
	if !strings.Contains(r.stdout, "100 % estimated") {
		t.Errorf("exit %d\n%s%s", r.code, r.stdout, r.stderr)
	}
}

// TestOfficePlan_Applies plans without a cluster, and applies that file to one with a single master.
func TestOfficePlan_Applies(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: runs a rollout on a cluster")
	}
	list, plan := writeOfficeList(t, "city,people\nMadrid,90\nParis,80\nWarszawa,40\nDubai,20\nAbu Dhabi,1\n")
	mustRun(t, nil, "plan", list, "--save", plan)

	var places []wan.Place
	for _, name := range []string{"Madrid", "Paris", "Warsaw", "Dubai", "Abu Dhabi"} {
		places = append(places, wan.Place{Name: name, City: atlas.Named(name)[0]})
	}
	c, err := demo.New(t.Context(), demo.Options{Masters: 1, Cities: []string{"Abu Dhabi"}, Accounts: 3, Matrix: wan.FromAtlas(places), Dir: t.TempDir()},
		config.Env{Logger: slog.New(slog.DiscardHandler), Version: "v1-test"})
	must(t, err)
	defer func() { must(t, c.Close()) }()
	ctx, stop := context.WithCancel(t.Context())
	var provisioning sync.WaitGroup
	defer provisioning.Wait()
	defer stop()
	first := &testNode{url: c.Masters()[0].URL(), tokenFile: filepath.Join(c.Masters()[0].Dir(), "admin.token")}

	mustRun(t, first, "apply", plan, "--yes", "--bake-time", "0s", "--detach")
	provisioning.Go(func() { c.Provision(ctx, t.Output()) })
	r := tradepost(t, first, "", "apply", plan) // follows the rollout
	t.Log(r.stderr, r.stdout)
	if r.code != cli.ExitOK || !strings.Contains(r.stdout, "Rollout 1 is done") {
		t.Fatalf("exit %d", r.code)
	}
	if out := mustRun(t, first, "plan", "verify"); !strings.Contains(out, "The cluster matches the plan") {
		t.Error(out)
	}
	s, err := c.Rollout(t.Context())
	must(t, err)
	cluster := s.Cluster("", 0)
	var got []string
	for _, n := range cluster.Nodes {
		got = append(got, fmt.Sprint(n.City, " ", n.Voter, " ", cluster.Offices[n.Site].Territories))
	}
	slices.Sort(got)
	if want := []string{"Dubai false [abu-dhabi key-accounts]", "Madrid true []", "Paris true []", "Warsaw true []"}; !slices.Equal(got, want) {
		t.Errorf("got nodes %q, want %q", got, want)
	}
	if out := mustRun(t, first, "apply", plan, "--dry-run"); !strings.Contains(out, "No changes") {
		t.Errorf("a second apply has steps:\n%s", out)
	}
}
