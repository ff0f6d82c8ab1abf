package server_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
)

// TestOfflineTasks does a branch's ordinary tasks with the built-in roles: offline, and again after an offline restart.
// Run it with -v to see the table. Only workflows may wait for the masters.
func TestOfflineTasks(t *testing.T) {
	t.Run("manager unlocks", func(t *testing.T) {
		servertest.InVirtualTime(t, func(t *testing.T) { checkOfflineTasks(t, config.TPMOff) })
	})
	t.Run("TPM unlocks", func(t *testing.T) {
		tpm := newSoftwareTPM(t)
		servertest.InVirtualTime(t, func(t *testing.T) { checkOfflineTasks(t, tpm.socket()) })
	})
}

func checkOfflineTasks(t *testing.T, tpm string) {
	o := newOfflineOffice(t, tpm)
	o.branch.Disconnect(t)
	offline := o.doTasks("monday")
	restartWithoutSealing(t, o.branch)
	if locked := sealedKeysOf(t, o.branch).Locked; locked != (tpm == config.TPMOff) {
		t.Fatalf("locked is %t with the TPM %s", locked, tpm)
	} else if locked {
		o.staff["service"].signIn(http.StatusServiceUnavailable, nextCode(o.apps["service"]))
		o.staff["manager"].signIn(http.StatusCreated, nextCode(o.apps["manager"]))
	}
	restarted := o.doTasks("tuesday")

	var text strings.Builder
	var worked [2]int
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\nTask\tOffline\tAfter a restart")
	for i, task := range offline {
		fmt.Fprint(table, "\n", task.name)
		for column, err := range []error{task.err, restarted[i].err} {
			if err == nil {
				worked[column]++
				fmt.Fprint(table, "\tyes")
			} else if fmt.Fprint(table, "\tno"); !strings.HasPrefix(task.name, "Workflow") {
				t.Errorf("%s, after %d restarts: %v", task.name, column, err)
			}
		}
	}
	fmt.Fprintf(table, "\nOf %d\t%d\t%d", len(offline), worked[0], worked[1])
	must(t, table.Flush())
	t.Log(&text)

	o.branch.Reconnect(t)
	o.branch.Sync(t, o.hq)
	o.hq.WantCount(t, "review", `kind != "alert"`, 0)
	o.hq.WantCount(t, "payment", "", 4)
	for _, task := range slices.Concat(offline, restarted) {
		if strings.HasPrefix(task.name, "Workflow") {
			servertest.Eventually(t, task.do)
		}
	}
}

// An offlineOffice is a branch with one user for each role.
type offlineOffice struct {
	t             *testing.T
	hq, branch    *servertest.Node
	staff         map[string]*siteBrowser // by role, like ids and apps
	ids           map[string]string
	apps          map[string]auth.TOTP
	recoveryCodes []string // of the service user
	customer      string   // an account from head office
	brochure      testFile
}

func newOfflineOffice(t *testing.T, tpm string) *offlineOffice {
	o := &offlineOffice{t: t, hq: servertest.NewMaster(t),
		staff: map[string]*siteBrowser{}, ids: map[string]string{}, apps: map[string]auth.TOTP{}}
	must(t, taskError(o.hq.Client.Territories().Add(t.Context(), "iberia", "Iberia", 0)))
	secondDisk := t.TempDir()
	o.branch = o.hq.AddBranch(t, "lisbon", "iberia", func(s *config.Settings, _ *config.Env) { s.TPM, s.Backup.Target = tpm, secondDisk })
	delegation := api.SiteSettings{DelegatedRoles: &[]string{"sales", "billing"}}
	must(t, taskError(o.hq.Client.Sites().Update(t.Context(), "lisbon", api.SiteChange{SiteSettings: delegation}, 0)))
	for _, role := range []string{"admin", "manager", "service", "sales", "billing", "shipping"} {
		o.ids[role] = addSiteUser(t, o.hq, role+"@example.com", role, "lisbon")
		o.staff[role] = newSiteBrowser(t, o.branch, role+"@example.com")
	}
	for _, role := range []string{"admin", "manager", "service"} {
		o.apps[role], o.recoveryCodes = newSiteBrowser(t, o.hq, role+"@example.com").enrollTOTP()
	}
	for _, day := range []string{"monday", "tuesday"} {
		o.ids[day] = addSiteUser(t, o.hq, day+"@example.com", "sales", "lisbon")
	}
	o.customer = o.hq.Create(t, "account", api.Fields{"name": "Zanzibar Winery", "territory": "iberia", "tax_id": "PT500100200"})
	o.brochure = attachRandom(t, o.hq, "account", o.customer, 100)
	o.hq.ApplyWorkflow(t, `{name: route, entity: lead, trigger: {type: created}, steps: [{type: assign, to: [manager@example.com]}]}`)
	o.hq.ApplyWorkflow(t, `{name: approve, entity: opportunity, trigger: {type: created},
  steps: [{type: approval, to: ["role:manager"], subject: "Approve {{ name }}", duration: 3d}]}`)
	o.branch.Sync(t, o.hq)
	o.branch.AwaitBlob(t, o.brochure.ID, blobsync.Available)
	awaitSealed(t, o.branch, 2)
	return o
}

