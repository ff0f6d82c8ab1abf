package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/demo/sample"
)

const planNextStep = `{name: plan, entity: opportunity, trigger: {type: created}, steps: [{type: update, set: {next_step: Call back}}]}`

const companyCurrency = `{"entities": [{"name": "exchange_rate", "fields": [{"name": "base", "default": "` + sample.BaseCurrency + `"}]}]}`

// staffRoles are given to the users in turn.
var staffRoles = []string{"sales", "service", "sales", "billing", "sales"}

// A workplace is a branch in its own process, with its master, its users and the sample company's customers.
type workplace struct {
	cluster
	branch    *child
	cgroup    memoryCgroup   // of the branch; zero if it has none
	operator  *client.Client // at the branch
	schema    *crm.Schema
	script    map[string][]dayStep // by role
	staff     []employee
	records   int
	customers []dayCustomer
	withCase  []dayCustomer
	debtors   []dayCustomer // those with an unpaid invoice
}

type employee struct {
	number      int
	id          crm.RecordID
	role, token string
}

// A dayCustomer is an account and the records of it that users open. word and surname are escaped for a query.
type dayCustomer struct {
	account, contact, supportCase, invoice crm.RecordID
	word, surname                          string
}

func (w *workplace) close() (err error) {
	if w.branch != nil {
		err = w.branch.stop()
	}
	return errors.Join(err, w.cgroup.remove(), w.cluster.close())
}

// limitMemory creates the branch's control group. The program's pages are in the page cache already and would not count
// against the group, so its size is deducted.
func (w *workplace) limitMemory() error {
	program, err := os.Stat("/proc/self/exe")
	if err == nil {
		w.cgroup, err = newMemoryCgroup(workdayMiB<<20 - program.Size())
	}
	return err
}

func (w *workplace) open(ctx context.Context, records, users int) (err error) {
	w.schema, err = crm.NewSchema(1, catalog.Entities()...)
	if err := errors.Join(err, json.Unmarshal(workdayScript, &w.script), w.startMasters(ctx, 1, localHost)); err != nil {
		return err
	}
	hq, err := w.members[0].client()
	if err := errors.Join(err, w.createTerritories(ctx), w.createSite(ctx, siteName)); err != nil {
		return err
	}
	var currency schemadiff.Spec
	if err := json.Unmarshal([]byte(companyCurrency), &currency); err != nil {
		return err
	}
	if _, err := hq.Schema().Apply(ctx, currency, false); err != nil {
		return err
	}
	if err := w.createStaff(ctx, hq, users); err != nil {
		return err
	}
	if err := w.createCustomers(ctx, records); err != nil {
		return err
	}
	if len(w.withCase) == 0 || len(w.debtors) == 0 {
		return fmt.Errorf("%d records include no case or no unpaid invoice: raise -records", records)
	}
	if err := (workflowNode{api: hq}).apply(ctx, planNextStep); err != nil {
		return err
	}
	if err := w.startBranchProcess(ctx); err != nil {
		return err
	}
	return w.checkScript(ctx)
}

func (w *workplace) createStaff(ctx context.Context, hq *client.Client, users int) error {
	for i := range max(users, len(staffRoles)) {
		e := employee{number: i, id: recordID(catalog.User, i+1), role: staffRoles[i%len(staffRoles)]}
		fields := api.Fields{
			"id": e.id.String(), "name": fmt.Sprint("User ", i), "email": fmt.Sprintf("user%d@example.com", i),
			"roles": []string{e.role}, "site": siteName,
		}
		if err := create(ctx, hq, "user", fields, "committed"); err != nil {
			return err
		}
		w.staff = append(w.staff, e)
	}
	return nil
}

// createCustomers loads accounts of the sample company until there are enough records.
func (w *workplace) createCustomers(ctx context.Context, records int) error {
	const minRecordsPerAccount = 40
	sites := []sample.Site{{Name: siteName, City: "Sydney", Territory: territoryCode(0)}} // as in the recording
	company, err := sample.NewCompany(42, 1+records/minRecordsPerAccount, sites, headOffice, time.Now())
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(64)
	commitAll := func(requests []crm.Request) error {
		for _, req := range requests {
			if _, err := w.commitOnLeader(ctx, req); err != nil {
				return err
			}
		}
		return nil
	}
	if err := commitAll(company.Shared()); err != nil {
		return err
	}
	for requests := range company.Accounts() {
		if w.records >= records || ctx.Err() != nil {
			break
		}
		w.addCustomer(requests)
		group.Go(func() error { return commitAll(requests) })
	}
	return group.Wait()
}

