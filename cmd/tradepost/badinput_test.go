package main

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/server"
	"github.com/tradepost-crm/tradepost/server/servertest"
	"github.com/tradepost-crm/tradepost/store"
)

// TestBadInput generates invalid values from the schema for every field of every entity, and sends each
// through every channel that can write the field. All channels must return the same code and store
// nothing. With -short, it tests only the first value of each kind of fault, alternating between create
// and update, plus two fields that the portal can write.
func TestBadInput(t *testing.T) { servertest.InVirtualTime(t, testBadInput) }

func testBadInput(t *testing.T) {
	b := newInputFixture(t)
	sampled, sent := map[string]bool{}, map[string]int{}
	for _, e := range b.schema.Entities {
		if slices.Contains([]string{"node", "site", "territory", "join_token"}, e.Name) { // not editable as records
			continue
		}
		b.recordID(e.Name)
		for _, bad := range b.badValues(e) {
			kind := bad.fault
			if path := e.Name + "." + bad.field; path == "case.subject" || path == "contact.phone" {
				kind += " in " + path
			}
			if testing.Short() && sampled[kind] {
				continue
			}
			sampled[kind] = true
			if testing.Short() && kind == bad.fault {
				bad.onlyOp = cmp.Or(bad.onlyOp, []string{"create", "update"}[len(sampled)%2])
			}
			for _, ch := range b.channels() {
				if b.checkRejected(ch, e, bad) {
					sent[ch.name]++
				}
			}
		}
	}
	for _, ch := range b.channels() {
		if sent[ch.name] == 0 {
			t.Errorf("nothing was sent by %s", ch.name)
		}
	}
	t.Logf("%d entities; bad values by channel: %v", len(b.schema.Entities), sent)
}

// An inputRow holds field values as text, which every channel can carry.
type inputRow map[string]string

// A badValue is a value that must be refused.
type badValue struct {
	fault            string
	field, text      string
	want             crm.Code
	onlyOp           string // "create" or "update" if the other operation may accept the value
	needsValidRecord bool   // the value is rejected only if the rest of the record is valid
}

// An inputChannel is one way to write records, such as the API or an import. send writes a row to the
// record with the given id, or to a new record if id is empty.
type inputChannel struct {
	name, op string
	send     func(entity, id string, row inputRow) *crm.Error
}

// An inputFixture is a node with one valid record of each entity.
type inputFixture struct {
	t             *testing.T
	node          *server.Node
	cliNode       *testNode // only the address and token, for the CLI
	staff, portal *client.Client
	schema        *crm.Schema
	ids           map[string]string // ID of a valid record, by entity name; "" if callers cannot create one
	acceptCache   map[string]bool   // cached results of the accepts method
	serial        int
}

// newInputFixture runs a single master.
func newInputFixture(t *testing.T) *inputFixture {
	n := servertest.NewMaster(t)
	b := &inputFixture{t: t, node: n.Node, cliNode: targetOf(n), ids: map[string]string{}, acceptCache: map[string]bool{}, staff: n.Client}
	_, err := b.staff.Sites().Add(t.Context(), api.NewSite{Name: "other"}, 0)
	must(t, err)
	b.schema, err = b.staff.Schema().Get(t.Context())
	must(t, err)

	jar, err := cookiejar.New(nil)
	must(t, err)
	b.portal = &client.Client{BaseURL: n.Client.BaseURL + "/portal", HTTP: &http.Client{Jar: jar}}
	var invitation api.Invitation
	b.post(b.staff, "contact/"+b.recordID("contact")+"/invitation", struct{}{}, &invitation)
	_, link, _ := strings.Cut(invitation.URL, "#link=")
	b.post(b.portal, "session", map[string]string{"link": link}, new(api.PortalCustomer))
	return b
}