// as returns a client that uses the browser session of a role's user.
func (o *offlineOffice) as(role string) *client.Client {
	return &client.Client{BaseURL: o.branch.Client.BaseURL, HTTP: &o.staff[role].http}
}

// create sets id unless it is nil.
func (o *offlineOffice) create(id *string, role, entity string, fields api.Fields) error {
	out, err := o.as(role).Records().Create(o.t.Context(), entity, fields, 0)
	if err == nil && id != nil {
		*id = out.Item.ID
	}
	return err
}

func (o *offlineOffice) patch(role, entity, id string, fields api.Fields) error {
	return taskError(o.as(role).Records().Patch(o.t.Context(), entity, id, "", fields, 0))
}

// shows returns nil if the response to a GET request contains want.
func (o *offlineOffice) shows(role, path, want string) error {
	status, text := o.staff[role].call("GET", path, "")
	return taskResult(status == http.StatusOK && strings.Contains(text, want), text, nil)
}

func (b *siteBrowser) trySignIn(password, code string) error {
	status, text := b.call("POST", "session", fmt.Sprintf(`{"email":%q,"password":%q,"code":%q}`, b.email, password, code))
	return taskResult(status == http.StatusCreated, text, nil)
}

func taskError[T any](_ T, err error) error { return err }

func taskResult(ok bool, got any, err error) error {
	if !ok && err == nil {
		return fmt.Errorf("unexpected result: %.500v", got)
	}
	return err
}

type offlineTask struct {
	name string
	do   func() error
	err  error
}

// doTasks does the tasks in order, with records that are named after day.
func (o *offlineOffice) doTasks(day string) (tasks []offlineTask) {
	task := func(name string, do func() error) { tasks = append(tasks, offlineTask{name, do, do()}) }
	var account string
	o.signInTasks(task)
	task("New account", func() error { return o.create(&account, "sales", "account", api.Fields{"name": "Shop " + day}) })
	o.salesTasks(task, day, account)
	o.customerTasks(task, day, account)
	o.managerTasks(task, day)
	return tasks
}

func (o *offlineOffice) signInTasks(task func(string, func() error)) {
	withPassword := func(role string) error { return o.staff[role].trySignIn(sitePassword, "") }
	withApp := func(role string) error { return o.staff[role].trySignIn(sitePassword, nextCode(o.apps[role])) }
	task("Password sign-in", func() error {
		return errors.Join(withPassword("sales"), withPassword("billing"), withPassword("shipping"))
	})
	task("Staff recovery code", func() error {
		o.recoveryCodes = o.recoveryCodes[1:]
		return o.staff["service"].trySignIn(sitePassword, o.recoveryCodes[0])
	})
	task("Authenticator sign-in", func() error { return errors.Join(withApp("service"), withApp("manager")) })
	task("Admin with authenticator", func() error { return withApp("admin") })
}

