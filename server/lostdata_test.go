package server_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app/fleet/health"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/lostdata"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/replica"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/server/recovery"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// A restoreDrill is a master and two branches that hold the same territory.
type restoreDrill struct {
	*testing.T
	hq, lisbon, porto *servertest.Node
	snapshot          string
	keys              *fieldcrypt.Ring
}

const untilCommitted = client.Wait(10 * time.Second)

func newRestoreDrill(t *testing.T) *restoreDrill {
	d, ctx := &restoreDrill{T: t}, t.Context()
	d.hq, d.lisbon = newPair(t)
	_, err := d.hq.Client.Territories().Add(ctx, "nordics", "Nordics", 0)
	must(t, err)
	_, err = d.hq.Client.Sites().Add(ctx, api.NewSite{Name: "porto", Territories: []string{"iberia"}}, 0)
	must(t, err)
	token, err := d.hq.Client.Nodes().Add(ctx, api.NewNode{Site: "porto"})
	must(t, err)
	s := servertest.Settings(t)
	_, err = server.Join(ctx, s, token.Token, servertest.Env())
	must(t, err)
	d.porto = servertest.Start(t, s)
	for _, n := range []*servertest.Node{d.hq, d.lisbon, d.porto} {
		servertest.Eventually(t, n.Keys().CheckCanEncrypt)
	}
	d.converge(d.lisbon, d.porto)
	return d
}

func (d *restoreDrill) create(n *servertest.Node, entity string, fields api.Fields) string {
	d.Helper()
	r, err := n.Client.Records().Create(d.Context(), entity, fields, untilCommitted)
	must(d.T, err)
	return r.Item.ID
}

func (d *restoreDrill) patch(n *servertest.Node, entity, id string, fields api.Fields) {
	d.Helper()
	rec, _, err := n.Client.Records().Get(d.Context(), entity, id, client.ReadOptions{})
	must(d.T, err)
	_, err = n.Client.Records().Patch(d.Context(), entity, id, rec.ETag, fields, 0)
	must(d.T, err)
}

func (d *restoreDrill) addPoints(n *servertest.Node, contact string, points int) {
	d.Helper()
	op := crm.OpJSON{Op: "counter-add", Entity: "contact", Record: contact, Fields: map[string]json.RawMessage{"points": fmt.Append(nil, points)}}
	_, err := n.Client.Records().Mutate(d.Context(), api.MutationRequest{Ops: []crm.OpJSON{op}}, 0)
	must(d.T, err)
}

func (d *restoreDrill) read(n *servertest.Node, fn func(*store.Reader) error) {
	d.Helper()
	_, err := n.Backend().Read(d.Context(), crm.Consistency{Level: crm.Local}, fn)
	must(d.T, err)
}

// converge waits until the branches have sent their edits and have the master's latest revision.
func (d *restoreDrill) converge(branches ...*servertest.Node) {
	d.Helper()
	servertest.Eventually(d.T, func() error {
		var points []string
		for _, n := range append(slices.Clone(branches), d.hq) {
			if n.Replica() != nil && n.Replica().Status().Outbox.Entries > 0 {
				return errors.New("an outbox is not empty")
			}
			var timeline uint64
			f, err := n.Backend().Read(d.Context(), crm.Consistency{Level: crm.Local}, func(r *store.Reader) error {
				lineage, err := r.Lineage()
				timeline = lineage.Timeline
				return err
			})
			if err != nil {
				return err
			}
			points = append(points, fmt.Sprint(timeline, f.Rev))
		}
		if len(slices.Compact(points)) > 1 {
			return fmt.Errorf("the nodes are at %v", points)
		}
		return nil
	})
}

func (d *restoreDrill) backUp() {
	d.converge(d.lisbon, d.porto)
	d.snapshot = filepath.Join(d.TempDir(), "backup.db")
	_, err := server.SaveBackup(d.Context(), d.snapshot, func(w io.Writer) error { return d.hq.WriteSnapshot(d.Context(), w) })
	must(d.T, err)
	d.keys = d.hq.Keys().Ring()
}

// restore destroys the master's directory, except for its identity, and restores the backup and the keys.
func (d *restoreDrill) restore() {
	d.hq.Stop()
	s := d.hq.Settings
	entries, err := os.ReadDir(s.Dir)
	must(d.T, err)
	for _, e := range entries {
		if e.Name() != "node.json" && !slices.Contains(datadir.IdentityFiles, e.Name()) {
			must(d.T, os.RemoveAll(s.Path(e.Name())))
		}
	}
	must(d.T, recovery.ImportKeys(s.Dir, d.keys))
	_, err = recovery.Restore(d.Context(), s, d.snapshot, servertest.Env())
	must(d.T, err)
	d.hq = servertest.Start(d.T, s)
	servertest.Eventually(d.T, d.hq.Backend().Ready)
}

// list waits until the master has the branches' current offers, and returns the recovery list.
func (d *restoreDrill) list(branches ...*servertest.Node) api.RecoveryList {
	d.Helper()
	d.converge(branches...)
	servertest.Eventually(d.T, func() error {
		for _, n := range branches {
			copies, err := n.Replica().Copies()
			if got := len(d.hq.OfferedCopies()[n.Identity().Node]); err != nil || got != len(copies) {
				return errors.Join(err, fmt.Errorf("the master has %d of the %d copies of %s", got, len(copies), n.Identity().Site))
			}
		}
		return nil
	})
	list, err := d.hq.Client.Recovery().List(d.Context())
	must(d.T, err)
	return list
}

func (d *restoreDrill) confirm(req api.RecoveryRequest) api.RecoveryResult {
	d.Helper()
	result, err := d.hq.Client.Recovery().Confirm(d.Context(), req)
	if err != nil || len(result.Failures) > 0 {
		d.Fatalf("confirm: %+v, %v", result, err)
	}
	return result
}

