package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/test/leakscan"
)

var erasureSeed = flag.Uint64("erasure-seed", 1, "seed of the people and records of the erasure test")

const (
	erasureCount = 200
	// maxHeld is more than the records of one employer that have a shared name, number or address.
	maxHeld = 60
)

// An erasureTest is a cluster with generated people.
type erasureTest struct {
	*population
	t              *testing.T
	ctx            context.Context
	cluster        *Cluster
	master, branch *client.Client

	emails    [][]byte
	afterSync []func() // edits that need the records at both nodes
	recycled  []string // records that are in the recycle bin during the erasures

	failures map[string][]string // by kind
}

// The test erases people who share employers, addresses, phone numbers and parts of their names with people who stay.
// It knows what belongs to whom only from the generator, and uses only the API and the nodes' files.
func TestErasure_RemovesOnePersonAndNobodyElse(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 9*time.Minute)
	defer cancel()
	x := &erasureTest{population: newPopulation(t, *erasureSeed), t: t, ctx: ctx, failures: map[string][]string{}}
	defer x.report()
	x.populate()
	before := x.readRecords(x.master)
	x.checkControls(before)
	for _, ref := range x.recycled {
		entity, id, _ := strings.Cut(ref, ":")
		_, err := x.master.Records().Delete(ctx, entity, id, "", 0)
		must(t, err)
	}
	x.sync()

	x.eraseAll()
	onDisk := x.scanDisks() // as soon as the receipts say so
	x.restoreRecycled()
	remaining := map[*identifier][]string{}
	for _, node := range []*client.Client{x.master, x.branch} {
		after := x.readRecords(node)
		if node == x.master {
			x.checkOthersUnchanged(before, after)
		}
		x.checkRecords(node, after, remaining)
		x.checkLists(node, remaining)
	}
	x.checkDisks(onDisk, remaining)
	t.Logf("seed %d: %d of %d people erased, in %d records; %d identifiers remain in records that the receipts name",
		*erasureSeed, len(x.subjects()), len(x.people), len(before), len(remaining))
}

func (x *erasureTest) fail(kind, format string, args ...any) {
	x.failures[kind] = append(x.failures[kind], fmt.Sprintf(format, args...))
}

func (x *erasureTest) report() {
	for _, kind := range slices.Sorted(maps.Keys(x.failures)) {
		list := slices.Compact(slices.Sorted(slices.Values(x.failures[kind])))
		x.t.Errorf("%d × %s, such as\n%s", len(list), kind, strings.Join(list[:min(3, len(list))], "\n"))
	}
}

func (x *erasureTest) subjects() []*individual {
	return slices.DeleteFunc(slices.Clone(x.people), func(p *individual) bool { return !p.erase })
}

func (x *erasureTest) populate() {
	t, ctx := x.t, x.ctx
	imap := startDovecot(ctx, t)
	x.cluster = startSitesAt(ctx, t, 1, map[string][]string{"lisbon": {"iberia"}}, onLoopback)
	reconfigure(t, x.cluster, "egress_allow: [127.0.0.0/8]\nrate_limit: 0\n")
	x.master, x.branch = clientOf(t, x.cluster.Masters[0]), clientOf(t, x.cluster.Replicas[0])
	mailbox := &mailboxTest{t: t, dovecot: imap, api: x.master}
	must(t, mailbox.connect(ctx, api.MailConnection{Password: dovecotPassword}))
	x.sync()
	for n := range erasureCount / subjectsPerEmployer {
		x.addEmployer(n)
	}
	x.sync()
	for _, edit := range x.afterSync {
		edit()
	}
	imap.add(t, x.emails...)
	if status := mailbox.await(ctx, syncedWith(len(x.emails))); status.Stored != len(x.emails) {
		t.Fatalf("got %+v, want %d stored emails", status, len(x.emails))
	}
	x.sync()
}

// sync waits until both nodes have all edits and files.
func (x *erasureTest) sync() {
	must(x.t, Await(x.ctx, "the outbox to drain", func() (bool, error) {
		outbox, err := x.branch.Diagnostics().Outbox(x.ctx)
		return err == nil && len(outbox) == 0, err
	}))
	head := headOf(x.ctx, x.t, x.cluster)
	for _, node := range []*client.Client{x.master, x.branch} {
		must(x.t, awaitRev(x.ctx, node, head))
		for file, err := range node.Records().List(x.ctx, "file", client.Query{Limit: 1000}) {
			must(x.t, err)
			must(x.t, Await(x.ctx, "the content of a file", func() (bool, error) {
				err := node.Files().Download(x.ctx, file.ID, io.Discard)
				return err == nil, err
			}))
		}
	}
}

