package integration

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/plugin"
	"github.com/tradepost-crm/tradepost/app/plugin/gobuild"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
	"github.com/tradepost-crm/tradepost/test/wasmtest"
)

const (
	accountPlugin = `
permissions:
  account: {read: [name, payment_terms], write: [description, service_level]}
  lead: {write: [last_name], create: true}
hooks: [{entity: account, events: [create, update, delete]}]
actions: [{name: go, label: Go, entity: account}]
panels: [{name: info, label: Info, entity: account}]`
	hookedAccount = "01890f3e-7c5a-7d2b-8e4f-0123456789ab"
	createLead    = `{"op":"create","entity":"lead","fields":{"last_name":"Hooked"}}`
)

func writingModule(writes ...string) []byte {
	return wasmtest.Reply(`{"writes":[` + strings.Join(writes, ",") + `]}`)
}

func setOnAccount(field, value string) string {
	return fmt.Sprintf(`{"op":"update","entity":"account","id":%q,"fields":{%q:%q}}`, hookedAccount, field, value)
}

func installPlugin(t *testing.T, cl *client.Client, manifest string, module []byte) error {
	pkg, err := plugin.Pack([]byte("name: p\nversion: 1.0.0\n"+manifest), module)
	must(t, err)
	_, err = cl.Plugins().Install(t.Context(), bytes.NewReader(pkg), false)
	return err
}

func wantPluginError(t *testing.T, err error, code crm.Code, text string) {
	t.Helper()
	if err == nil || crm.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

func TestPlugin_HookRunsOncePerEdit(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := servertest.NewPair(t)
		servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
		must(t, installPlugin(t, master.Client, accountPlugin, writingModule(setOnAccount("description", "hook"), createLead)))
		branch.CatchUp(t)
		branch.AwaitBlob(t, master.StoredBlobs(t)[0], blobsync.Available)
		master.Stop()
		branch.Stop()
		branch = servertest.Start(t, branch.Settings)
		wantRuns := func(n int) { t.Helper(); branch.WantCount(t, "lead", `last_name == "Hooked"`, n) }

		branch.CallTwice(t, "key", func(cl *client.Client) (any, error) {
			out, err := cl.Records().Create(ctx, "account", api.Fields{"id": hookedAccount, "name": "Hooked", "description": "user"}, 0)
			return out.Seq, err
		})
		wantRuns(1)
		master = servertest.Start(t, master.Settings)
		servertest.Eventually(t, func() error {
			_, _, err := master.Client.Records().Get(ctx, "account", hookedAccount, client.ReadOptions{})
			return err
		})
		branch.CatchUp(t)
		master.WantCount(t, "account", `description == "hook"`, 1)
		wantRuns(1)

		var preview api.MutationPreview
		patch := crm.OpJSON{Op: "patch", Entity: "account", Record: hookedAccount, Fields: map[string]json.RawMessage{"name": []byte(`"B"`)}}
		must(t, branch.Client.Do(ctx, "POST", "/api/v1/mutations/preview", map[string]any{"ops": []crm.OpJSON{patch}}, &preview))
		if len(preview.Records) != 2 {
			t.Errorf("the preview has %s, want the account and a lead", preview.Records)
		}
		branch.Patch(t, "account", hookedAccount, api.Fields{"name": "B", "tags": map[string][]string{"add": {"x"}}}) // two ops
		wantRuns(2)
		_, err := branch.Client.Records().Undo(ctx, api.UndoRequest{}, 0)
		must(t, err)
		wantRuns(1)

		servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
		accounts := api.ImportSpec{Entity: "account"}
		job := servertest.ImportCSV(t, branch.Jobs(), accounts, "external_id,name\nP0,P0\nP1,P1\n")
		servertest.WantJob(t, branch.Jobs(), job, api.JobDone, api.JobCounts{Created: 2})
		wantRuns(3)
		job = servertest.RunMassUpdate(t, branch.Client, api.MassUpdate{
			Verb: api.MassPatch, Entity: "account", Filter: `external_id.startsWith("P")`,
			Set: map[string]json.RawMessage{"description": []byte(`"new"`)}, Add: map[string][]string{"tags": {"b"}},
		})
		wantRuns(5)
		servertest.RunMassUpdate(t, branch.Client, api.MassUpdate{Verb: api.MassUndo, ID: job.Mass.MassUpdate})
		wantRuns(5)
		_, err = branch.Client.Plugins().RunAction(ctx, "p", "go", "account", hookedAccount, 0)
		must(t, err)
		wantRuns(6)
		master.ApplyWorkflow(t, `{name: w, entity: account, trigger: {type: created, condition: name == "W"},
			steps: [{type: update, set: {rating: hot}}, {type: plugin, plugin: p, action: go}]}`)
		servertest.AwaitRuns(t, branch.Client, "account", branch.Create(t, "account", api.Fields{"name": "W"}), "w done update plugin")
		master.WantCount(t, "lead", `last_name == "Hooked"`, 9) // for the new account and each step

		must(t, installPlugin(t, master.Client, accountPlugin, wasmtest.Reply(`{"reject":"no"}`)))
		branch.CatchUp(t)
		servertest.WantJob(t, branch.Jobs(), servertest.ImportCSV(t, branch.Jobs(), accounts, "external_id,name\nR,R\n"),
			api.JobDone, api.JobCounts{Failed: 1}, "2 plugin_rejected")

		must(t, installPlugin(t, master.Client, accountPlugin, wasmtest.Module(wasmtest.Trap, "")))
		branch.CatchUp(t)
		servertest.WantJob(t, branch.Jobs(), servertest.ImportCSV(t, branch.Jobs(), accounts, "external_id,name\nS,S\nT,T\n"),
			api.JobStopped, api.JobCounts{})

		must(t, installPlugin(t, master.Client, accountPlugin, wasmtest.Echo("")))
		_, err = createAccountAs(t, master, app.Caller{Actor: "workflow:w", Channel: app.Workflow}, "X")
		wantPluginError(t, err, api.CodePluginRejected, "'actor':'workflow:w'")
	})
}