// values returns the node's business data by "entity id field", with encrypted values decrypted. Every record
// has an entry for its creation time.
func (d *restoreDrill) values(n *servertest.Node) map[string]string {
	out := map[string]string{}
	d.read(n, func(r *store.Reader) error {
		for _, e := range r.Schema().Entities {
			for rec, err := range r.Scan(e) {
				if err != nil {
					return err
				}
				for _, c := range rec.Cells {
					f, text := e.FieldByID(c.Field), c.Value.String()
					if !lostdata.Recoverable(e) || f == nil || f.ID == crm.FieldCreatedBy || c.Value.IsNull() {
						continue
					}
					if f.Kind == crm.Encrypted {
						if text, err = n.Keys().Encryptor(r, "").Decrypt(rec, f.ID, c.Value); err != nil {
							return err
						}
					}
					out[fmt.Sprint(e.Name, " ", rec.ID, " ", f.Name)] = text
				}
			}
		}
		return nil
	})
	return out
}

func differences(got, want map[string]string) (out []string) {
	both := maps.Clone(got)
	maps.Copy(both, want)
	for _, key := range slices.Sorted(maps.Keys(both)) {
		if got[key] != want[key] {
			out = append(out, fmt.Sprintf("%s: got %.40q, want %.40q", key, got[key], want[key]))
		}
	}
	return out
}

