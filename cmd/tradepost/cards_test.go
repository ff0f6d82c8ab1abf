package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli/data"
	"github.com/tradepost-crm/tradepost/crm"
)

// tempFile writes a file with the given name to a new temporary directory. The extension determines its
// format.
func fileIn(t *testing.T, name, content string) string {
	t.Helper()
	name = filepath.Join(t.TempDir(), name)
	must(t, os.WriteFile(name, []byte(content), 0o600))
	return name
}

const people = `BEGIN:VCARD
VERSION:3.0
UID:acme
N:;;;;
FN:Acme
ORG:Acme
X-ABShowAs:COMPANY
ADR;TYPE=WORK:;;Karl Johans gate 1;Oslo;;0154;Norway
END:VCARD
BEGIN:VCARD
VERSION:3.0
UID:ann
N:Berg;Ann;;;
ORG:Acme;Sales
EMAIL:ann@example.com
EMAIL:ann@home.example.com
TEL;TYPE=CELL:+47 900 00 000
ADR;TYPE=HOME:;;Storgata 1;Bergen;;5003;Norway
NOTE:=1+1
END:VCARD
BEGIN:VCARD
VERSION:2.1
N:Null;Bo
ORG:Bolt
TEL:nobody knows
END:VCARD
BEGIN:VCARD
N:NULL;Kit
ORG:Bolt
END:VCARD
`

func TestImportCards(t *testing.T) {
	d := newDesk(t)
	name := fileIn(t, "people.vcf", people)
	r := tradepost(t, d, "", "import", "account", name)
	if r.code != cli.ExitOK || !strings.Contains(r.stderr, "left out, cards of people: 3 (tradepost import contact "+name+" takes them)") {
		t.Errorf("accounts: exit %d\n%s", r.code, r.stderr)
	}
	got := counted(t, d, cli.ExitFailed, "contact", name, "--map", "more emails=description")
	if got.Counts != (api.Counts{Created: 3, Partial: 2}) || !strings.Contains(got.Failures[1].Error, "--create-links account") || got.Failures[0].Line != 21 {
		t.Errorf("without the companies: %+v", got)
	}
	got = counted(t, d, cli.ExitFailed, "contact", name, "--create-links", "account")
	if got.Counts != (api.Counts{Updated: 3, Partial: 1, Linked: 1}) || got.Failures[0].Error != `left out: phone: "nobody knows" is not a phone number` {
		t.Errorf("with the companies: %+v", got)
	}
	failures := name + ".failed.csv"
	must(t, os.WriteFile(failures, []byte(strings.Replace(read(t, failures), "nobody knows", "+47 22 12 34 56", 1)), 0o600))
	if got := counted(t, d, cli.ExitOK, "contact", failures); got.Updated != 1 {
		t.Errorf("the corrected failures: %+v\n%s", got, read(t, failures))
	}
	out := ok(t, d, "record", "list", "contact", "--fields", "first_name,last_name,account,phone,description", "--sort", "first_name")
	wants(t, out, "Ann", "Acme", "=1+1", "Bo", "Null", "Bolt", "+47 22 12 34 56", "Kit", "NULL")
}

// Two replicas that auto-create a linked account with the same name must use different IDs, because
// neither may have access to the other's record. A repeated import on one replica finds its own record.
func TestMadeLinksOfTwoBranches(t *testing.T) {
	lisbon, porto := newDesk(t), newDeskAt(t, "porto")
	name := fileIn(t, "ann.vcf", "BEGIN:VCARD\nN:Berg;Ann\nORG:Acme\nEND:VCARD\n")
	made := func(d *desk) string {
		counted(t, d, cli.ExitOK, "contact", name, "--create-links", "account")
		return strings.Fields(ok(t, d, "export", "account", "--fields", "id"))[1]
	}
	id := made(lisbon)
	if made(porto) == id {
		t.Errorf("both replicas created account %s; the masters would reject the second one and its contacts", id)
	}
	if ok(t, lisbon, "export", "contact", "--fields", "id,external_id") == ok(t, porto, "export", "contact", "--fields", "id,external_id") {
		t.Error("both replicas gave the contact the same key; the masters would reject the second one and its batch")
	}
	ok(t, lisbon, "record", "update", "account", id, "name=Acme AS")
	if got := made(lisbon); got != id {
		t.Errorf("created %s instead of reusing the renamed account %s", got, id)
	}
	ok(t, lisbon, "record", "delete", "account", id, "--yes")
	bo := fileIn(t, "bo.vcf", "BEGIN:VCARD\nN:Dahl;Bo\nORG:Acme\nEND:VCARD\n")
	if got := counted(t, lisbon, cli.ExitFailed, "contact", bo, "--create-links", "account"); got.Failures[0].Code != crm.CodeDeleted {
		t.Errorf("new contact for a deleted account: %+v", got)
	}
}