func TestPlugin_ChangeAppliesWhenItsPackageHasArrived(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := servertest.NewPair(t)
		slow := api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(8)}}
		_, err := master.Client.Sites().Update(ctx, "lisbon", slow, 0)
		must(t, err)
		branch.CatchUp(t)
		install := func(version string) blob.ID {
			padding := make([]byte, 15_000)
			rand.Read(padding)
			code, before := wasmtest.Const(0)+wasmtest.Const(15)+wasmtest.CallOutput, master.StoredBlobs(t)
			must(t, installPlugin(t, master.Client, accountPlugin, wasmtest.Module(code, `{"reject":"`+version+`"}`+string(padding))))
			branch.CatchUp(t)
			added := slices.DeleteFunc(master.StoredBlobs(t), func(id blob.ID) bool { return slices.Contains(before, id) })
			return added[0]
		}
		cutOffAndRestart := func() {
			master.Stop()
			branch.Stop()
			branch = servertest.Start(t, branch.Settings)
			must(t, branch.Blobs().Collect(ctx))
		}
		create := func() error {
			_, err := createAccountAs(t, branch, app.Caller{Actor: "admin"}, "Harbor")
			return err
		}

		first := install("v1")
		if list, err := branch.Client.Plugins().List(ctx); err != nil || !strings.Contains(list[0].LastError, "downloading") {
			t.Errorf("got %+v, %v, want a package that is downloading", list, err)
		}
		account := branch.Create(t, "account", api.Fields{"name": "Before the first version"})
		branch.AwaitBlob(t, first, blobsync.Available)
		wantPluginError(t, create(), api.CodePluginRejected, "v1")

		second := install("v2")
		cutOffAndRestart()
		wantPluginError(t, create(), api.CodePluginRejected, "v1")
		_, err = branch.Client.Plugins().RunAction(ctx, "p", "go", "account", account, 0)
		wantPluginError(t, err, api.CodePluginRejected, "v1")
		master = servertest.Start(t, master.Settings)
		branch.AwaitBlob(t, second, blobsync.Available)
		wantPluginError(t, create(), api.CodePluginRejected, "v2")

		must(t, os.Remove(datadir.Blobs(branch.Settings.Dir).Path(second)))
		cutOffAndRestart()
		servertest.WantCode(t, create(), crm.CodeUnavailable)
	})
}