// savedIDs returns the IDs of the records in a branch's file of copies.
func (d *restoreDrill) savedIDs(n *servertest.Node) (ids []string) {
	b, err := os.ReadFile(n.Settings.DataPath(replica.CopiesFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	must(d.T, err)
	copies, err := lostdata.Decode(b, math.MaxInt64)
	must(d.T, err)
	for _, c := range copies {
		ids = append(ids, c.ID.String())
	}
	return ids
}

func itemOf(list api.RecoveryList, record string) api.RecoveryItem {
	if i := slices.IndexFunc(list.Items, func(item api.RecoveryItem) bool { return item.Changes[0].Record == record }); i >= 0 {
		return list.Items[i]
	}
	return api.RecoveryItem{}
}

func TestRecovery_KeepsOpeningAmounts(t *testing.T) {
	servertest.InVirtualTime(t, testRecoveryKeepsOpeningAmounts)
}

func testRecoveryKeepsOpeningAmounts(t *testing.T) {
	d := newRestoreDrill(t)
	account := d.create(d.hq, "account", api.Fields{"name": "Old", "territory": "iberia"})
	issue := func() string {
		invoice := d.create(d.hq, "invoice", api.Fields{"account": account, "invoice_date": "2000-01-01", "currency": "EUR"})
		d.create(d.hq, "invoice_line", api.Fields{"invoice": invoice, "quantity": 1, "unit_price": "100.00 EUR", "description": "Cork"})
		d.patch(d.hq, "invoice", invoice, api.Fields{"status": "issued"})
		return invoice
	}
	invoices := map[string]string{"in the backup": issue(), "paid at a branch": issue()}
	d.backUp()
	invoices["lost"] = issue()
	for name, invoice := range invoices {
		d.patch(d.hq, "invoice", invoice, api.Fields{"paid": "60.00 EUR"})
		d.converge(d.lisbon, d.porto)
		at := d.hq
		if name == "paid at a branch" {
			at = d.lisbon
		}
		d.create(at, "payment", api.Fields{"invoice": invoice, "payment_date": "2000-01-01", "amount": "30.00 EUR"})
	}
	d.converge(d.lisbon, d.porto)

	d.restore()
	d.confirm(api.RecoveryRequest{List: d.list(d.lisbon, d.porto).ID})
	for name, invoice := range invoices {
		if got := d.values(d.hq)["invoice "+invoice+" balance"]; got != "10.00 EUR" {
			t.Errorf("%s: got a balance of %q, want 10.00 EUR", name, got)
		}
	}
}

func TestRecovery_KeepsImportedDocuments(t *testing.T) {
	servertest.InVirtualTime(t, testRecoveryKeepsImportedDocuments)
}

func testRecoveryKeepsImportedDocuments(t *testing.T) {
	d := newRestoreDrill(t)
	account := d.create(d.hq, "account", api.Fields{"name": "Old", "territory": "iberia"})
	d.backUp()
	importRow := func(entity string, cells map[string]string) string {
		op := crm.Op{Kind: crm.OpCreate, Record: crm.RecordID{}.Derive(entity)}
		d.read(d.hq, func(r *store.Reader) error {
			e := r.Schema().Entity(entity)
			op.Entity = e.ID
			for name, text := range cells {
				v, err := e.Field(name).ParseText(text)
				if err != nil {
					return err
				}
				op.Cells = append(op.Cells, crm.Input{Field: e.Field(name).ID, Value: v})
			}
			return nil
		})
		_, err := d.hq.Backend().Commit(t.Context(), crm.Request{Actor: "system", Intent: entity + crm.IntentImportSuffix, Ops: []crm.Op{op}})
		must(t, err)
		return op.Record.String()
	}
	invoice := importRow("invoice", map[string]string{
		"account": account, "status": "issued", "invoice_date": "1999-01-01", "total": "100.00 EUR", "balance": "40.00 EUR"})
	note := importRow("credit_note", map[string]string{"invoice": invoice, "status": "issued", "credit_date": "1999-02-01", "total": "10.00 EUR"})
	d.converge(d.lisbon, d.porto)

	d.restore()
	d.confirm(api.RecoveryRequest{List: d.list(d.lisbon, d.porto).ID})
	values := d.values(d.hq)
	for key, want := range map[string]string{
		"invoice " + invoice + " balance":        "40.00 EUR",
		"invoice " + invoice + " imported_total": "100.00 EUR",
		"credit_note " + note + " imported":      "true",
	} {
		if values[key] != want {
			t.Errorf("%s: got %q, want %q", key, values[key], want)
		}
	}
}

func TestRecovery_ReopensCase(t *testing.T) { servertest.InVirtualTime(t, testRecoveryReopensCase) }

func testRecoveryReopensCase(t *testing.T) {
	d := newRestoreDrill(t)
	account := d.create(d.hq, "account", api.Fields{"name": "Old", "territory": "iberia"})
	id := d.create(d.hq, "case", api.Fields{"subject": "Leak", "account": account, "status": "closed"})
	d.backUp()
	d.create(d.hq, "activity", api.Fields{
		"kind": "call", "direction": "in", "subject": "It leaks again", "case": id, "at": time.Now().Format(time.RFC3339)})
	d.converge(d.lisbon, d.porto)
	want := d.values(d.hq)["case "+id+" status"]

	d.restore()
	d.confirm(api.RecoveryRequest{List: d.list(d.lisbon, d.porto).ID})
	if got := d.values(d.hq)["case "+id+" status"]; got != want || got == "closed" {
		t.Errorf("got the status %q, want the case reopened as %q", got, want)
	}
}

// TestRecovery_LosesNothing restores a backup that lacks records and values from head office, and edits that two
// branches made on them. After one confirmation, every node must have every value that existed before.
func TestRecovery_LosesNothing(t *testing.T) { servertest.InVirtualTime(t, testRecoveryLosesNothing) }

func testRecoveryLosesNothing(t *testing.T) {
	d, ctx := newRestoreDrill(t), t.Context()
	old := d.create(d.hq, "account", api.Fields{"name": "Old", "territory": "iberia", "tax_id": "PT 1", "phone": "+351 21 000 0001", "description": "to clear"})
	oldContact := d.create(d.hq, "contact", api.Fields{"last_name": "Reis", "account": old, "points": 1})
	obsolete := d.create(d.hq, "contact", api.Fields{"last_name": "Gone", "account": old})
	oldOrder := d.create(d.hq, "order", api.Fields{"account": old, "order_date": "2000-01-01"})
	d.backUp()

	d.patch(d.hq, "account", old, api.Fields{"tax_id": taxID, "phone": "+351 21 000 0002", "description": nil})
	d.addPoints(d.hq, oldContact, 10)
	d.patch(d.hq, "order", oldOrder, api.Fields{"status": "confirmed"})
	d.patch(d.hq, "order", oldOrder, api.Fields{"status": "shipped"})
	rec, _, err := d.hq.Client.Records().Get(ctx, "contact", obsolete, client.ReadOptions{})
	must(t, err)
	_, err = d.hq.Client.Records().Delete(ctx, "contact", obsolete, rec.ETag, 0)
	must(t, err)
	nova := d.create(d.hq, "account", api.Fields{"name": "Nova", "territory": "iberia", "bank_account": bankAccount})
	group := d.create(d.hq, "account", api.Fields{"name": "Nova Group", "territory": "iberia"})
	d.patch(d.hq, "account", nova, api.Fields{"parent": group})
	ana := d.create(d.hq, "contact", api.Fields{"last_name": "Silva", "account": nova, "national_id": offlineNationalID, "points": 100})
	d.create(d.hq, "opportunity", api.Fields{"name": "Renewal", "account": nova, "contact": ana, "close_date": "2000-03-01"})
	d.create(d.hq, "case", api.Fields{"subject": "Late delivery", "account": nova, "contact": ana})
	product := d.create(d.hq, "product", api.Fields{"name": "Cork", "code": "CORK"})
	order := d.create(d.hq, "order", api.Fields{"account": nova, "contact": ana, "order_date": "2000-01-01", "currency": "EUR"})
	for range 2 {
		d.create(d.hq, "order_line", api.Fields{"order": order, "product": product, "quantity": 3, "unit_price": "12.50 EUR", "tax_rate": 23})
	}
	d.patch(d.hq, "order", order, api.Fields{"status": "confirmed"})
	_, err = d.hq.Client.Sales().Ship(ctx, order, api.ConvertDocumentRequest{}, 0)
	must(t, err)
	_, err = d.hq.Client.Sales().Invoice(ctx, order, api.ConvertDocumentRequest{}, 0)
	must(t, err)
	invoices, _, err := d.hq.Client.Records().Page(ctx, "invoice", client.Query{})
	must(t, err)
	invoice := invoices.Items[0].ID
	d.patch(d.hq, "invoice", invoice, api.Fields{"status": "issued"})
	d.create(d.hq, "payment", api.Fields{"invoice": invoice, "payment_date": "2000-01-01", "amount": "20.00 EUR"})
	long := d.create(d.hq, "invoice", api.Fields{"account": nova, "invoice_date": "2000-01-01", "currency": "EUR"})
	for range 20 { // too large for one edit
		d.create(d.hq, "invoice_line", api.Fields{"invoice": long, "quantity": 1, "unit_price": "1.00 EUR", "description": strings.Repeat("x", 4000)})
	}
	d.patch(d.hq, "invoice", long, api.Fields{"status": "issued"})
	content := bytes.Repeat([]byte("contract "), 12_000)
	contract := client.FileInfo{Name: "contract.txt", Size: int64(len(content)), ModifiedAt: time.Now()}
	_, err = d.hq.Client.Files().Attach(ctx, "account", nova, contract, bytes.NewReader(content))
	must(t, err)
	d.converge(d.lisbon, d.porto)

	// Branch edits that were committed, some of which head office then replaced.
	d.addPoints(d.lisbon, ana, 5)
	d.addPoints(d.porto, ana, 7)
	d.addPoints(d.lisbon, oldContact, 100)
	d.patch(d.lisbon, "account", nova, api.Fields{"description": "from Lisbon", "phone": "+351 21 000 0003"})
	d.patch(d.lisbon, "account", old, api.Fields{"name": "Old, from Lisbon"})
	rui := d.create(d.lisbon, "contact", api.Fields{"last_name": "Costa", "account": nova, "reports_to": ana})
	d.create(d.lisbon, "invoice", api.Fields{"account": nova, "invoice_date": "2000-01-02"})
	d.converge(d.lisbon, d.porto)
	d.patch(d.hq, "account", nova, api.Fields{"description": "from head office"})
	d.patch(d.hq, "account", old, api.Fields{"name": "Old, from head office"})
	d.patch(d.hq, "contact", rui, api.Fields{"first_name": "Rui"})
	d.converge(d.lisbon, d.porto)

	// Branch edits that no master has seen.
	d.hq.Stop()
	d.addPoints(d.lisbon, ana, 1000)
	d.patch(d.lisbon, "account", nova, api.Fields{"phone": "+351 21 000 0004"})
	pending, err := d.lisbon.Client.Records().Create(ctx, "contact", api.Fields{"last_name": "Offline", "account": nova}, 0)
	must(t, err)
	d.patch(d.lisbon, "contact", pending.Item.ID, api.Fields{"first_name": "Eva"})
	d.patch(d.lisbon, "account", old, api.Fields{"phone": "+351 21 000 0005"}) // replaces a lost value
	offlineOrder, err := d.lisbon.Client.Records().Create(ctx, "order", api.Fields{"account": nova, "order_date": "2000-01-01"}, 0)
	must(t, err)
	orderLine := api.Fields{"order": offlineOrder.Item.ID, "quantity": 1, "unit_price": "5.00 EUR", "description": "Sample"}
	_, err = d.lisbon.Client.Records().Create(ctx, "order_line", orderLine, 0)
	must(t, err)
	d.patch(d.lisbon, "order", offlineOrder.Item.ID, api.Fields{"status": "confirmed"})
	_, err = d.lisbon.Client.Sales().Invoice(ctx, offlineOrder.Item.ID, api.ConvertDocumentRequest{}, 0)
	must(t, err)
	want := d.values(d.lisbon)

	d.restore()
	d.converge(d.lisbon, d.porto)
	d.lisbon.Stop()
	d.lisbon = servertest.Start(t, d.lisbon.Settings)
	list := d.list(d.lisbon, d.porto)
	missing := len(differences(d.values(d.hq), want))
	text, err := json.Marshal(list)
	leaked := bytes.Contains(text, []byte(`"encrypted":"`)) || bytes.Contains(text, []byte(offlineNationalID))
	if err != nil || missing == 0 || leaked {
		t.Fatalf("%d values are missing before the confirmation; the list must redact encrypted values: %.2000s, %v", missing, text, err)
	}
	result := d.confirm(api.RecoveryRequest{List: list.ID})
	if after := d.list(d.lisbon, d.porto); len(after.Items) > 0 {
		t.Errorf("still listed: %+v", after.Items)
	}
	if again := d.confirm(api.RecoveryRequest{List: list.ID}); again.Records+again.Edits > 0 {
		t.Errorf("a second confirmation changed data: %+v", again)
	}
	servertest.Eventually(t, d.lisbon.Keys().CheckCanEncrypt)
	lost := 0
	for _, n := range []*servertest.Node{d.hq, d.lisbon, d.porto} {
		for _, text := range differences(d.values(n), want) {
			lost++
			t.Errorf("%s: %s", n.Identity().Site, text)
		}
	}
	if open, err := d.hq.Client.Reviews().Page(ctx, client.ReviewQuery{}); err != nil || len(open.Items) > 0 {
		t.Errorf("open review items: %+v, %v", open.Items, err)
	}
	log, err := os.ReadFile(d.hq.Settings.DataPath("audit", "0000000000000000.log"))
	if err != nil || !bytes.Contains(log, []byte("recovery.confirm")) {
		t.Errorf("the audit log lacks the recovery: %v", err)
	}
	t.Logf("%d values before the restore, %d wrong after it; recovered %d records and %d rejected edits; %d lost",
		len(want), missing, result.Records, result.Edits, lost)
}

func TestRecovery_KeepsNewerValues(t *testing.T) {
	servertest.InVirtualTime(t, testRecoveryKeepsNewerValues)
}

func testRecoveryKeepsNewerValues(t *testing.T) {
	d := newRestoreDrill(t)
	account := d.create(d.hq, "account", api.Fields{"name": "Before", "territory": "iberia"})
	d.backUp()
	d.patch(d.hq, "account", account, api.Fields{"name": "Lost", "description": "lost"})
	other := d.create(d.hq, "account", api.Fields{"name": "Other", "territory": "iberia"})
	d.converge(d.lisbon, d.porto)
	d.restore()
	shown := d.list(d.lisbon, d.porto)
	check := func(name, description string) {
		t.Helper()
		values := d.values(d.hq)
		got := [3]string{
			values["account "+account+" name"],
			values["account "+account+" description"],
			values["account "+other+" name"],
		}
		if got != [3]string{name, description} {
			t.Fatalf("got %q, want %q, %q and no other account", got, name, description)
		}
	}

	d.patch(d.hq, "account", account, api.Fields{"name": "Since"})
	if _, err := d.hq.Client.Recovery().Confirm(t.Context(), api.RecoveryRequest{List: shown.ID}); crm.CodeOf(err) != crm.CodeGuard {
		t.Errorf("confirm an outdated list: got %v, want guard", err)
	}
	if result := d.confirm(api.RecoveryRequest{Items: []string{itemOf(shown, account).ID}, Overwrite: true}); len(result.NotListed) != 1 {
		t.Errorf("confirm an outdated item: got %+v", result)
	}
	check("Since", "")
	if result := d.confirm(api.RecoveryRequest{Items: []string{itemOf(d.list(), account).ID}}); len(result.Conflicts) != 1 {
		t.Errorf("confirm an item with a conflict: got %+v", result)
	}
	check("Since", "lost")
	d.confirm(api.RecoveryRequest{Items: []string{itemOf(d.list(), account).ID}, Overwrite: true})
	check("Lost", "lost")

	// Lisbon withdraws its copies when they expire.
	d.read(d.lisbon, func(r *store.Reader) error {
		copies := d.hq.OfferedCopies()[d.lisbon.Identity().Node]
		holds := func(crm.TerritoryID) bool { return true }
		if kept, err := lostdata.Retain(r, 0, holds, copies, time.Now().Add(lostdata.Retention)); err != nil || len(copies) == 0 || len(kept) > 0 {
			t.Errorf("kept %d of %d expired copies, %v", len(kept), len(copies), err)
		}
		return nil
	})
}

func TestRecovery_PurgeAndErasure(t *testing.T) {
	servertest.InVirtualTime(t, testRecoveryPurgeAndErasure)
}

func testRecoveryPurgeAndErasure(t *testing.T) {
	d, ctx := newRestoreDrill(t), t.Context()
	erase := func(contact string) {
		_, err := d.hq.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + contact}, Reason: "asked"})
		must(t, err)
	}
	staying := d.create(d.hq, "account", api.Fields{"name": "Staying", "territory": "iberia"})
	moving := d.create(d.hq, "account", api.Fields{"name": "Moving", "territory": "iberia"})
	person := d.create(d.hq, "contact", api.Fields{"last_name": surname, "account": staying})
	d.backUp()
	d.patch(d.hq, "contact", person, api.Fields{"first_name": "Xavier"})
	call := d.create(d.hq, "activity", api.Fields{"subject": "Call", "kind": "call", "at": "2000-01-01T00:00:00Z", "account": staying, "contact": person})
	movingContact := d.create(d.hq, "contact", api.Fields{"last_name": "Moves", "account": moving})
	kept := d.create(d.hq, "contact", api.Fields{"last_name": "Kept", "account": staying})
	erasedEarlier := d.create(d.hq, "contact", api.Fields{"last_name": "Earlier", "account": staying})
	d.converge(d.lisbon, d.porto)
	d.porto.Stop() // so that it misses the erasure
	erase(erasedEarlier)
	d.converge(d.lisbon)
	d.hq.Stop()
	must(t, datadir.RemoveIfExists(d.hq.Settings.Path(datadir.ErasedFile))) // so that only Lisbon knows of it
	d.restore()
	d.porto = servertest.Start(t, d.porto.Settings)
	list := d.list(d.lisbon, d.porto)
	if len(list.Items) != 4 || itemOf(list, erasedEarlier).ID != "" {
		t.Fatalf("want 4 items, without the erased contact: %+v", list.Items)
	}

	awaitGone := func(n *servertest.Node, ids ...string) {
		t.Helper()
		servertest.Eventually(t, func() error {
			if slices.ContainsFunc(d.savedIDs(n), func(id string) bool { return slices.Contains(ids, id) }) {
				return fmt.Errorf("%s still has a copy of one of %v", n.Identity().Site, ids)
			}
			return nil
		})
	}
	erase(person)
	servertest.Eventually(t, func() (err error) {
		d.read(d.hq, func(r *store.Reader) error {
			for erasure, scanErr := range r.Scan(r.Schema().EntityByID(crm.EntityErasure)) {
				if err = scanErr; err == nil && !slices.Contains(erasure.Value(crm.ErasureAcknowledged).Set(), fmt.Sprint(d.lisbon.Identity().Node)) {
					err = errors.New("the erasure is not acknowledged")
				}
			}
			return nil
		})
		return err
	})
	if ids := d.savedIDs(d.lisbon); slices.Contains(ids, person) || slices.Contains(ids, call) {
		t.Error("Lisbon acknowledged the erasure while it had copies of the person's data")
	}
	d.patch(d.hq, "account", moving, api.Fields{"territory": "nordics"})
	awaitGone(d.lisbon, movingContact)
	_, err := d.hq.Client.Sites().Update(ctx, "porto", api.SiteChange{Revoke: []string{"iberia"}}, 0)
	must(t, err)
	awaitGone(d.porto, kept, erasedEarlier, movingContact, person, call)
	if list := d.list(d.lisbon, d.porto); len(list.Items) != 1 || itemOf(list, kept).ID == "" {
		t.Errorf("want only the contact that was neither erased nor moved: %+v", list.Items)
	}
}