func (b *inputFixture) post(c *client.Client, path string, body, out any) {
	b.t.Helper()
	text, err := json.Marshal(body)
	must(b.t, err)
	req, err := http.NewRequestWithContext(b.t.Context(), "POST", c.BaseURL+"/api/v1/"+path, bytes.NewReader(text))
	must(b.t, err)
	req.Header.Set("Content-Type", "application/json")
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	resp, err := cmp.Or(c.HTTP, http.DefaultClient).Do(req)
	must(b.t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusCreated {
		b.t.Fatalf("POST %s: %s", path, resp.Status)
	}
	must(b.t, json.NewDecoder(resp.Body).Decode(out))
}

// systemEntities are the entities whose records only the system or a dedicated command creates. They are
// tested only with values that are rejected before the record is read.
var systemEntities = []string{"entity", "field", "review", "erasure"}

// validFieldValues holds, by entity, the values that a valid record needs but that cannot be derived from
// the schema. "@entity" stands for the ID of the fixture's record of that entity, "+entity" for the ID of
// a new record, and "#" for a serial number.
var validFieldValues = map[string]inputRow{
	"contact":         {"email": "contact#@example.com", "account": "@account"},
	"case":            {"contact": "@contact"},
	"feedback":        {"contact": "@contact"},
	"rule":            {"entity": "account", "expression": `name != "forbidden"`, "message": "No"},
	"permission":      {"entity": "account"},
	"service_account": {"roles": "sales"},
	"break_glass":     {"role": "sales"},
	"allocation":      {"site": "hq", "product": "+product"},
	"stage_change":    {"external_id": "v#"},
	"payment":         {"account": "@account"},
	"return_order":    {"status": "cancelled"}, // its order has shipped nothing
	"favorite":        {"entity": "account", "record": "+account"},
	"follow":          {"entity": "account", "record": "+account"},
	"web_form":        {"form_fields": "last_name"},
	"saved_view":      {"entity": "account"},
	"saved_report":    {"entity": "account", "measure": "count"},
	"sales_target":    {"user": "+user"},
	"held_email":      {"subject": "v#"},
	"tax_rate":        {"rate": "20"},
	"exchange_rate":   {"base": "EUR", "currency": "USD"},
	"report_schedule": {"report": "@saved_report", "to": "ana@example.com"},
}

// semanticBadValues are invalid values that cannot be derived from the schema's kinds and limits, keyed by
// "field" or "entity.compatibleField".
var semanticBadValues = map[string][]badValue{
	"time_zone": {
		{fault: "unknown time zone", text: "Mars/Olympus", want: crm.CodeInvalid},
		{fault: "local time zone", text: "Local", want: crm.CodeInvalid},
	},
	"account.territory":    {{fault: "unknown territory", text: "nowhere", want: crm.CodeNotFound}},
	"lead.territory":       {{fault: "unknown territory", text: "nowhere", want: crm.CodeNotFound}},
	"saved_view.entity":    {{fault: "unknown entity", text: "acount", want: crm.CodeUnknownEntity, onlyOp: "create"}},
	"saved_view.filter":    {{fault: "malformed filter", text: "name ==", want: crm.CodeInvalid}},
	"saved_report.entity":  {{fault: "unknown entity", text: "acount", want: crm.CodeUnknownEntity, onlyOp: "create"}},
	"report_schedule.hour": {{fault: "hour out of range", text: "24", want: crm.CodeInvalid}},
	"report_schedule.to":   {{fault: "not a list of email addresses", text: "ana", want: crm.CodeInvalid}},
	"feedback.score":       {{fault: "score off the scale", text: "11", want: crm.CodeInvalid}},
}

// recordID returns the ID of a valid record of the entity, or "" if callers cannot create one.
func (b *inputFixture) recordID(entity string) string {
	if _, ok := b.ids[entity]; !ok && !slices.Contains(systemEntities, entity) {
		b.ids[entity] = b.newRecord(entity)
	}
	return b.ids[entity]
}

func (b *inputFixture) newRecord(entity string) string {
	row := b.validRow(b.schema.Entity(entity))
	created, err := b.staff.Records().Create(b.t.Context(), entity, row.fields(), 0)
	if err != nil {
		b.t.Errorf("a valid %s cannot be created from %v; add it to validFieldValues: %v", entity, row, err)
		return ""
	}
	return created.Item.ID
}

func (b *inputFixture) validRow(e *crm.Entity) inputRow {
	row := inputRow{}
	for _, f := range e.Fields {
		if _, known := validFieldValues[e.Name][f.Name]; known || f.Name == "last_name" || f.Required && f.Default == "" && f.Series == "" && !f.ReadOnly {
			row[f.Name] = b.validValue(e, f)
		}
	}
	return row
}

func (b *inputFixture) validValue(e *crm.Entity, f *crm.Field) string {
	b.serial++
	text, known := validFieldValues[e.Name][f.Name]
	switch {
	case known:
	case f.Kind == crm.Link:
		text = "@" + f.Target
	case len(f.Options) > 0:
		text = f.Options[0].Value
	case f.Money:
		text = "1 EUR"
	case f.Kind == crm.Date:
		text = noon.AddDate(0, 0, -b.serial).Format(time.DateOnly)
	default:
		textByKind := map[crm.Kind]string{
			crm.Integer: "1",
			crm.Decimal: "1",
			crm.Bool:    "true",
			crm.Instant: time.Now().Add(30 * time.Minute).Format(time.RFC3339),
			crm.Email:   "user#@example.com",
			crm.URL:     "https://example.com",
			crm.Phone:   "+47 22 00 00 00",
			crm.File:    "Ynl0ZXM=",
		}
		text = cmp.Or(textByKind[f.Kind], "v#")
		if f.Money {
			text += " EUR"
		}
	}
	if entity, ok := strings.CutPrefix(text, "@"); ok {
		return b.recordID(entity)
	}
	if entity, ok := strings.CutPrefix(text, "+"); ok && known {
		return b.newRecord(entity)
	}
	return strings.ReplaceAll(text, "#", fmt.Sprint(b.serial))
}

// badValues generates invalid values for every field of an entity.
func (b *inputFixture) badValues(e *crm.Entity) []badValue {
	all := []badValue{
		{fault: "unknown field", field: "no_such_field", text: "x", want: crm.CodeUnknownField},
		{fault: "system field", field: "created_by", text: "x", want: crm.CodeReadOnly},
	}
	for _, f := range e.Fields {
		for _, bad := range b.badValuesOfField(e, f) {
			bad.field = f.Name
			if f.Immutable && bad.needsValidRecord && bad.onlyOp == "" { // any update is rejected, regardless of the value
				bad.onlyOp = "create"
			}
			all = append(all, bad)
		}
	}
	return all
}

func (b *inputFixture) badValuesOfField(e *crm.Entity, f *crm.Field) (out []badValue) {
	if f.Historical { // imports accept it and the API does not, so the channels differ by design
		return nil
	}
	if f.ReadOnly {
		return []badValue{{fault: "read-only field", text: "1", want: crm.CodeReadOnly}}
	}
	invalid := func(fault, text string) { out = append(out, badValue{fault: fault, text: text, want: crm.CodeInvalid}) }
	tooLarge := func(fault, text string) {
		out = append(out, badValue{fault: fault, text: text, want: crm.CodeTooLarge})
	}
	invalidInValidRecord := func(fault, text string, want crm.Code, onlyOp string) {
		out = append(out, badValue{fault: fault, text: text, want: want, onlyOp: onlyOp, needsValidRecord: true})
	}
	overlong := strings.Repeat("x", cmp.Or(f.Max, crm.MaxText)+1)
	switch f.Kind {
	case crm.Text, crm.Address:
		tooLarge("too long", overlong)
		invalid("control character", "a\x01b")
	case crm.Encrypted:
		tooLarge("too long to encrypt", strings.Repeat("x", f.MaxPlaintext()+1))
		if f.Format == crm.FormatIBAN {
			invalid("wrong check digits", "NO9386011117948")
		}
	case crm.Integer:
		invalid("not an integer", "many")
		invalid("fraction", "1.5")
		invalid("integer out of range", "9223372036854775808")
	case crm.Decimal:
		invalid("not a number", "much")
		invalid("number out of range", "9223372036854775808")
		if f.Percent {
			invalid("percentage above 100", "100.01")
			invalid("negative percentage", "-5")
		}
		if !f.Money {
			invalid("currency on a plain number", "5 EUR")
		}
	case crm.Bool:
		invalid("not a boolean", "maybe")
	case crm.Date, crm.Instant:
		invalid("no such day", "2026-02-30")
		invalid("year out of range", "0999-01-01")
	case crm.Choice, crm.Choices:
		if len(f.Options) > 0 && !f.AllowOther {
			invalid("unknown choice", "no such choice")
		} else {
			invalid("control character in a choice", "a\x01b")
		}
	case crm.Email:
		invalid("not an email address", "ana.example.com")
		tooLarge("email address too long", "ana@"+overlong)
	case crm.URL:
		invalid("not a web address", "ftp://example.com")
	case crm.Phone:
		invalid("not a phone number", "none")
	case crm.File:
		invalid("not base64", "***")
	case crm.Link: // non-ID text is not always invalid: the CLI and imports look it up as a key
		switch e.Name + "." + f.Name {
		case "web_form.queue": // a lead form cannot have one
			invalidInValidRecord("dangling link", crm.RecordID{0: 0xff, 15: 1}.String(), crm.CodeInvalid, "")
		default:
			invalidInValidRecord("dangling link", crm.RecordID{0: 0xff, 15: 1}.String(), crm.CodeNotFound, "")
		}
	default:
		b.t.Errorf("%s.%s: no bad values are known for the kind %s", e.Name, f.Name, f.Kind)
	}
	switch {
	case f.Required && f.Default == "" && f.Series == "", e.Name == "lead" && f.Name == "last_name": // its valid row has no email
		invalidInValidRecord("required value missing", "", crm.CodeRequired, "")
	case f.Required && len(f.Moves) > 0:
		invalidInValidRecord("status cleared", "", crm.CodeTransition, "update")
	case f.Required && !f.Immutable:
		invalidInValidRecord("required value cleared", "", crm.CodeRequired, "update")
	}
	if f.Unique && !f.Immutable && f.Series == "" && (f.Kind == crm.Text || f.Kind == crm.Email) {
		// On create, an import would update the existing record instead.
		invalidInValidRecord("duplicate value", "", crm.CodeDuplicateKey, "update")
	}
	if f.Immutable && f.Kind == crm.Text && f.Required {
		others := map[string]string{"entity": "contact", "base": "GBP", "currency": "GBP"}
		invalidInValidRecord("immutable field", cmp.Or(others[f.Name], "other"), crm.CodeReadOnly, "update")
	}
	for _, bad := range slices.Concat(semanticBadValues[f.Name], semanticBadValues[e.Name+"."+f.Name]) {
		invalidInValidRecord(bad.fault, bad.text, bad.want, bad.onlyOp)
	}
	return out
}

// checkRejected sends a bad value through a channel and verifies that it is rejected. It returns false if
// the channel cannot send the value.
func (b *inputFixture) checkRejected(ch inputChannel, e *crm.Entity, bad badValue) bool {
	id := b.recordID(e.Name)
	if bad.onlyOp != "" && bad.onlyOp != ch.op || id == "" && (bad.needsValidRecord || ch.op == "update") || !b.accepts(ch, e, bad.field) {
		return false
	}
	row := inputRow{}
	if ch.op == "create" {
		row, id = b.validRow(e), ""
	}
	if e.Name == "report_schedule" && bad.field == "dashboard" { // a schedule has either a report or a dashboard
		delete(row, "report")
	}
	if row[bad.field] = bad.text; bad.want == crm.CodeDuplicateKey {
		existing := b.validRow(e)
		existing[bad.field] = b.validValue(e, e.Field(bad.field))
		if err := b.sendByAPI(b.staff)(e.Name, "", existing); err != nil {
			b.t.Errorf("a second %s cannot be created: %v", e.Name, err)
		}
		row[bad.field] = existing[bad.field]
	}
	if ch.name == "import update" && bad.text == "" && bad.want != crm.CodeDuplicateKey && e.Field(bad.field).Default != "" {
		bad.want = "" // an empty cell keeps a value that has a default
	}
	before, _ := b.changedSince(crm.Pending, ch, id)
	got := cmp.Or(ch.send(e.Name, id, row), &crm.Error{})
	b.removeJobs(ch)
	if _, changed := b.changedSince(before, ch, id); got.Code != bad.want || changed != nil {
		b.t.Errorf("%s.%s, %s, by %s: code %q (%.200s), changed %v; want %q and no change",
			e.Name, bad.field, bad.fault, ch.name, got.Code, got.Message, changed, bad.want)
	}
	return true
}

// removeJobs deletes all jobs after an import. Every import reads the job list, so a long list would slow
// the test.
func (b *inputFixture) removeJobs(ch inputChannel) {
	if !strings.HasPrefix(ch.name, "import") {
		return
	}
	jobs, err := b.staff.Imports().List(b.t.Context())
	must(b.t, err)
	for _, job := range jobs {
		must(b.t, b.staff.Jobs().Remove(b.t.Context(), job.ID))
	}
}

// accepts reports whether a channel can write a field. For the portal that depends on the customer's
// permissions. For any other channel, it checks that the channel can store a valid record, which shows
// that later errors come from the bad value.
func (b *inputFixture) accepts(ch inputChannel, e *crm.Entity, field string) bool {
	portal, f := strings.HasPrefix(ch.name, "portal"), e.Field(field)
	if b.ids[e.Name] == "" || !portal && ch.op == "update" {
		return !portal
	}
	key := ch.name + " " + e.Name
	if portal {
		key += "." + field
	}
	accepted, cached := b.acceptCache[key]
	if cached {
		return accepted
	}
	row, id := inputRow{}, b.ids[e.Name]
	if ch.op == "create" {
		row, id = b.validRow(e), ""
	}
	if portal && f == nil { // for an unknown field, test the title field to learn whether customers can write the entity
		f = e.Field(e.Title[0])
	}
	if portal && f != nil {
		row[f.Name] = b.validValue(e, f)
	}
	err := ch.send(e.Name, id, row)
	if err != nil && !portal {
		b.t.Errorf("a valid %s is refused by %s: %v", e.Name, ch.name, err)
	}
	b.acceptCache[key] = err == nil
	return err == nil
}

// changedSince returns the node's revision, and the entities of the records that callers have changed
// after rev. The record that logs a mass update does not count.
func (b *inputFixture) changedSince(rev crm.Rev, ch inputChannel, target string) (now crm.Rev, entities []string) {
	f, err := b.node.Master().Read(b.t.Context(), crm.Consistency{Level: crm.Local}, func(rd *store.Reader) error {
		for rec, err := range rd.Recent(false, nil) {
			if err != nil || rec.Stamp.Rev <= rev {
				return err
			}
			isLogRecord := ch.name == "record mass update" && rec.Entity == catalog.MassUpdate && rec.ID.String() != target
			if !isLogRecord && (rec.Stamp.Actor == "admin" || access.IsCustomer(rec.Stamp.Actor)) { // ignore the node's own background edits
				entities = append(entities, rd.Schema().EntityByID(rec.Entity).Name)
			}
		}
		return nil
	})
	must(b.t, err)
	return f.Rev, entities
}

func (b *inputFixture) channels() []inputChannel {
	out := []inputChannel{{"record mass update", "update", b.sendByMassUpdate}}
	for _, op := range []string{"create", "update"} {
		out = append(out,
			inputChannel{"API " + op, op, b.sendByAPI(b.staff)},
			inputChannel{"mutation " + op, op, b.sendByMutation},
			inputChannel{"CLI " + op, op, b.sendByCLI},
			inputChannel{"import " + op, op, b.sendByImport},
			inputChannel{"portal " + op, op, b.sendByAPI(b.portal)},
		)
	}
	return out
}

func (r inputRow) fields() api.Fields {
	out := api.Fields{}
	for name, text := range r {
		out[name] = text
	}
	return out
}

func (b *inputFixture) jsonFields(r inputRow) map[string]json.RawMessage {
	out := map[string]json.RawMessage{}
	for name, text := range r {
		var err error
		out[name], err = json.Marshal(text)
		must(b.t, err)
	}
	return out
}

func inputError(err error) *crm.Error {
	if err == nil {
		return nil
	}
	return &crm.Error{Code: crm.CodeOf(err), Message: err.Error()}
}

func (b *inputFixture) sendByAPI(c *client.Client) func(entity, id string, row inputRow) *crm.Error {
	return func(entity, id string, row inputRow) *crm.Error {
		if id == "" {
			_, err := c.Records().Create(b.t.Context(), entity, row.fields(), 0)
			return inputError(err)
		}
		_, err := c.Records().Patch(b.t.Context(), entity, id, "", row.fields(), 0)
		return inputError(err)
	}
}

func (b *inputFixture) sendByMutation(entity, id string, row inputRow) *crm.Error {
	op := crm.OpJSON{Op: "patch", Entity: entity, Record: id, Fields: b.jsonFields(row)}
	if id == "" {
		op.Op = "create"
	}
	_, err := b.staff.Records().Mutate(b.t.Context(), api.MutationRequest{Ops: []crm.OpJSON{op}}, 0)
	return inputError(err)
}

func (b *inputFixture) sendByMassUpdate(entity, id string, row inputRow) *crm.Error {
	patch := api.MassUpdate{Verb: api.MassPatch, Entity: entity, Records: []api.MassRecord{{ID: id}}, Set: b.jsonFields(row)}
	job, err := b.staff.MassUpdates().Start(b.t.Context(), patch)
	for err == nil && job.State.Active() {
		job, err = b.staff.Jobs().Await(b.t.Context(), job.ID, time.Second)
	}
	if len(job.Skipped) > 0 {
		return &crm.Error{Code: job.Skipped[0].Code, Message: job.Skipped[0].Reason}
	}
	return inputError(cmp.Or(err, job.Error.Err()))
}

var printedCode = regexp.MustCompile(`(?m)^tradepost: .* \[([a-z_/]+)\]$`)

// printedError returns the error that a command has printed.
func printedError(r result) *crm.Error {
	if r.code == 0 {
		return nil
	}
	e := &crm.Error{Message: r.stderr}
	if m := printedCode.FindStringSubmatch(r.stderr); m != nil {
		e.Code = crm.Code(m[1])
	}
	return e
}

func (b *inputFixture) sendByCLI(entity, id string, row inputRow) *crm.Error {
	args := []string{"record", "update", entity, id}
	if id == "" {
		args = []string{"record", "create", entity}
	}
	for _, name := range slices.Sorted(maps.Keys(row)) {
		args = append(args, name+"="+row[name])
	}
	return printedError(tradepost(b.t, b.cliNode, "", args...))
}

func (b *inputFixture) sendByImport(entity, id string, row inputRow) *crm.Error {
	row = maps.Clone(row)
	args := []string{"import", "-o", "json", entity}
	if id != "" {
		row["id"], args = id, append(args, "--key", "id", "--mode", "update")
	} else { // add an ignored column, so that no row is empty and every file is unique
		b.serial++
		row["serial"], args = fmt.Sprint(b.serial), append(args, "--map", "serial=")
	}
	header := slices.Sorted(maps.Keys(row))
	var cells []string
	for _, name := range header {
		cells = append(cells, row[name])
	}
	var file strings.Builder
	must(b.t, csv.NewWriter(&file).WriteAll([][]string{header, cells}))
	r := tradepost(b.t, b.cliNode, "", append(args, tempCSV(b.t, file.String()))...)
	var out struct{ Failures []api.RowProblem }
	if r.code != 0 && json.Unmarshal([]byte(r.stdout), &out) == nil && len(out.Failures) > 0 {
		return &crm.Error{Code: out.Failures[0].Code, Message: out.Failures[0].Error}
	}
	return printedError(r)
}