func TestPlugin_FailureChangesNothing(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, _ := servertest.NewPair(t)
		master.Create(t, "account", api.Fields{"id": hookedAccount, "name": "Before"})
		contact := master.Create(t, "contact", api.Fields{"last_name": "Costa"})
		for cause, module := range map[string][]byte{
			"crashed":                                    wasmtest.Module(wasmtest.Trap, ""),
			"output is invalid":                          wasmtest.Reply("{"),
			"no permission to write account.name":        writingModule(createLead, setOnAccount("name", "Hook")),
			"no permission to create records of account": writingModule(`{"op":"create","entity":"account"}`),
			"no permission to read user.email":           wasmtest.Echo(`{"entity":"user","field":"email","value":"a@example.com"}`),
			"no permission to read account.phone":        wasmtest.Echo(`{"entity":"account","field":"phone","value":"1"}`),
		} {
			must(t, installPlugin(t, master.Client, accountPlugin, module))
			_, err := master.Client.Records().Patch(ctx, "account", hookedAccount, "", api.Fields{"name": "After"}, 0)
			wantPluginError(t, err, api.CodePluginFailed, cause)
			if list, err := master.Client.Plugins().List(ctx); err != nil || !strings.Contains(list[0].LastError, cause) {
				t.Errorf("got %+v, %v, want the last error %q", list, err, cause)
			}
		}
		must(t, installPlugin(t, master.Client, strings.Replace(accountPlugin, "{entity: account", "{entity: lead", 1), writingModule(createLead)))
		_, err := master.Client.Records().Create(ctx, "lead", api.Fields{"last_name": "First"}, 0)
		wantPluginError(t, err, api.CodePluginFailed, "chain")
		_, err = master.Client.Plugins().Panel(ctx, "p", "info", "account", hookedAccount)
		wantPluginError(t, err, api.CodePluginFailed, "from a panel")
		master.WantCount(t, "account", `name == "Before"`, 1)
		master.WantCount(t, "lead", "", 0)

		must(t, installPlugin(t, master.Client, `permissions: {account: {read: [name]}, contact: {}}
hooks: [{entity: account, events: [create, update], fields: [name]}, {entity: contact, events: [update, delete]}]`, wasmtest.Module(wasmtest.Trap, "")))
		_, err = master.Client.Records().Delete(ctx, "contact", contact, "", 0)
		servertest.WantCode(t, err, api.CodePluginFailed)
		_, err = master.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "Request"})
		must(t, err)
		_, err = createAccountAs(t, master, app.Caller{Actor: app.ClusterActor}, "C")
		must(t, err)
		master.Patch(t, "account", hookedAccount, api.Fields{"description": "not a field of the hook"})
		_, err = master.Client.Plugins().SetEnabled(ctx, "p", false)
		must(t, err)
		master.Patch(t, "account", hookedAccount, api.Fields{"name": "After"})
	})
}