// TestRecovery_RefusesForgedOffers sends offers with a branch's real certificate, and with content that an honest
// branch would never send.
func TestRecovery_RefusesForgedOffers(t *testing.T) {
	servertest.InVirtualTime(t, testRecoveryRefusesForgedOffers)
}

func testRecoveryRefusesForgedOffers(t *testing.T) {
	d, ctx := newRestoreDrill(t), t.Context()
	own := d.create(d.hq, "account", api.Fields{"name": "Own", "territory": "iberia"})
	foreign := d.create(d.hq, "account", api.Fields{"name": "Foreign", "territory": "nordics"})
	user := d.create(d.hq, "user", api.Fields{"name": "Eve", "email": "eve@example.com"})
	erased := d.create(d.hq, "contact", api.Fields{"last_name": surname, "account": own})
	d.backUp()
	erasedNew := d.create(d.hq, "contact", api.Fields{"last_name": surname, "account": own})
	for _, id := range []string{erased, erasedNew} {
		_, err := d.hq.Client.Privacy().Erase(ctx, api.ErasureRequest{Records: []string{"contact:" + id}, Reason: "asked"})
		must(t, err)
	}
	must(t, d.hq.ApplyErasures(ctx))
	d.lisbon.Stop() // the branches must not offer anything themselves
	d.porto.Stop()
	d.restore()
	d.lisbon = servertest.Start(t, d.lisbon.Settings)
	d.converge(d.lisbon)
	must(t, datadir.RemoveIfExists(d.lisbon.Settings.DataPath(replica.CopiesFile)))

	var schema *crm.Schema
	d.read(d.hq, func(r *store.Reader) error { schema = r.Schema(); return nil })
	iberia, nordics := d.hq.Record(t, "account", own).Territory, d.hq.Record(t, "account", foreign).Territory
	newID := func() string { return d.hq.App().NewID().String() }
	forge := func(entity, id string, territory crm.TerritoryID, fields ...string) lostdata.Copy {
		e, stamp := schema.Entity(entity), crm.Stamp{Rev: 1 << 40, HLC: crm.NewHLC(time.Now().UnixMilli()), Node: d.hq.Identity().Node, Seq: 1, Actor: "admin"}
		recordID, err := crm.ParseRecordID(id)
		must(t, err)
		rec := &crm.Record{Entity: e.ID, ID: recordID, Territory: territory, Stamp: stamp}
		rec.SetCell(crm.Cell{Field: crm.FieldCreatedAt, Value: crm.InstantMillis(time.Now().UnixMilli()), Stamp: stamp})
		for pair := range slices.Chunk(fields, 2) {
			v, err := e.Field(pair[0]).ParseText(pair[1])
			must(t, err)
			rec.SetCell(crm.Cell{Field: e.Field(pair[0]).ID, Value: v, Stamp: stamp, Elems: crm.ElemStamps(v, stamp)})
		}
		return lostdata.NewCopy(lostdata.Origin{Timeline: 1, Fork: 1 << 30}, e, rec, nil)
	}
	// attempt offers a copy, confirms every item, and reports whether the master's records changed.
	attempt := func(c lostdata.Copy) (changed bool) {
		rev := func() (latest crm.Rev) {
			d.read(d.hq, func(r *store.Reader) error {
				for rec, err := range r.Recent(false, nil) {
					if err != nil {
						return err
					}
					if rec.Entity != crm.EntityNode && rec.Entity != crm.EntityErasure { // nodes update these in the background
						latest = max(latest, rec.Stamp.Rev)
					}
				}
				return nil
			})
			return latest
		}
		must(t, d.lisbon.SendOffer(ctx, []lostdata.Copy{c}))
		list, before := d.list(), rev()
		for _, item := range list.Items {
			_, err := d.hq.Client.Recovery().Confirm(ctx, api.RecoveryRequest{Items: []string{item.ID}, Overwrite: true})
			if err != nil && crm.CodeOf(err) != crm.CodeForbidden {
				t.Error(err)
			}
		}
		return rev() != before
	}
	for name, c := range map[string]lostdata.Copy{
		"record in a foreign territory":   forge("account", newID(), nordics, "name", "Forged", "territory", "nordics"),
		"false territory number":          forge("account", newID(), iberia, "name", "Forged", "territory", "nordics"),
		"value of a foreign record":       forge("account", foreign, iberia, "name", "Forged"),
		"takeover of a foreign record":    forge("account", foreign, iberia, "territory", "iberia"),
		"move to a foreign territory":     forge("account", own, iberia, "territory", "nordics"),
		"child of a foreign record":       forge("contact", newID(), iberia, "last_name", "Forged", "account", foreign),
		"link to a foreign record":        forge("account", own, iberia, "parent", foreign),
		"file of a foreign record":        forge("file", newID(), iberia, "entity", "account", "record", foreign, "name", "forged", "size", "1"),
		"new user":                        forge("user", newID(), crm.Shared, "name", "Forged", "email", "forged@example.com"),
		"role of a user":                  forge("user", user, crm.Shared, "roles", "admin"),
		"permission of a role":            forge("permission", newID(), crm.Shared, "role", "sales"),
		"credential":                      forge("credential", newID(), iberia, "user", user),
		"share":                           forge("share", newID(), crm.Shared, "entity", "account", "record", foreign, "user", user),
		"setting":                         forge("queue", newID(), crm.Shared, "name", "Forged"),
		"erased record":                   forge("contact", erased, iberia, "last_name", surname),
		"erased record not in the backup": forge("contact", erasedNew, iberia, "last_name", surname, "account", own),
		"activity of an erased person": forge("activity", newID(), iberia,
			"subject", surname, "kind", "call", "at", "2000-01-01T00:00:00Z", "account", own, "contact", erased),
	} {
		if attempt(c) {
			t.Errorf("%s: the forged copy was recovered", name)
		}
	}
	if !attempt(forge("account", newID(), iberia, "name", "Permitted", "territory", "iberia")) {
		t.Error("a permitted copy was not recovered, so the refusals prove nothing")
	}
}

