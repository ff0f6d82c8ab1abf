package server

import (
	"bytes"
	"crypto/rand"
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
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := newPair(t)
		eventually(t, branch.keys.CheckCanEncrypt)
		must(t, installPlugin(t, master.api, accountPlugin, writingModule(setOnAccount("description", "hook"), createLead)))
		catchUp(t, branch)
		testFile{ID: storedBlobs(t, master)[0]}.await(t, blobsync.Available, branch)
		master.stop()
		branch.stop()
		branch = startNode(t, branch.settings)
		wantRuns := func(n int) { t.Helper(); wantCount(t, branch, "lead", `last_name == "Hooked"`, n) }

		callTwice(t, branch, "key", func(cl *client.Client) (any, error) {
			out, err := cl.Records().Create(ctx, "account", api.Fields{"id": hookedAccount, "name": "Hooked", "description": "user"}, 0)
			return out.Seq, err
		})
		wantRuns(1)
		master = startNode(t, master.settings)
		eventually(t, func() error {
			_, _, err := master.api.Records().Get(ctx, "account", hookedAccount, client.ReadOptions{})
			return err
		})
		catchUp(t, branch)
		wantCount(t, master, "account", `description == "hook"`, 1)
		wantRuns(1)

		var preview api.MutationPreview
		patch := crm.OpJSON{Op: "patch", Entity: "account", Record: hookedAccount, Fields: setField("name", "B")}
		must(t, branch.api.Do(ctx, "POST", "/api/v1/mutations/preview", map[string]any{"ops": []crm.OpJSON{patch}}, &preview))
		if len(preview.Records) != 2 {
			t.Errorf("the preview has %s, want the account and a lead", preview.Records)
		}
		branch.mustPatch(t, "account", hookedAccount, api.Fields{"name": "B", "tags": map[string][]string{"add": {"x"}}}) // two ops
		wantRuns(2)
		_, err := branch.api.Records().Undo(ctx, api.UndoRequest{}, 0)
		must(t, err)
		wantRuns(1)

		eventually(t, branch.keys.CheckCanEncrypt)
		importOldAccounts(t, branch, "P", 2)
		wantRuns(3)
		job := runMassUpdate(t, branch.api, descriptionUpdate("P"))
		wantRuns(5)
		runMassUpdate(t, branch.api, undoOf(job))
		wantRuns(5)
		_, err = branch.api.Plugins().RunAction(ctx, "p", "go", "account", hookedAccount, 0)
		must(t, err)
		wantRuns(6)
		master.applyWorkflow(t, `{name: w, entity: account, trigger: {type: created, condition: name == "W"},
			steps: [{type: update, set: {rating: hot}}, {type: plugin, plugin: p, action: go}]}`)
		awaitRuns(t, branch.api, "account", branch.mustCreate(t, "account", api.Fields{"name": "W"}), "w done update plugin")
		wantCount(t, master, "lead", `last_name == "Hooked"`, 9) // for the new account and each step

		must(t, installPlugin(t, master.api, accountPlugin, wasmtest.Reply(`{"reject":"no"}`)))
		catchUp(t, branch)
		wantJob(t, branch.jobs, importCSV(t, branch.jobs, accountImport, "external_id,name\nR,R\n"), api.JobDone, api.JobCounts{Failed: 1}, "2 plugin_rejected")

		must(t, installPlugin(t, master.api, accountPlugin, wasmtest.Module(wasmtest.Trap, "")))
		catchUp(t, branch)
		wantJob(t, branch.jobs, importCSV(t, branch.jobs, accountImport, "external_id,name\nS,S\nT,T\n"), api.JobStopped, api.JobCounts{})

		must(t, installPlugin(t, master.api, accountPlugin, wasmtest.Echo("")))
		_, err = createAccount(t, master, app.Caller{Actor: "workflow:w", Channel: app.Workflow}, false, map[string]string{"name": "X"})
		wantPluginError(t, err, api.CodePluginRejected, "'actor':'workflow:w'")
	})
}