// eraseAll erases the subjects in random order, and waits for the receipts. The branch is down for all but the last ten.
func (x *erasureTest) eraseAll() {
	subjects, branch, began := x.subjects(), x.cluster.Replicas[0], time.Now()
	x.Shuffle(len(subjects), func(i, j int) { subjects[i], subjects[j] = subjects[j], subjects[i] })
	must(x.t, branch.Stop())
	erasures := map[string]*individual{}
	for i, p := range subjects {
		if i == len(subjects)-10 {
			must(x.t, errors.Join(branch.Start(), branch.AwaitReady(x.ctx)))
		}
		if i%4 == 0 {
			x.checkExport(p)
		}
		result, err := x.master.Privacy().Erase(x.ctx, api.ErasureRequest{Records: []string{p.ref()}, Reason: "request", Force: true})
		if err != nil || len(result.Erasures) == 0 {
			x.fail("erasure failed", "%s: %v", p.name(), err)
		}
		for _, id := range result.Erasures {
			erasures[id] = p
		}
	}
	x.t.Logf("the erasures took %v", time.Since(began))
	for id, p := range erasures {
		var receipt api.ErasureReceipt
		must(x.t, awaitEvery(x.ctx, 200*time.Millisecond, "the receipt", func() (_ bool, err error) {
			receipt, err = x.master.Privacy().Receipt(x.ctx, id)
			return err == nil && receipt.Pending == 0, err
		}))
		for _, held := range receipt.Remaining {
			if p.held[held.Record] = true; held.Reason == "" || !strings.Contains(receipt.Signed, held.Record) {
				x.fail("receipt lacks a reason or a signature", "%+v", held)
			}
		}
		for ref := range p.mayRemain {
			if !p.held[ref] {
				x.fail("receipt omits a retained record", "%s: %s", p.name(), ref)
			}
		}
		if len(p.held) > maxHeld {
			x.fail("receipt names too many records", "%s: %d", p.name(), len(p.held))
		}
	}
	x.t.Logf("all nodes had confirmed after %v", time.Since(began))
}

func (x *erasureTest) checkExport(p *individual) {
	text := x.get(x.master, "privacy/export?records="+p.ref())
	if !strings.Contains(text, p.secret) || !strings.Contains(text, p.email) {
		x.fail("export lacks the person", "%s", p.name())
	}
	for _, id := range x.find(text) {
		if !slices.Contains(id.owners, p) {
			x.fail("export has another person", "%s: %s", p.name(), excerpt(text, id))
		}
	}
}

// restoreRecycled makes what remains in the recycle bin readable. Later checks notice if too much or too little returns.
func (x *erasureTest) restoreRecycled() {
	for _, ref := range x.recycled {
		entity, id, _ := strings.Cut(ref, ":")
		isSubject := slices.ContainsFunc(x.subjects(), func(p *individual) bool { return p.id == id })
		if _, err := x.master.Records().Restore(x.ctx, entity, id, 0); err != nil && !isSubject {
			x.fail("others: cannot restore "+entity, "%s: %v", id, err)
		}
	}
	x.sync()
}