// The masters reject an edit at its first missing record, without checking the later ops. The recovery must not
// apply such an edit with a master's authority if the branch could not have made it.
func TestRecovery_ChecksRejectedEdits(t *testing.T) {
	servertest.InVirtualTime(t, testRecoveryChecksRejectedEdits)
}

func testRecoveryChecksRejectedEdits(t *testing.T) {
	d := newRestoreDrill(t)
	user := d.create(d.hq, "user", api.Fields{"name": "Eve", "email": "eve@example.com"})
	d.backUp()
	nova := d.create(d.hq, "account", api.Fields{"name": "Nova", "territory": "iberia"})
	d.converge(d.lisbon, d.porto)
	d.hq.Stop()
	_, err := d.lisbon.Client.Records().Mutate(t.Context(), api.MutationRequest{Ops: []crm.OpJSON{
		{Op: "patch", Entity: "account", Record: nova, Fields: map[string]json.RawMessage{"name": []byte(`"Edited"`)}},
		{Op: "create", Entity: "share", Record: d.lisbon.App().NewID().String(), Fields: map[string]json.RawMessage{
			"entity": []byte(`"account"`), "record": fmt.Appendf(nil, "%q", nova), "user": fmt.Appendf(nil, "%q", user)}}}}, 0)
	must(t, err)
	d.restore()
	if result := d.confirm(api.RecoveryRequest{List: d.list(d.lisbon, d.porto).ID}); result.Records != 1 || result.Edits != 0 {
		t.Errorf("got %+v, want the record without the edit", result)
	}
	if open, err := d.hq.Client.Reviews().Page(t.Context(), client.ReviewQuery{}); err != nil || len(open.Items) != 1 {
		t.Errorf("the edit must stay in the review queue: %+v, %v", open.Items, err)
	}
}