// Fields that a vCard omits keep their values. An address or a name is replaced as a whole.
func TestImportCardsKeepsWhatTheyDoNotSay(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "record", "create", "contact", "external_id=ann", "first_name=Ann", "middle_name=Mari", "last_name=Berg", "phone=+47 22 12 34 56",
		"mailing_address.city=Oslo", "mailing_address.state=Oslo", "description=likes tea")
	card := func(lines string) string {
		return fileIn(t, "ann.vcf", "BEGIN:VCARD\nUID:ann\n"+lines+"END:VCARD\n")
	}
	if got := counted(t, d, cli.ExitOK, "contact", card("N:Berg;Ann;Mari\n")).Counts; got != (api.Counts{Unchanged: 1}) {
		t.Errorf("card with fewer fields: %+v", got)
	}
	counted(t, d, cli.ExitOK, "contact", card("N:Berg;Ann\nADR:;;;Bergen\n"))
	out := ok(t, d, "export", "contact")
	wants(t, out, "likes tea", "+47 22 12 34 56", "Bergen")
	for _, gone := range []string{"Oslo", "Mari"} {
		if strings.Contains(out, gone) {
			t.Errorf("%s was not cleared:\n%s", gone, out)
		}
	}
	counted(t, d, cli.ExitOK, "contact", csvIn(t, "external_id,Remark,phone\nann,,\n"), "--map", "Remark=description?")
	if out = ok(t, d, "export", "contact"); !strings.Contains(out, "likes tea") || strings.Contains(out, "+47") {
		t.Errorf("optional CSV column:\n%s", out)
	}
}

// An invalid value in an optional column is skipped and does not fail a row that has a key.
func TestImportLeavesOut(t *testing.T) {
	d := newDesk(t)
	ok(t, d, "record", "create", "account", "external_id=A", "name=Acme", "phone=+47 22 12 34 56")
	name := csvIn(t, "external_id,name,Phone?\nA,Acme AS,none\nB,,none\n")
	got := counted(t, d, cli.ExitFailed, "account", name, "--map", "Phone?=phone?")
	if got.Counts != (api.Counts{Updated: 1, Partial: 1, Failed: 1}) || got.Failures[1].Error != `name: a new account needs it; column 3 (Phone?): "none" is not a phone number` {
		t.Errorf("with a key: %+v", got)
	}
	wants(t, ok(t, d, "export", "account"), "Acme AS", "+47 22 12 34 56")
	if got := counted(t, d, cli.ExitFailed, "account", csvIn(t, "name,phone?\nBolt,none\n")).Counts; got != (api.Counts{Failed: 1}) {
		t.Errorf("without a key (importing the corrected row would create a duplicate): %+v", got)
	}
	got = counted(t, d, cli.ExitFailed, "account", csvIn(t, "external_id,billing_address.city?\nA,Os\vlo\n"))
	if got.Counts != (api.Counts{Unchanged: 1, Partial: 1}) {
		t.Errorf("an address with a control character: %+v", got)
	}
	counted(t, d, cli.ExitOK, "account", csvIn(t, "external_id,Phone?\nA,\n"))
	if out := ok(t, d, "export", "account"); strings.Contains(out, "+47") {
		t.Errorf("a header that ends in a question mark was treated as an optional column:\n%s", out)
	}
}