// get returns the text of an API response.
func (x *erasureTest) get(node *client.Client, path string) string {
	response, err := node.Stream(x.ctx, "/api/v1/"+path)
	if err != nil {
		x.t.Fatalf("GET %s: %v", path, err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	must(x.t, err)
	return flatten(string(body))
}

// valueSeparator keeps adjacent values from forming an identifier.
const valueSeparator = " ǂ "

// flatten returns the values in decoded JSON as text. It also decodes strings that contain JSON.
func flatten(v any) string {
	var parts []string
	switch v := v.(type) {
	case string:
		var decoded any
		if strings.IndexAny(v, `{["`) != 0 || json.Unmarshal([]byte(v), &decoded) != nil {
			return v
		}
		return flatten(decoded)
	case []any:
		for _, item := range v {
			parts = append(parts, flatten(item))
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, flatten(v[key]))
		}
	default:
		return fmt.Sprint(v)
	}
	return strings.Join(parts, valueSeparator)
}

func excerpt(text string, id *identifier) string {
	at := strings.Index(text, id.text)
	if at < 0 {
		return fmt.Sprintf("%s %q in %q", id.kind, id.text, text[max(0, len(text)-500):])
	}
	return fmt.Sprintf("%s %q in %q", id.kind, id.text, text[max(0, at-60):min(len(text), at+90)])
}

// recordTexts has the text of each field, by "entity:id" and field name.
type recordTexts map[string]map[string]string

// readRecords reads all records. It adds the content of files, emails as they are shown, and full names as further fields.
func (x *erasureTest) readRecords(node *client.Client) recordTexts {
	schema, err := node.Schema().Get(x.ctx)
	must(x.t, err)
	records := recordTexts{}
	for _, e := range schema.Entities {
		if e.Secret || e.ID == crm.EntityField {
			continue
		}
		for r, err := range node.Records().List(x.ctx, e.Name, client.Query{Limit: 1000}) {
			must(x.t, err)
			fields := map[string]string{}
			for name, raw := range r.Fields {
				fields[name] = flatten(string(raw))
			}
			switch {
			case e.Name == "file":
				fields["content"] = x.get(node, "file/"+r.ID+"/content")
			case e.Name == "activity" && r.Text("kind") == "email":
				fields["shown"] = x.get(node, "emails/"+r.ID)
			case e.IsPerson():
				fields["full_name"] = r.Text("first_name") + " " + r.Text("last_name")
			}
			records[e.Name+":"+r.ID] = fields
		}
	}
	return records
}

// checkControls checks that the searches find people before they are erased.
func (x *erasureTest) checkControls(records recordTexts) {
	places := map[string]bool{}
	for ref, fields := range records {
		entity, _, _ := strings.Cut(ref, ":")
		for name, text := range fields {
			if slices.ContainsFunc(x.find(text), (*identifier).mustGo) {
				places[entity+"."+name] = true
			}
		}
	}
	for _, place := range strings.Fields(`contact.full_name lead.email activity.body activity.copies activity.shown
		case.description message.body file.name file.content review.lost review.ops merge.title`) {
		if !places[place] {
			x.fail("control: nobody was found", "in %s", place)
		}
	}
	onDisk := x.scanDisks()
	for _, id := range x.diskIdentifiers() {
		for _, p := range slices.Concat(x.cluster.Masters, x.cluster.Replicas) {
			if !slices.ContainsFunc(onDisk[id], func(path string) bool { return strings.HasPrefix(path, p.Name) }) {
				x.fail("control: not found on disk", "%s %q at %s", id.kind, id.text, p.Name)
			}
		}
	}
}

var customerEntities = strings.Fields("account contact lead activity case message file order order_line invoice invoice_line")

// checkOthersUnchanged compares the records that do not belong to a subject. A field may change only if it has an identifier
// that must go, and must then keep all others.
func (x *erasureTest) checkOthersUnchanged(before, after recordTexts) {
	isSubjectsSecret := func(id *identifier) bool { return id.kind == "secret" && id.mustGo() }
	for ref, fields := range before {
		entity, _, _ := strings.Cut(ref, ":")
		all := strings.Join(slices.Collect(maps.Values(fields)), valueSeparator)
		if !slices.Contains(customerEntities, entity) || slices.ContainsFunc(x.find(all), isSubjectsSecret) {
			continue
		}
		if after[ref] == nil {
			x.fail("others: lost "+entity, "%s", ref)
			continue
		}
		for name, old := range fields {
			current := after[ref][name]
			if current == old || name == "updated_at" || name == "updated_by" {
				continue
			}
			had, has := x.find(old), x.find(current)
			if !slices.ContainsFunc(had, (*identifier).mustGo) {
				x.fail("others: changed "+entity+"."+name, "%s: from %.200q to %.200q", ref, old, current)
				continue
			}
			for _, id := range had {
				if !id.mustGo() && !slices.Contains(has, id) {
					x.fail("others: mention removed from "+entity+"."+name, "%s: %s", ref, excerpt(current, id))
				}
			}
		}
	}
}

// checkRecords searches records and their history. An identifier may remain only where both the generator and the person's
// receipt say so, so that a receipt cannot excuse a leak. Those records are added to remaining.
func (x *erasureTest) checkRecords(node *client.Client, records recordTexts, remaining map[*identifier][]string) {
	for ref, fields := range records {
		entity, recordID, _ := strings.Cut(ref, ":")
		if slices.Contains(customerEntities, entity) || entity == "review" {
			fields["history"] = x.get(node, entity+"/"+recordID+"/history")
		}
		for name, text := range fields {
			for _, id := range x.find(text) {
				switch p := id.owners[0]; {
				case !id.mustGo():
				case name == "history" && id.kind == "name" && p.mayRemain[p.ref()] && strings.Contains(text, p.id):
					// the title of a link to a contact whose name is retained
				case !p.mayRemain[ref] || !p.held[ref], ref == p.ref() && id.kind != "name" && id.kind != "address":
					x.fail("API: left in "+entity+"."+name, "%s: %s", ref, excerpt(text, id))
				default:
					remaining[id] = append(remaining[id], ref)
				}
			}
		}
	}
}

func isInRecord(ref string) bool { return !strings.HasPrefix(ref, "file:") }

// checkLists searches what the API derives from records or stores next to them.
func (x *erasureTest) checkLists(node *client.Client, remaining map[*identifier][]string) {
	paths := strings.Fields("recycle-bin notifications updates audit audit/export jobs channel-refusals mailboxes")
	jobs, err := node.Jobs().List(x.ctx, client.JobQuery{})
	must(x.t, err)
	for _, job := range jobs.Items {
		if job.Bulk != nil && job.Bulk.HasFailedRows {
			paths = append(paths, fmt.Sprintf("jobs/%s/failed", job.ID))
		}
	}
	for page := (api.EventPage{HasMore: node == x.master}); page.HasMore; {
		paths = append(paths, "events?limit=1000&after="+url.QueryEscape(page.Next))
		page, err = node.Events().Page(x.ctx, client.EventQuery{After: page.Next, Limit: 1000})
		must(x.t, err)
	}
	for _, p := range x.subjects() {
		paths = append(paths, "search?q="+url.QueryEscape(p.name()))
		hits, err := node.Records().Search(x.ctx, p.secret, nil, 1)
		if must(x.t, err); len(hits) > 0 {
			x.fail("API: found by search", "%s: %+v", p.secret, hits)
		}
	}
	for _, path := range paths {
		text := x.get(node, path)
		for _, id := range x.find(text) {
			if id.mustGo() && !slices.ContainsFunc(remaining[id], isInRecord) {
				x.fail("API: left in "+path[:strings.IndexAny(path+"?", "/?")], "%s %q", id.kind, id.text)
			}
		}
	}
}

// diskIdentifiers returns the identifiers that must go, by their text. It omits those that are part of another, because a
// search of raw bytes cannot tell them apart.
func (x *erasureTest) diskIdentifiers() map[string]*identifier {
	byText := map[string]*identifier{}
	for _, id := range x.identifiers {
		contains := func(other *identifier) bool { return other != id && strings.Contains(other.key, id.key) }
		if id.mustGo() && !slices.ContainsFunc(x.identifiers, contains) {
			byText[id.text] = id
		}
	}
	return byText
}

// scanDisks returns the files of all nodes, including their logs, that have each identifier. Paths start with the node's name.
func (x *erasureTest) scanDisks() map[*identifier][]string {
	byText, found := x.diskIdentifiers(), map[*identifier][]string{}
	result, err := leakscan.NewSearch(slices.Collect(maps.Keys(byText))...).ScanDirs(x.cluster.baseDir)
	must(x.t, err)
	for _, match := range result.Found {
		path := filepath.ToSlash(strings.TrimPrefix(match.Path, x.cluster.baseDir+string(os.PathSeparator)))
		found[byText[match.Text]] = append(found[byText[match.Text]], path)
	}
	return found
}

// checkDisks allows the identifiers of a retained file only in blobs, and those of a retained record only in the databases.
func (x *erasureTest) checkDisks(onDisk, remaining map[*identifier][]string) {
	for id, paths := range onDisk {
		if p := id.owners[0]; id.kind == "name" && p.mayRemain[p.ref()] { // a retained name may be stored in either order
			remaining[id] = append(remaining[id], p.ref())
		}
		for _, path := range paths {
			isExplained := func(ref string) bool {
				if isInRecord(ref) {
					return strings.Contains(path, ".db")
				}
				return strings.Contains(path, "/blobs/")
			}
			if parts := strings.Split(path, "/"); !slices.ContainsFunc(remaining[id], isExplained) {
				x.fail("disk: left in "+strings.Join(parts[:min(2, len(parts))], "/"), "%s %q", id.kind, id.text)
			}
		}
	}
}