func (o *offlineOffice) salesTasks(task func(string, func() error), day, account string) {
	ctx, today, all := o.t.Context(), time.Now().Format(time.DateOnly), api.ConvertDocumentRequest{}
	var lead, product, order, invoice string
	task("Lead, opportunity", func() error {
		return errors.Join(o.create(&lead, "sales", "lead", api.Fields{"last_name": day}),
			o.create(nil, "sales", "opportunity", api.Fields{"name": day, "account": account, "close_date": today}))
	})
	servertest.PassTime(5 * time.Second)
	task("Workflow assignment", func() error { return o.shows("manager", "lead/"+lead, o.ids["manager"]) })
	task("Workflow approval request", func() error { return o.shows("manager", "notifications", "Approve "+day) })
	task("Funnel insight", func() error { return o.shows("manager", "analytics/funnel", "stages") })
	task("New product", func() error { return o.create(&product, "manager", "product", api.Fields{"code": day, "name": day}) })
	task("Order", func() error {
		err := o.create(&order, "sales", "order", api.Fields{"account": account, "order_date": today})
		line := api.Fields{"order": order, "line_number": 1, "product": product, "quantity": "3", "unit_price": "10 EUR"}
		return errors.Join(err, o.create(nil, "sales", "order_line", line), o.patch("sales", "order", order, api.Fields{"status": "confirmed"}))
	})
	task("Shipment", func() error { return taskError(o.as("shipping").Sales().Ship(ctx, order, all, 0)) })
	task("Invoice", func() error {
		out, err := o.as("billing").Sales().Invoice(ctx, order, all, 0)
		if err == nil {
			invoice = out.Items[0].ID
		}
		return err
	})
	task("Invoice PDF", func() error {
		pdf, err := o.as("billing").Documents().PDF(ctx, "invoice", invoice, "")
		return taskResult(strings.HasPrefix(string(pdf), "%PDF"), string(pdf), err)
	})
	payment := api.Fields{"invoice": invoice, "payment_date": today, "amount": "5 EUR", "method": "cash"}
	task("Cash payment", func() error { return o.create(nil, "billing", "payment", payment) })
	payment["method"], payment["card_tail"], payment["amount"] = "card", "4242", "6 EUR"
	task("Payment with card digits", func() error { return o.create(nil, "billing", "payment", payment) })
	task("Credit note", func() error {
		return taskError(o.as("billing").Sales().Credit(ctx, invoice, api.ConvertDocumentRequest{Lines: api.Fields{"1": 1}}, 0))
	})
}

func (o *offlineOffice) customerTasks(task func(string, func() error), day, account string) {
	ctx, sales := o.t.Context(), o.as("sales")
	var ticket, contact string
	task("Search", func() error { return o.shows("sales", "search?q=zanzibar", o.customer) })
	task("Duplicate search", func() error {
		found, err := sales.Duplicates().Find(ctx, "account", api.Fields{"name": "Zanzibar Winery"})
		return taskResult(len(found.Items) == 1, found, err)
	})
	task("Enter tax ID", func() error { return o.patch("sales", "account", account, api.Fields{"tax_id": "PT-" + day}) })
	task("Reveal encrypted value", func() error {
		value, err := o.as("admin").Records().Reveal(ctx, "account", o.customer, "tax_id", "tax return")
		return taskResult(value == "PT500100200", value, err)
	})
	task("Open head office attachment", func() error {
		var content strings.Builder
		err := sales.Files().Download(ctx, o.brochure.Owner.String(), &content)
		return taskResult(content.String() == string(o.brochure.content), &content, err)
	})
	task("Attach a file", func() error {
		info := client.FileInfo{Name: "note.txt", Size: int64(len(day)), ModifiedAt: time.Now()}
		return taskError(sales.Files().Attach(ctx, "account", account, info, strings.NewReader(day)))
	})
	task("New case", func() error {
		return o.create(&ticket, "service", "case", api.Fields{"subject": day, "account": account})
	})
	task("Manual assignment", func() error { return o.patch("manager", "case", ticket, api.Fields{"owner": o.ids["sales"]}) })
	task("Notifications", func() error { return o.shows("sales", "notifications", ticket) })
	task("Email (queued)", func() error {
		draft, err := sales.Emails().Create(ctx, api.NewEmail{Entity: "account", Record: account, To: []string{"eva@shop.example"}, Subject: day, Text: day})
		if err != nil {
			return err
		}
		return taskError(sales.Emails().Send(ctx, draft.ID))
	})
	task("Portal invitation and sign-in", func() error {
		err := o.create(&contact, "sales", "contact", api.Fields{"last_name": day, "account": account, "email": day + "@shop.example"})
		invitation, inviteErr := sales.Customers().Invite(ctx, contact)
		_, link, _ := strings.Cut(invitation.URL, "=")
		resp, postErr := http.Post(sales.BaseURL+"/portal/api/v1/session", "application/json", strings.NewReader(`{"link":"`+link+`"}`))
		must(o.t, postErr)
		return taskResult(resp.StatusCode == http.StatusCreated, resp.Status, errors.Join(err, inviteErr, resp.Body.Close()))
	})
	task("Import", func() error {
		job, err := sales.Imports().Upload(ctx, "accounts.csv", strings.NewReader("name,tax_id\nImported "+day+",ES-"+day+"\n"))
		err = errors.Join(err, taskError(sales.Imports().Start(ctx, job.ID, api.ImportSpec{Entity: "account"}, false)))
		servertest.PassTime(5 * time.Second)
		return errors.Join(err, o.shows("sales", "account", "Imported "+day))
	})
	task("Export", func() error { return o.shows("manager", "export?entity=account", "Shop "+day) })
}