func TestPlugin_IsLimitedToTheUsersPermissions(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, _ := servertest.NewPair(t)
		servertest.Eventually(t, master.Keys().CheckCanEncrypt)
		_, service := master.AddUser(t, "service", "lisbon")
		owner, sales := master.AddUser(t, "sales", "lisbon")
		master.Create(t, "account", api.Fields{
			"id": hookedAccount, "name": "N", "territory": "iberia", "owner": owner,
			"payment_terms": "T", "legal_name": "L", "tax_id": "X",
		})
		for _, query := range []string{"", `{"entity":"account","field":"name","value":"N"}`} {
			must(t, installPlugin(t, master.Client, accountPlugin, wasmtest.Echo(query)))
			for cl, want := range map[*client.Client]string{sales: `'name':'N','payment_terms':'T'}`, service: `'name':'N'}`} {
				_, err := cl.Plugins().Panel(ctx, "p", "info", "account", hookedAccount)
				wantPluginError(t, err, api.CodePluginRejected, `{'id':'`+hookedAccount+`',`+want)
			}
		}
		master.Create(t, "service_level", api.Fields{"code": "gold"})
		must(t, installPlugin(t, master.Client, accountPlugin, writingModule(setOnAccount("service_level", "gold"))))
		_, err := sales.Records().Patch(ctx, "account", hookedAccount, "", api.Fields{"name": "M"}, 0)
		wantPluginError(t, err, crm.CodeForbidden, "plug-in p")
		_, err = service.Plugins().RunAction(ctx, "p", "go", "account", hookedAccount, 0)
		wantPluginError(t, err, crm.CodeForbidden, "plug-in p")
		servertest.WantCode(t, installPlugin(t, sales, accountPlugin, writingModule()), crm.CodeForbidden)
		if list, err := service.Plugins().List(ctx); err != nil || list[0].Permissions != nil || len(list[0].Actions) != 1 {
			t.Errorf("got %+v, %v, want the action without the permissions", list, err)
		}
	})
}

func TestPlugin_InstallUpgradeAndRemove(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := servertest.NewPair(t)
		const manifest = `entities: [{name: machine, fields: [{name: serial, kind: text}]}]
permissions: {machine: {}}
hooks: [{entity: machine, events: [create]}]`
		create := func() error {
			branch.CatchUp(t)
			_, err := branch.Client.Records().Create(ctx, "machine", api.Fields{"serial": "1"}, 0)
			return err
		}
		servertest.WantCode(t, installPlugin(t, master.Client, manifest, []byte("not a module")), crm.CodeInvalid)
		servertest.WantCode(t, create(), crm.CodeUnknownEntity)

		padding := make([]byte, 100<<10)
		rand.Read(padding)
		must(t, installPlugin(t, master.Client, manifest, wasmtest.Module(wasmtest.Const(0)+wasmtest.Const(2)+wasmtest.CallOutput, "{}"+string(padding))))
		must(t, create())
		must(t, installPlugin(t, master.Client, manifest, wasmtest.Reply(`{"reject":"second version"}`)))
		wantPluginError(t, create(), api.CodePluginRejected, "second version")
		must(t, branch.Blobs().Collect(ctx))
		if got := branch.StoredBlobs(t); len(got) != 1 {
			t.Errorf("the branch has the packages %v, want only the second version", got)
		}
		newBranch := master.AddRelay(t)
		newBranch.CatchUp(t)
		_, err := newBranch.Client.Records().Create(ctx, "machine", api.Fields{"serial": "1"}, 0)
		wantPluginError(t, err, api.CodePluginRejected, "second version")

		servertest.WantCode(t, installPlugin(t, branch.Client, manifest, writingModule()), crm.CodeNotFound)
		_, err = branch.Backend().Commit(ctx, crm.Request{Actor: "admin", Intent: "plugin.install",
			Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityPlugin, Record: branch.App().NewID()}}})
		servertest.WantCode(t, err, crm.CodeForbidden)

		must(t, master.Client.Plugins().Remove(ctx, "p"))
		must(t, create())
		branch.WantCount(t, "machine", "", 2)
		must(t, installPlugin(t, master.Client, manifest, writingModule()))
	})
}