func TestPlugin_ChangeAppliesWhenItsPackageHasArrived(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := newPair(t)
		changeSite(t, master, branch, api.SiteChange{SiteSettings: api.SiteSettings{FileRateKbps: new(8)}})
		install := func(version string) testFile {
			padding := make([]byte, 15_000)
			rand.Read(padding)
			code, before := wasmtest.Const(0)+wasmtest.Const(15)+wasmtest.CallOutput, storedBlobs(t, master)
			must(t, installPlugin(t, master.api, accountPlugin, wasmtest.Module(code, `{"reject":"`+version+`"}`+string(padding))))
			catchUp(t, branch)
			added := slices.DeleteFunc(storedBlobs(t, master), func(id blob.ID) bool { return slices.Contains(before, id) })
			return testFile{ID: added[0]}
		}
		cutOffAndRestart := func() {
			master.stop()
			branch.stop()
			branch = startNode(t, branch.settings)
			must(t, branch.blobs.Collect(ctx))
		}
		create := func() error {
			_, err := createAccount(t, branch, app.Caller{Actor: "admin"}, false, map[string]string{"name": "Harbor"})
			return err
		}

		first := install("v1")
		if list, err := branch.api.Plugins().List(ctx); err != nil || !strings.Contains(list[0].LastError, "downloading") {
			t.Errorf("got %+v, %v, want a package that is downloading", list, err)
		}
		account := branch.mustCreate(t, "account", api.Fields{"name": "Before the first version"})
		first.await(t, blobsync.Available, branch)
		wantPluginError(t, create(), api.CodePluginRejected, "v1")

		second := install("v2")
		cutOffAndRestart()
		wantPluginError(t, create(), api.CodePluginRejected, "v1")
		_, err := branch.api.Plugins().RunAction(ctx, "p", "go", "account", account, 0)
		wantPluginError(t, err, api.CodePluginRejected, "v1")
		master = startNode(t, master.settings)
		second.await(t, blobsync.Available, branch)
		wantPluginError(t, create(), api.CodePluginRejected, "v2")

		must(t, os.Remove(second.path(branch)))
		cutOffAndRestart()
		wantCode(t, create(), crm.CodeUnavailable)
	})
}

func TestPlugin_FailureChangesNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, _ := newPair(t)
		master.mustCreate(t, "account", api.Fields{"id": hookedAccount, "name": "Before"})
		contact := master.mustCreate(t, "contact", api.Fields{"last_name": "Costa"})
		for cause, module := range map[string][]byte{
			"crashed":                                    wasmtest.Module(wasmtest.Trap, ""),
			"output is invalid":                          wasmtest.Reply("{"),
			"no permission to write account.name":        writingModule(createLead, setOnAccount("name", "Hook")),
			"no permission to create records of account": writingModule(`{"op":"create","entity":"account"}`),
			"no permission to read user.email":           wasmtest.Echo(`{"entity":"user","field":"email","value":"a@example.com"}`),
			"no permission to read account.phone":        wasmtest.Echo(`{"entity":"account","field":"phone","value":"1"}`),
		} {
			must(t, installPlugin(t, master.api, accountPlugin, module))
			_, err := master.api.Records().Patch(ctx, "account", hookedAccount, "", api.Fields{"name": "After"}, 0)
			wantPluginError(t, err, api.CodePluginFailed, cause)
			if list, err := master.api.Plugins().List(ctx); err != nil || !strings.Contains(list[0].LastError, cause) {
				t.Errorf("got %+v, %v, want the last error %q", list, err, cause)
			}
		}
		must(t, installPlugin(t, master.api, strings.Replace(accountPlugin, "{entity: account", "{entity: lead", 1), writingModule(createLead)))
		_, err := master.api.Records().Create(ctx, "lead", api.Fields{"last_name": "First"}, 0)
		wantPluginError(t, err, api.CodePluginFailed, "chain")
		_, err = master.api.Plugins().Panel(ctx, "p", "info", "account", hookedAccount)
		wantPluginError(t, err, api.CodePluginFailed, "from a panel")
		wantCount(t, master, "account", `name == "Before"`, 1)
		wantCount(t, master, "lead", "", 0)

		must(t, installPlugin(t, master.api, `permissions: {account: {read: [name]}, contact: {}}
hooks: [{entity: account, events: [create, update], fields: [name]}, {entity: contact, events: [update, delete]}]`, wasmtest.Module(wasmtest.Trap, "")))
		_, err = master.api.Records().Delete(ctx, "contact", contact, "", 0)
		wantCode(t, err, api.CodePluginFailed)
		_, err = master.api.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "Request"})
		must(t, err)
		_, err = createAccount(t, master, app.Caller{Actor: app.ClusterActor}, false, map[string]string{"name": "C"})
		must(t, err)
		master.mustPatch(t, "account", hookedAccount, api.Fields{"description": "not a field of the hook"})
		_, err = master.api.Plugins().SetEnabled(ctx, "p", false)
		must(t, err)
		master.mustPatch(t, "account", hookedAccount, api.Fields{"name": "After"})
	})
}

