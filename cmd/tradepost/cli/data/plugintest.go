package data

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/big"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo"
)

// A pluginStep is an entry of tests.yaml. It has exactly one of the fields in its second line.
type pluginStep struct {
	Name                                       string
	Create, Update, Delete, Get, Action, Panel string
	Fields, Want                               map[string]string
	Error                                      string
}

type pluginStepResult struct {
	Name    string `json:"name"`
	Failure string `json:"failure,omitempty"`
}

func pluginTest(c *cli.Env) *cobra.Command {
	var interpret bool
	cmd := pluginSubcommand("test DIR", "Run a project's tests.yaml in a temporary cluster", "discounts", func(cmd *cobra.Command, args []string) (err error) {
		steps, err := readPluginSteps(c, filepath.Join(args[0], "tests.yaml"))
		if err != nil {
			return err
		}
		pkg, err := loadPackage(cmd.Context(), c, args[0])
		if err != nil {
			return err
		}
		env := config.Env{InterpretPlugins: interpret, Logger: slog.New(slog.DiscardHandler)}
		cluster, err := demo.New(cmd.Context(), demo.Options{Masters: 1, Sites: 1}, env)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, cluster.Close()) }()
		token, err := server.ReadAdminToken(cluster.Masters()[0].Dir())
		if err = cmp.Or(err, cluster.Branches()[0].Stop()); err != nil { // the branch would compile the module too
			return err
		}
		t := pluginTester{client: &client.Client{BaseURL: cluster.Masters()[0].URL(), Token: token}, lastID: map[string]string{}}
		if t.plugin, err = t.client.Plugins().Install(cmd.Context(), bytes.NewReader(pkg), false); err != nil {
			return err
		}
		return t.runAll(cmd.Context(), c, steps)
	})
	cmd.Flags().BoolVar(&interpret, "interpreter", false, "use the slower engine, as a node does under the packaged systemd unit")
	return cmd
}

func readPluginSteps(c *cli.Env, file string) (steps []pluginStep, err error) {
	text, err := cli.ReadInput(c, file, api.MaxBody)
	if err != nil {
		return nil, err
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&steps); err != nil {
		return nil, cli.UsageError(file, "must be a list of steps: %v", err)
	}
	for i, s := range steps {
		verbs := slices.DeleteFunc([]string{s.Create, s.Update, s.Delete, s.Get, s.Action, s.Panel}, func(v string) bool { return v == "" })
		if len(verbs) != 1 || s.Name == "" {
			return nil, cli.UsageError(file, "step %d needs a name and one of create, update, delete, get, action and panel", i+1)
		}
	}
	return steps, nil
}

type pluginTester struct {
	client *client.Client
	plugin api.Plugin
	lastID map[string]string // of the last record created, by entity
}

// runAll stops at the first step that fails, because later steps depend on it.
func (t pluginTester) runAll(ctx context.Context, c *cli.Env, steps []pluginStep) (failure error) {
	var results []pluginStepResult
	var lines strings.Builder
	for _, s := range steps {
		if err := s.check(t.run(ctx, s)); err != nil {
			results = append(results, pluginStepResult{s.Name, err.Error()})
			fmt.Fprintln(&lines, "FAIL", s.Name)
			failure = &crm.Error{Code: api.CodePluginTestFailed, Item: s.Name, Message: err.Error()}
			break
		}
		results = append(results, pluginStepResult{Name: s.Name})
		fmt.Fprintln(&lines, "ok  ", s.Name)
	}
	return cmp.Or(c.Print(cli.NewListing(results), func(w io.Writer) { fmt.Fprint(w, lines.String()) }), failure)
}

// run runs a step, and returns a function that gives the resulting value of a field or a panel's row.
func (t pluginTester) run(ctx context.Context, s pluginStep) (got func(string) string, err error) {
	entity := cmp.Or(s.Create, s.Update, s.Delete, s.Get, featureEntity(t.plugin.Actions, s.Action), featureEntity(t.plugin.Panels, s.Panel))
	id, fields := t.lastID[entity], api.Fields{}
	for name, value := range s.Fields {
		fields[name] = value
		if target, ok := strings.CutPrefix(value, "$"); ok && t.lastID[target] != "" {
			fields[name] = t.lastID[target]
		}
	}
	edit := client.EditResult{Item: new(api.Record)}
	switch {
	case entity == "":
		err = errors.New("plugin.yaml has no such action or panel")
	case s.Create != "":
		if edit, err = t.client.Records().Create(ctx, entity, fields, 0); edit.Item != nil {
			t.lastID[entity] = edit.Item.ID
		}
	case id == "":
		err = fmt.Errorf("no earlier step creates a record of %s", entity)
	case s.Update != "":
		edit, err = t.client.Records().Patch(ctx, entity, id, "", fields, 0)
	case s.Delete != "":
		_, err = t.client.Records().Delete(ctx, entity, id, "", 0)
	case s.Get != "":
		*edit.Item, _, err = t.client.Records().Get(ctx, entity, id, client.ReadOptions{})
	case s.Action != "":
		edit, err = t.client.Plugins().RunAction(ctx, t.plugin.Name, s.Action, entity, id, 0)
	default:
		rows, err := t.client.Plugins().Panel(ctx, t.plugin.Name, s.Panel, entity, id)
		byLabel := map[string]string{}
		for _, row := range rows {
			byLabel[row.Label] = row.Value
		}
		return func(label string) string { return byLabel[label] }, err
	}
	return cmp.Or(edit.Item, new(api.Record)).Text, err
}

func featureEntity(features []api.PluginFeature, name string) string {
	if i := slices.IndexFunc(features, func(f api.PluginFeature) bool { return f.Name == name }); i >= 0 {
		return features[i].Entity
	}
	return ""
}

// check compares the result of the step with what it expects.
func (s pluginStep) check(got func(string) string, err error) error {
	switch {
	case s.Error != "" && err == nil:
		return fmt.Errorf("the step succeeded, want an error with %q", s.Error)
	case s.Error != "" && strings.Contains(err.Error(), s.Error):
		return nil
	case err != nil:
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(s.Want)) {
		if got(name) != s.Want[name] && !sameNumber(got(name), s.Want[name]) {
			return fmt.Errorf("%s is %q, want %q", name, got(name), s.Want[name])
		}
	}
	return nil
}

// sameNumber reports whether got is a decimal, such as 5.00, with the value of want.
func sameNumber(got, want string) bool {
	a, okA := new(big.Rat).SetString(got)
	b, okB := new(big.Rat).SetString(want)
	return strings.Contains(got, ".") && okA && okB && a.Cmp(b) == 0
}