// attachToLostAccount restores a backup that lacks an account. A salesperson at Lisbon has added a contact to it, and
// attached one file that has synced and one that has not.
func (d *restoreDrill) attachToLostAccount() (files []string) {
	ctx := d.Context()
	user := d.lisbon.AddSalesUser(d.T, d.hq, "pedro@example.com")
	pedro := d.lisbon.ClientOf(d.T, user)
	d.backUp()
	nova := d.create(d.hq, "account", api.Fields{"name": "Nova", "territory": "iberia", "owner": user})
	d.converge(d.lisbon, d.porto)
	contact, err := pedro.Records().Create(ctx, "contact", api.Fields{"last_name": "Reis", "account": nova}, 0)
	must(d.T, err)
	attach := func(name string) {
		info := client.FileInfo{Name: name, Size: int64(len(name)), ModifiedAt: time.Now()}
		up, err := pedro.Files().Attach(ctx, "contact", contact.Item.ID, info, strings.NewReader(name))
		must(d.T, err)
		files = append(files, up.ID)
	}
	attach("synced.txt")
	d.converge(d.lisbon, d.porto)
	d.hq.Stop()
	attach("offline.txt")
	d.restore()
	return files
}

func TestRecovery_FilesOfALostRecord(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d := newRestoreDrill(t)
		files := d.attachToLostAccount()
		list := d.list(d.lisbon, d.porto)
		d.hq.WantCount(t, "review", `kind == "parked"`, 0)
		d.confirm(api.RecoveryRequest{List: list.ID})
		d.converge(d.lisbon, d.porto)
		d.hq.WantCount(t, "review", `status == "open" && kind != "alert"`, 0)
		for _, id := range files {
			must(t, d.lisbon.Client.Files().Download(t.Context(), id, io.Discard))
		}
	})
}