// Importing an export into the same node changes nothing. Importing it into another node and exporting it
// again produces the same file.
func TestExportCardsRoundTrip(t *testing.T) {
	d, other := newDesk(t), newDesk(t)
	ok(t, d, "record", "create", "account", "external_id=A", "name=Acme; Sons, Ltd", "phone=+47 22 12 34 56", "website=https://example.com/a,b", "tags=a,b",
		"billing_address.street=Gate 1\nc/o Berg", "billing_address.city=Oslo", "shipping_address.city=Bergen")
	ok(t, d, "record", "create", "account", "external_id=B", "name=Acme; Sons, Ltd", "description=another one of the same name")
	ok(t, d, "record", "create", "contact", "last_name=Berg", "first_name=Åse", "account.external_id=B", "email=a@example.com", "birthdate=1985-04-12", "description='=1+1")
	ok(t, d, "record", "create", "contact", "last_name=NULL", "external_id=n", "mailing_address.country=Norway", "points=3")
	ok(t, d, "record", "create", "activity", "external_id=call", "kind=call", "subject=About tea", "at=2026-11-21T09:00:00.123Z", "duration_minutes=5", "done=true", "direction=in")
	ok(t, d, "record", "create", "activity", "kind=task", "at=2026-11-21", "due_date=2026-11-30", "done=false", "body=a\nb")
	ok(t, d, "record", "create", "activity", "kind=meeting", "at=2026-11-21", "duration_minutes=1440")
	for _, c := range []struct{ entity, format, ending string }{
		{"account", "vcard", "vcf"}, {"contact", "vcard", "vcf"}, {"contact", "vcard3", "vcf"}, {"activity", "ical", "ics"},
	} {
		args := []string{"export", c.entity, "--format", c.format, "--sort", "external_id,created_at"}
		first := ok(t, d, args...)
		name := fileIn(t, "export."+c.ending, first)
		got := counted(t, d, cli.ExitOK, c.entity, name).Counts
		if got != (api.Counts{Unchanged: got.Rows()}) || got.Rows() < 2 {
			t.Errorf("%s as %s: importing the node's own export changed records: %+v\n%s", c.entity, c.format, got, first)
		}
		if c.format == "vcard3" {
			continue
		}
		if c.entity == "contact" { // on the other node too, the link's name matches two accounts
			name = fileIn(t, "export.vcf", strings.ReplaceAll(first, `ORG:Acme\; Sons\, Ltd`, "ORG:Bolt"))
			first = read(t, name)
		}
		if args := []string{c.entity, name}; c.entity == "contact" {
			counted(t, other, cli.ExitOK, append(args, "--create-links", "account")...)
		} else {
			counted(t, other, cli.ExitOK, args...)
		}
		sorted := func(s string) string { return strings.Join(sortedCards(s), "") }
		if second := ok(t, other, args...); sorted(second) != sorted(first) {
			t.Errorf("%s: another node exports\n%s\nwant\n%s", c.entity, second, first)
		}
	}
}

// sortedCards returns the items of a file in an order that does not depend on record IDs.
func sortedCards(s string) []string {
	cards := strings.SplitAfter(s, "\r\nEND:V")
	slices.Sort(cards)
	return cards
}

func TestCardsForTheWrongEntity(t *testing.T) {
	d := newDesk(t)
	events := fileIn(t, "calendar.ics", "BEGIN:VEVENT\nDTSTART:20261121T090000Z\nEND:VEVENT\n")
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"import", "contact", events}, "the file holds nothing to import as contact, but events: 1 (tradepost import activity"},
		{[]string{"import", "contact", fileIn(t, "empty.vcf", "")}, "the file holds no card and no calendar entry"},
		{[]string{"import", "order", events}, "neither holds records of order"},
		{[]string{"import", "activity", events, "--zone", "Oslo"}, "no time zone known here"},
		{[]string{"import", "activity", events, "--create-links", "subject"}, `activity has no link "subject"`},
		{[]string{"export", "order", "--format", "vcard"}, "neither suits order"},
		{[]string{"export", "contact", "--format", "ical"}, "neither suits contact"},
		{[]string{"export", "contact", "--format", "pdf"}, "none of csv, xlsx, vcard, vcard3, ical, jsonl"},
		{[]string{"export", "contact", "--format", "vcard", "--fields", "email"}, "leave it out, or export csv"},
		{[]string{"export", "contact", "--safe", "--raw"}, "[safe raw]"},
		{[]string{"export", "contact", "--format", "vcard", "-o", "json"}, "leave one of the two out"},
	} {
		if r := tradepost(t, d, "", c.args...); r.code != cli.ExitUsage || !strings.Contains(r.stderr, c.want) {
			t.Errorf("%s: exit %d, %s", strings.Join(c.args, " "), r.code, r.stderr)
		}
	}
}

// TestDocumentedCards runs the vCard and calendar commands in docs/import.md.
func TestDocumentedCards(t *testing.T) {
	d := newDesk(t)
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "people.vcf"), []byte(strings.Replace(people, "nobody knows", "+47 22 12 34 56", 1)), 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "calendar.ics"), []byte("BEGIN:VEVENT\nSUMMARY:Tea\nDTSTART;VALUE=DATE:20261121\nEND:VEVENT\n"), 0o600))
	runAll(t, d, dir, commands(t, "vCards and calendars"))
	if got := figures(t, d, "report", "contact") + figures(t, d, "report", "account") + figures(t, d, "report", "activity"); got != "321" {
		t.Errorf("contacts, accounts, activities: %s, want 321", got)
	}
	wants(t, ok(t, d, "export", "activity", "--format", "ical", "--zone", "Europe/Oslo"), "DTSTART;VALUE=DATE:20261121")
	guests := fileIn(t, "guests.ics", "BEGIN:VEVENT\nSUMMARY:Cake\nDTSTART:20261121T090000Z\nATTENDEE:mailto:ann@example.com\nEND:VEVENT\n")
	ok(t, d, "import", "activity", guests, "--map", "attendee=contact.email")
	wants(t, ok(t, d, "record", "list", "activity", "--fields", "subject,contact"), "Cake", "Ann Berg")
}