func (o *offlineOffice) managerTasks(task func(string, func() error), day string) {
	ctx, users := o.t.Context(), o.as("manager").Users()
	clerk := newSiteBrowser(o.t, o.branch, day+"@example.com")
	o.staff["new"] = newSiteBrowser(o.t, o.branch, "new."+day+"@example.com")
	var hired string
	task("Forgotten password", func() error {
		return errors.Join(users.SetPassword(ctx, o.ids[day], resetPassword), clerk.trySignIn(resetPassword, ""))
	})
	task("Fire someone", func() error {
		err := o.patch("manager", "user", o.ids[day], api.Fields{"active": false})
		return taskResult(clerk.trySignIn(resetPassword, "") != nil, "still signs in", err)
	})
	task("New hire with a role", func() error {
		fields := api.Fields{"name": "Rui", "email": o.staff["new"].email, "site": "lisbon", "roles": []string{"sales"}}
		if err := o.create(&hired, "manager", "user", fields); err != nil {
			return err
		}
		return errors.Join(users.SetPassword(ctx, hired, sitePassword), o.staff["new"].trySignIn(sitePassword, ""),
			o.shows("new", "account", o.customer))
	})
	task("Change a role", func() error {
		onlyBilling := api.Fields{"credit_limit": fmt.Sprint(len(day), "000 EUR")}
		return errors.Join(o.patch("manager", "user", hired, api.Fields{"roles": []string{"billing"}}),
			o.patch("new", "account", o.customer, onlyBilling))
	})
	task("Back up unsynced edits", func() error { return o.secondCopyHas("Shop " + day) })
}

// secondCopyHas imports the branch's second copy into a clone of head office, and looks for an account there.
func (o *offlineOffice) secondCopyHas(account string) error {
	t := o.t
	servertest.PassTime(time.Second)
	s := o.hq.Settings
	s.Dir = filepath.Join(t.TempDir(), "clone")
	o.hq.Stop()
	defer o.hq.Restart(t)
	must(t, datadir.CopyTree(o.hq.Settings.Dir, s.Dir))
	clone := servertest.Start(t, s)
	defer clone.Stop()
	servertest.Eventually(t, clone.App().Ready)
	disk := os.DirFS(o.branch.Settings.Backup.Target)
	folders, err := client.FindCopies(disk)
	if len(folders) != 1 {
		return taskResult(false, folders, err)
	}
	if _, err := clone.Client.Backups().Import(t.Context(), disk, folders[0], time.Time{}); err != nil {
		return err
	}
	found, _, err := clone.Client.Records().Page(t.Context(), "account", client.Query{Filter: fmt.Sprintf("name == %q", account)})
	return taskResult(len(found.Items) == 1, found, err)
}