func TestPlugin_IsLimitedToTheUsersPermissions(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, _ := newPair(t)
		eventually(t, master.keys.CheckCanEncrypt)
		_, service := master.userWithRole(t, "service")
		owner, sales := master.userWithRole(t, "sales")
		master.mustCreate(t, "account", api.Fields{
			"id": hookedAccount, "name": "N", "territory": "iberia", "owner": owner,
			"payment_terms": "T", "legal_name": "L", "tax_id": "X",
		})
		for _, query := range []string{"", `{"entity":"account","field":"name","value":"N"}`} {
			must(t, installPlugin(t, master.api, accountPlugin, wasmtest.Echo(query)))
			for cl, want := range map[*client.Client]string{sales: `'name':'N','payment_terms':'T'}`, service: `'name':'N'}`} {
				_, err := cl.Plugins().Panel(ctx, "p", "info", "account", hookedAccount)
				wantPluginError(t, err, api.CodePluginRejected, `{'id':'`+hookedAccount+`',`+want)
			}
		}
		master.mustCreate(t, "service_level", api.Fields{"code": "gold"})
		must(t, installPlugin(t, master.api, accountPlugin, writingModule(setOnAccount("service_level", "gold"))))
		_, err := sales.Records().Patch(ctx, "account", hookedAccount, "", api.Fields{"name": "M"}, 0)
		wantPluginError(t, err, crm.CodeForbidden, "plug-in p")
		_, err = service.Plugins().RunAction(ctx, "p", "go", "account", hookedAccount, 0)
		wantPluginError(t, err, crm.CodeForbidden, "plug-in p")
		wantCode(t, installPlugin(t, sales, accountPlugin, writingModule()), crm.CodeForbidden)
		if list, err := service.Plugins().List(ctx); err != nil || list[0].Permissions != nil || len(list[0].Actions) != 1 {
			t.Errorf("got %+v, %v, want the action without the permissions", list, err)
		}
	})
}

func TestPlugin_InstallUpgradeAndRemove(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		ctx := t.Context()
		master, branch := newPair(t)
		const manifest = `entities: [{name: machine, fields: [{name: serial, kind: text}]}]
permissions: {machine: {}}
hooks: [{entity: machine, events: [create]}]`
		create := func() error {
			catchUp(t, branch)
			_, err := branch.api.Records().Create(ctx, "machine", api.Fields{"serial": "1"}, 0)
			return err
		}
		wantCode(t, installPlugin(t, master.api, manifest, []byte("not a module")), crm.CodeInvalid)
		wantCode(t, create(), crm.CodeUnknownEntity)

		padding := make([]byte, 100<<10)
		rand.Read(padding)
		must(t, installPlugin(t, master.api, manifest, wasmtest.Module(wasmtest.Const(0)+wasmtest.Const(2)+wasmtest.CallOutput, "{}"+string(padding))))
		must(t, create())
		must(t, installPlugin(t, master.api, manifest, wasmtest.Reply(`{"reject":"second version"}`)))
		wantPluginError(t, create(), api.CodePluginRejected, "second version")
		must(t, branch.blobs.Collect(ctx))
		if got := storedBlobs(t, branch); len(got) != 1 {
			t.Errorf("the branch has the packages %v, want only the second version", got)
		}
		newBranch := startRelay(t, master)
		catchUp(t, newBranch)
		_, err := newBranch.api.Records().Create(ctx, "machine", api.Fields{"serial": "1"}, 0)
		wantPluginError(t, err, api.CodePluginRejected, "second version")

		wantCode(t, installPlugin(t, branch.api, manifest, writingModule()), crm.CodeNotFound)
		_, err = branch.backend().Commit(ctx, crm.Request{Actor: "admin", Intent: "plugin.install",
			Ops: []crm.Op{{Kind: crm.OpCreate, Entity: crm.EntityPlugin, Record: branch.app.NewID()}}})
		wantCode(t, err, crm.CodeForbidden)

		must(t, master.api.Plugins().Remove(ctx, "p"))
		must(t, create())
		wantCount(t, branch, "machine", "", 2)
		must(t, installPlugin(t, master.api, manifest, writingModule()))
	})
}

func TestPlugin_ChangesOnlyItsOwnDefinitions(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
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
			if _, err = master.api.Plugins().Install(t.Context(), bytes.NewReader(pkg), false); step.want == "" {
				must(t, err)
			} else {
				wantPluginError(t, err, crm.CodeInvalid, step.want)
			}
		}
	})
}

func TestPlugin_DryRunLoadsTheModule(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, _ := newPair(t)
		pkg, err := plugin.Pack([]byte("{name: p, version: 1.0.0}"), nil)
		must(t, err)
		_, err = master.api.Plugins().Install(t.Context(), bytes.NewReader(pkg), true)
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
		s, env := newTestSettings(t, filepath.Join(t.TempDir(), "hq")), testEnv
		env.InterpretPlugins = interpret
		_, err := Init(t.Context(), InitOptions{Settings: s, Site: "hq"}, env)
		must(t, err)
		n := startNodeWithEnv(t, s, env)
		eventually(t, n.app.Ready)
		_, err = n.api.Plugins().Install(t.Context(), bytes.NewReader(pkg), false)
		must(t, err)
		for input, want := range map[string]string{
			"loop":     "time limit",
			"allocate": "memory limit",
			"panic":    "panic: no luck",
			"exit":     "exit_code",
			"file":     "open /",
		} {
			_, err := n.api.Records().Create(t.Context(), "account", api.Fields{"name": "Bad", "eu_vat_number": input}, 0)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s, interpreter %t: got %v, want %q", input, interpret, err, want)
			}
			n.mustCreate(t, "account", api.Fields{"name": "Good", "eu_vat_number": "good"})
		}
		wantCount(t, n, "account", `name == "Bad"`, 0)
	}
}