func TestPlugin_ChangesOnlyItsOwnDefinitions(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, _ := servertest.NewPair(t)
		for _, step := range []struct{ plugin, entity, want string }{
			{"a", "account, fields: [{name: extra, kind: text, required: true}]", "own entities"},
			{"a", "account, fields: [{name: extra, kind: text}]", ""},
			{"b", "account, fields: [{name: extra, kind: text}]", ""},
			{"b", "account, fields: [{name: extra, max: 2}]", "does not own"},
			{"a", "account, fields: [{name: extra, max: 2}]", ""},
			{"a", "account, fields: [{name: extra, required: true}]", "own entities"},
			{"a", "machine, fields: [{name: serial, kind: text, required: true}]", ""},
			{"b", "machine, label: Device", "does not own"},
			{"a", "machine, label: Device", ""},
		} {
			pkg, err := plugin.Pack(fmt.Appendf(nil, "{name: %s, version: 1.0.0, entities: [{name: %s}]}", step.plugin, step.entity), writingModule())
			must(t, err)
			if _, err = master.Client.Plugins().Install(t.Context(), bytes.NewReader(pkg), false); step.want == "" {
				must(t, err)
			} else {
				wantPluginError(t, err, crm.CodeInvalid, step.want)
			}
		}
	})
}

func TestPlugin_DryRunLoadsTheModule(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, _ := servertest.NewPair(t)
		pkg, err := plugin.Pack([]byte("{name: p, version: 1.0.0}"), nil)
		must(t, err)
		_, err = master.Client.Plugins().Install(t.Context(), bytes.NewReader(pkg), true)
		wantPluginError(t, err, crm.CodeInvalid, "cannot load the module")
	})
}

func TestPlugin_StopsGoCode(t *testing.T) {
	if testing.Short() {
		t.Skip("compiles a Go module")
	}
	dir := filepath.Join(t.TempDir(), "bad")
	must(t, plugin.NewProject(dir, "vat"))
	must(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(`package main
import ("os"; "example.com/bad/kit")
var kept [][]byte
func main() {}
func init() {
	kit.Hook("account", func(c *kit.Call) (err error) {
		switch c.Record.Text("eu_vat_number") {
		case "loop": for {}
		case "allocate": for { kept = append(kept, make([]byte, 40<<20)) }
		case "panic": panic("no luck")
		case "exit": os.Exit(0)
		case "file": _, err = os.ReadDir("/")
		}
		return err
	})
}`), 0o600))
	_, pkg, err := gobuild.Build(t.Context(), dir, t.Output())
	must(t, err)
	for _, interpret := range []bool{false, true} {
		n := servertest.NewMaster(t, func(_ *config.Settings, env *config.Env) { env.InterpretPlugins = interpret })
		_, err = n.Client.Plugins().Install(t.Context(), bytes.NewReader(pkg), false)
		must(t, err)
		for input, want := range map[string]string{
			"loop":     "time limit",
			"allocate": "memory limit",
			"panic":    "panic: no luck",
			"exit":     "exit_code",
			"file":     "open /",
		} {
			_, err := n.Client.Records().Create(t.Context(), "account", api.Fields{"name": "Bad", "eu_vat_number": input}, 0)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s, interpreter %t: got %v, want %q", input, interpret, err, want)
			}
			n.Create(t, "account", api.Fields{"name": "Good", "eu_vat_number": "good"})
		}
		n.WantCount(t, "account", `name == "Bad"`, 0)
	}
}

func createAccountAs(t *testing.T, n *servertest.Node, c app.Caller, name string) (crm.Receipt, error) {
	return n.App().Write(t.Context(), c, app.Local, func(rd *store.Reader, req *crm.Request) error {
		e := rd.Schema().Entity("account")
		cells := []crm.Input{{Field: e.Field("name").ID, Value: crm.TextValue(name)}}
		req.Intent, req.Ops = "test", []crm.Op{{Kind: crm.OpCreate, Entity: e.ID, Record: n.App().NewID(), Cells: cells}}
		return nil
	})
}