// The recovery applies no edit of a removed node, so the contact comes from Porto's copy and its rejection stays open.
func TestRecovery_AppliesAnItemWhoseRecordIsPresent(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		d.backUp()
		nova := d.create(d.hq, "account", api.Fields{"name": "Nova", "territory": "iberia"})
		d.converge(d.lisbon, d.porto)
		d.create(d.lisbon, "contact", api.Fields{"last_name": "Reis", "account": nova})
		d.converge(d.lisbon, d.porto)
		d.restore()
		d.list(d.lisbon, d.porto)
		d.lisbon.Stop()
		_, err := d.hq.Client.Nodes().Remove(ctx, d.lisbon.Identity().Node, api.NodeRemoval{Force: true})
		must(t, err)
		d.confirm(api.RecoveryRequest{List: d.list(d.porto).ID})
		d.hq.WantCount(t, "contact", `last_name == "Reis"`, 1)
		open, _, err := d.hq.Client.Records().Page(ctx, "review", client.Query{Filter: `status == "open" && kind == "rejected"`})
		if err != nil || len(open.Items) != 1 {
			t.Fatalf("got %+v, %v, want the rejected contact", open.Items, err)
		}
		_, err = d.hq.Client.Reviews().Resolve(ctx, open.Items[0].ID, "apply", untilCommitted)
		must(t, err)
		d.hq.WantCount(t, "review", `status == "open" && kind == "rejected"`, 0)
	})
}

func TestRecovery_IsAProblemUntilItIsFinished(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		const code = health.CodeRecoveryPending
		d := newRestoreDrill(t)
		want := func(hq, lisbon, porto bool) {
			t.Helper()
			servertest.Eventually(t, func() error {
				got := [...]bool{hasProblem(t, d.hq, code), hasProblem(t, d.lisbon, code), hasProblem(t, d.porto, code)}
				if got != [...]bool{hq, lisbon, porto} {
					return fmt.Errorf("head office, Lisbon and Porto have the problem: %v", got)
				}
				return nil
			})
		}
		finish := func(sites ...string) string {
			result, err := d.hq.Client.Recovery().Finish(t.Context(), api.RecoveryFinishRequest{Sites: sites})
			must(t, err)
			d.converge(d.lisbon)
			return fmt.Sprint(result.Finished, result.Pending)
		}
		account := d.create(d.hq, "account", api.Fields{"name": "Before", "territory": "iberia"})
		d.backUp()
		d.patch(d.hq, "account", account, api.Fields{"name": "Lost", "description": "lost"})
		d.converge(d.lisbon, d.porto)
		d.porto.Stop()
		d.restore()
		d.patch(d.hq, "account", account, api.Fields{"name": "Since"})
		d.confirm(api.RecoveryRequest{List: d.list(d.lisbon).ID})
		time.Sleep(time.Minute) // virtual time, in which Lisbon repeats its offer, and the master logs how far it has synced
		if list := d.list(d.lisbon); !hasProblem(t, d.lisbon, code) || !slices.Equal(list.Unreported, []string{"porto"}) {
			t.Errorf("want Lisbon to be pending because of the conflict, and Porto to be unreported: %+v", list)
		}
		if got := finish(); got != "[lisbon] [porto]" {
			t.Errorf("got the finished and pending sites %s", got)
		}

		d.porto = servertest.Start(t, d.porto.Settings)
		d.list(d.lisbon, d.porto)
		want(true, false, true)
		finish("porto")
		want(false, false, false)
		d.hq.Restart(t)
		d.lisbon.Restart(t)
		if hasProblem(t, d.hq, code) || hasProblem(t, d.lisbon, code) {
			t.Error("a restart brought the problem back")
		}
		if len(d.list(d.lisbon).Items) != 1 {
			t.Error("the declined item can no longer be confirmed")
		}
	})
}

// The branches keep their copies of a value that was entered again and then replaced, but nothing is listed.
func TestRecovery_FinishesWhenNothingIsListed(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d := newRestoreDrill(t)
		account := d.create(d.hq, "account", api.Fields{"name": "Before", "territory": "iberia"})
		d.backUp()
		d.patch(d.hq, "account", account, api.Fields{"name": "Lost"})
		d.converge(d.lisbon, d.porto)
		d.lisbon.Stop()
		d.restore()
		d.patch(d.hq, "account", account, api.Fields{"name": "Lost"})
		d.patch(d.hq, "account", account, api.Fields{"name": "Since"})
		d.lisbon = servertest.Start(t, d.lisbon.Settings)
		d.list(d.lisbon)
		time.Sleep(time.Second) // virtual time, in which the master checks the offer
		d.converge(d.lisbon)
		if !d.lisbon.Replica().HasCopies() || hasProblem(t, d.lisbon, health.CodeRecoveryPending) {
			t.Error("want Lisbon to have its copy, but not the problem")
		}
	})
}