func TestImportCardsResumes(t *testing.T) {
	var b strings.Builder
	for i := range 250 {
		fmt.Fprintf(&b, "BEGIN:VCARD\nN:Berg %d\nTEL:%d\nEND:VCARD\n", i, i*100) // the first phone number is invalid
	}
	d := newDesk(t)
	name := fileIn(t, "people.vcf", b.String())
	d.commits, d.failAt = 0, 2
	if r := tradepost(t, d, "", "import", "contact", name); r.code != cli.ExitUnavailable || !strings.Contains(r.stderr, "0 of 250 rows are done") {
		t.Fatalf("interrupted import: exit %d\n%s", r.code, r.stderr)
	}
	if got := counted(t, d, cli.ExitFailed, "contact", name, "--resume").Counts; got != (api.Counts{Created: 250, Partial: 1}) {
		t.Errorf("resumed import: %+v", got)
	}
}

func TestCardEncodings(t *testing.T) {
	wide := func(s string) string {
		var b strings.Builder
		for _, c := range utf16.Encode([]rune(s)) {
			b.Write([]byte{byte(c), byte(c >> 8)})
		}
		return b.String()
	}
	const card = "BEGIN:VCARD\r\nUID:a\r\nN:Müller;Jörg\r\nEND:VCARD\r\n"
	for _, c := range []struct {
		content string
		args    []string
	}{
		{card, nil}, {"\ufeff" + card, nil}, {wide("\ufeff" + card), nil}, {wide(card), []string{"--encoding", "utf-16le"}},
		{strings.NewReplacer("ü", "\xfc", "ö", "\xf6").Replace(card), []string{"--encoding", "windows-1252"}},
	} {
		d := newDesk(t)
		counted(t, d, cli.ExitOK, append([]string{"contact", fileIn(t, "a.vcf", c.content)}, c.args...)...)
		if got := ok(t, d, "export", "contact", "--fields", "first_name,last_name"); got != "first_name,last_name\nJörg,Müller\n" {
			t.Errorf("%q: %s", c.content, got)
		}
	}
}

// Every file in the public corpora is imported. Importing the resulting export must change nothing.
func TestCorporaRoundTrip(t *testing.T) {
	d := newDesk(t)
	for _, c := range []struct{ corpus, ending, entity, format string }{
		{"vcard", ".vcf", "account", "vcard"}, {"vcard", ".vcf", "contact", "vcard"}, {"ical", ".ics", "activity", "ical"},
	} {
		var sum api.Counts
		must(t, filepath.WalkDir(dataset(t, c.corpus), func(name string, e os.DirEntry, err error) error {
			if err != nil || filepath.Ext(name) != c.ending {
				return err
			}
			args := []string{"import", "-o", "json", c.entity, name, "--encoding", "windows-1252"}
			if c.entity == "contact" {
				args = append(args, "--create-links", "account")
			}
			r := tradepost(t, d, "", args...)
			var got data.ImportText
			if r.code == cli.ExitUsage && strings.Contains(r.stderr, "the file holds no") {
				return nil
			}
			if err := json.Unmarshal([]byte(r.stdout), &got); err != nil {
				t.Errorf("%s: exit %d, %s", name, r.code, r.stderr)
			}
			sum.Created, sum.Updated, sum.Unchanged, sum.Failed = sum.Created+got.Created, sum.Updated+got.Updated, sum.Unchanged+got.Unchanged, sum.Failed+got.Failed
			return nil
		}))
		t.Logf("%s: %+v", c.entity, sum)
		first := ok(t, d, "export", c.entity, "--format", c.format)
		got := counted(t, d, cli.ExitOK, c.entity, fileIn(t, "export"+c.ending, first)).Counts
		if got != (api.Counts{Unchanged: got.Rows()}) || got.Rows() == 0 {
			t.Errorf("%s: importing the export changed records: %+v", c.entity, got)
		}
		if second := ok(t, d, "export", c.entity, "--format", c.format); second != first {
			t.Errorf("%s: a second export differs", c.entity)
		}
	}
}