// addCustomer notes the records of an account, and changes the requests so that the benchmark's users own them.
func (w *workplace) addCustomer(requests []crm.Request) {
	var c dayCustomer
	var unpaid []crm.RecordID
	seller, agent := w.nextOwner("sales"), w.nextOwner("service")
	for _, op := range slices.Concat(mapSlice(requests, func(r crm.Request) []crm.Op { return r.Ops })...) {
		if op.Kind != crm.OpCreate {
			continue
		}
		w.records++
		owner := seller
		switch op.Entity {
		case catalog.Account:
			c.account, c.word = op.Record, url.QueryEscape(strings.Fields(w.cell(op, field.Name).Str())[0])
		case catalog.Contact:
			c.contact, c.surname = op.Record, url.QueryEscape(w.cell(op, field.LastName).Str())
		case catalog.Case:
			c.supportCase, owner = op.Record, agent
		case catalog.Invoice:
			if w.cell(op, field.Status).Str() == "issued" {
				unpaid = append(unpaid, op.Record)
			}
		case catalog.Payment, catalog.CreditNote:
			unpaid = slices.DeleteFunc(unpaid, func(id crm.RecordID) bool { return id == w.cell(op, field.Invoice).Link() })
		}
		if v := w.cell(op, field.Owner); !v.IsNull() {
			*v = crm.LinkValue(owner)
		}
	}
	w.customers = append(w.customers, c)
	if !c.supportCase.IsZero() {
		w.withCase = append(w.withCase, c)
	}
	for _, c.invoice = range unpaid {
		w.debtors = append(w.debtors, c)
	}
}

// cell returns the value that op gives a field, or a null value.
func (w *workplace) cell(op crm.Op, name string) *crm.Value {
	f := w.schema.EntityByID(op.Entity).Field(name)
	if i := slices.IndexFunc(op.Cells, func(c crm.Input) bool { return f != nil && c.Field == f.ID }); i >= 0 {
		return &op.Cells[i].Value
	}
	return new(crm.Value)
}

// nextOwner returns the user with a role who looks after the next customer. Only the required number of users own
// records, so that trying more users does not leave each with fewer.
func (w *workplace) nextOwner(role string) crm.RecordID {
	owners := slices.Clone(w.staff[:min(len(w.staff), requiredUsers)])
	owners = slices.DeleteFunc(owners, func(e employee) bool { return e.role != role })
	return owners[len(w.customers)%len(owners)].id
}

// customerFor returns a random customer who has the records that a step needs.
func (w *workplace) customerFor(random *rand.Rand, s dayStep) dayCustomer {
	switch {
	case s.mentions("invoice"):
		return oneOf(random, w.debtors)
	case s.mentions("case"):
		return oneOf(random, w.withCase)
	}
	return oneOf(random, w.customers)
}

// startBranchProcess bootstraps the branch, restarts it in its own process, and gives each user a token there.
func (w *workplace) startBranchProcess(ctx context.Context) (err error) {
	if _, err := w.startBranch(ctx, siteName, nil); err != nil {
		return err
	}
	if err := w.members[1].stop(); err != nil {
		return err
	}
	settings := w.members[1].settings
	settings.ReadQuota = config.Default().ReadQuota // no user may reach it
	if err := evictFiles(settings.Dir); err != nil {
		return err
	}
	if w.branch, _, err = startChild(ctx, settings, "account?limit=1", "", w.cgroup.launcher()...); err != nil {
		return err
	}
	w.operator = &client.Client{BaseURL: strings.TrimSuffix(w.branch.baseURL, "/api/v1/"), Token: w.branch.token}
	for i, e := range w.staff {
		token, err := w.operator.Users().CreateToken(ctx, "user", e.id.String())
		if err != nil {
			return err
		}
		w.staff[i].token = token.Token
	}
	return nil
}

// checkScript runs every step without other load. It fails if the recording no longer fits the API.
func (w *workplace) checkScript(ctx context.Context) error {
	var errs []error
	for _, e := range w.staff[:len(staffRoles)] {
		for _, s := range w.script[e.role] {
			t := w.newTab(e, new(dayLog))
			t.act(ctx, s, time.Now())
			if t.close(); t.log.firstFailure != nil {
				errs = append(errs, fmt.Errorf("%s, %s: %w", e.role, s.Name, t.log.firstFailure))
			}
		}
	}
	return errors.Join(errs...)
}