func TestRecovery_NamesLostMerges(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d := newRestoreDrill(t)
		survivor := d.create(d.hq, "account", api.Fields{"name": "Fjord", "territory": "iberia"})
		merged := d.create(d.hq, "account", api.Fields{"name": "Harbor", "territory": "iberia"})
		d.backUp()
		_, err := d.hq.Client.Duplicates().Merge(t.Context(), "account", merged, survivor, nil, 0)
		must(t, err)
		d.converge(d.lisbon, d.porto)
		d.restore()
		if item := itemOf(d.list(d.lisbon, d.porto), merged); !strings.Contains(item.Refusal, "merge") || item.Changes[0].Title != "Harbor" {
			t.Errorf("the lost merge is listed as %+v", item)
		}
	})
}

// A later backup makes Lisbon trim its journal. The admin restores the older one, and then the later one after all.
func TestRecovery_FromAnOlderBackup(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		account := d.create(d.lisbon, "account", api.Fields{"name": "Before"})
		d.backUp()
		d.porto.Stop()
		invoice := api.Fields{"account": account, "invoice_date": "2000-01-01"}
		d.create(d.lisbon, "invoice", invoice)
		d.patch(d.lisbon, "account", account, api.Fields{"description": "trimmed"})
		d.converge(d.lisbon)
		later := d.hq.SaveSnapshot(t)
		backup, err := recovery.VerifySnapshot(ctx, later)
		must(t, errors.Join(err, d.hq.Master().AnnounceBackup(ctx, backup)))
		d.lisbon.Restart(t) // the handshake trims the journal
		d.lisbon.Sync(t, d.hq)

		d.restore()
		servertest.PassTime(5 * time.Minute)
		d.hq.WantCount(t, "invoice", "", 0)
		d.confirm(api.RecoveryRequest{List: d.list(d.lisbon).ID})
		d.converge(d.lisbon)
		d.create(d.lisbon, "invoice", invoice)
		check := func() {
			t.Helper()
			d.hq.WantCount(t, "account", `description == "trimmed"`, 1)
			d.hq.WantColumn(t, "invoice", "", "number", "INV-LISBON-000001", "INV-LISBON-000002")
		}
		check()

		d.snapshot = later
		d.restore()
		servertest.PassTime(5 * time.Minute)
		d.converge(d.lisbon)
		check()
	})
}

func TestRecovery_ValuesOfALostField(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		addField := func() {
			const text = `{"entities": [{"name": "account", "fields": [{"name": "berth", "label": "Berth", "kind": "text"}]}]}`
			var spec schemadiff.Spec
			must(t, json.Unmarshal([]byte(text), &spec))
			_, err := d.hq.Client.Schema().Apply(ctx, spec, false)
			must(t, err)
			d.converge(d.lisbon)
		}
		old := d.create(d.lisbon, "account", api.Fields{"name": "Old"})
		d.backUp()
		d.porto.Stop()
		addField()
		d.patch(d.lisbon, "account", old, api.Fields{"berth": "B1"})
		d.converge(d.lisbon)
		d.hq.Stop()
		offline := d.lisbon.Create(t, "account", api.Fields{"name": "Marram", "berth": "B2"})
		d.lisbon.Create(t, "contact", api.Fields{"last_name": "Berg", "account": offline})
		d.restore()
		d.converge(d.lisbon)
		d.hq.WantCount(t, "contact", `last_name == "Berg"`, 1)

		addField()
		d.confirm(api.RecoveryRequest{List: d.list(d.lisbon).ID})
		d.hq.WantColumn(t, "account", `berth == "B1"`, "name", "Old")
		page, err := d.hq.Client.Reviews().Page(ctx, client.ReviewQuery{})
		i := slices.IndexFunc(page.Items, func(item api.ReviewItem) bool { return item.Record == offline })
		if err != nil || i < 0 {
			t.Fatalf("got %+v, %v, want the parked value", page.Items, err)
		}
		_, err = d.hq.Client.Reviews().Resolve(ctx, page.Items[i].ID, "apply", untilCommitted)
		must(t, err)
		d.hq.WantColumn(t, "account", `berth == "B2"`, "name", "Marram")
	})
}

// The definitions are created again in another order, so each lost number means something else.
func TestRecovery_DefinitionsInAnotherOrder(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		d, ctx := newRestoreDrill(t), t.Context()
		define := func(field, entity string) {
			const format = `{"entities": [{"name": "account", "fields": [{"name": %q, "kind": "text"}]}, {"name": %q}]}`
			var spec schemadiff.Spec
			must(t, json.Unmarshal(fmt.Appendf(nil, format, field, entity), &spec))
			_, err := d.hq.Client.Schema().Apply(ctx, spec, false)
			must(t, err)
		}
		d.backUp()
		d.porto.Stop()
		define("berth", "boat")
		define("pier", "crane")
		d.converge(d.lisbon)
		d.hq.Stop()
		d.lisbon.Create(t, "account", api.Fields{"name": "Marram", "berth": "B2", "pier": "P7"})
		d.lisbon.Create(t, "boat", api.Fields{"name": "Tern"})
		d.lisbon.Create(t, "crane", api.Fields{"name": "Tall"})
		d.lisbon.Stop()
		d.restore()
		define("pier", "crane")
		d.lisbon.Restart(t)
		d.converge(d.lisbon)
		d.hq.WantColumn(t, "account", `name == "Marram"`, "pier", "P7")
		d.hq.WantColumn(t, "crane", "", "name", "Tall")

		define("berth", "boat")
		page, err := d.hq.Client.Reviews().Page(ctx, client.ReviewQuery{})
		must(t, err)
		for _, item := range page.Items {
			if item.Code == crm.CodeUnknownField || item.Code == crm.CodeUnknownEntity {
				_, err = d.hq.Client.Reviews().Resolve(ctx, item.ID, "apply", untilCommitted)
				must(t, err)
			}
		}
		d.hq.WantColumn(t, "account", `name == "Marram"`, "berth", "B2")
		d.hq.WantColumn(t, "boat", "", "name", "Tern")
	})
}
