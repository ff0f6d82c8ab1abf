package hostile

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
)

// Every text that the attacker must not see starts with canary and continues with the name of its entity and
// field. Every amount is canaryAmount.
const (
	canary       = "zqxj"
	canaryAmount = 918273645
)

// thief is the address to which the attacker's schedules send their reports.
const thief = "thief@example.net"

var canaryPattern = regexp.MustCompile(`(?i)` + canary + `[a-z]*|918[,. ]?273[,. ]?645`)

// findCanary returns the first canary in text, or "".
func findCanary(text string) string {
	if !strings.Contains(text, canary[1:]) && !strings.Contains(text, "273") {
		return ""
	}
	return canaryPattern.FindString(text)
}

// findings holds what the attackers tried and achieved.
type findings struct {
	byKind  map[string]*tally
	escapes map[string]map[string]*escape // by kind and subject
}

type tally struct{ tried, accepted, escapes int }

type escape struct {
	count   int
	example string
}

func newFindings() *findings {
	return &findings{byKind: map[string]*tally{}, escapes: map[string]map[string]*escape{}}
}

// An action is something that an attacker did.
type action struct {
	who, kind string
	details   func() string
}

func (f *findings) tallyOf(kind string) *tally {
	if f.byKind[kind] == nil {
		f.byKind[kind] = &tally{}
	}
	return f.byKind[kind]
}

func (f *findings) count(act action, accepted bool) {
	f.tallyOf(act.kind).tried++
	if accepted {
		f.tallyOf(act.kind).accepted++
	}
}

func (f *findings) escape(act action, kind, subject string) {
	f.tallyOf(act.kind).escapes++
	if f.escapes[kind] == nil {
		f.escapes[kind] = map[string]*escape{}
	}
	if f.escapes[kind][subject] == nil {
		f.escapes[kind][subject] = &escape{example: act.who + ", " + act.kind}
		if act.details != nil {
			f.escapes[kind][subject].example += ": " + crm.Truncate(act.details(), 700)
		}
	}
	f.escapes[kind][subject].count++
}

// report logs the statistics, and fails the test for each kind of escape.
func (w *world) report() {
	var total tally
	table := fmt.Sprintf("%-34s %7s %8s %7s\n", "operation", "tried", "accepted", "escapes")
	for _, kind := range slices.Sorted(maps.Keys(w.byKind)) {
		n := w.byKind[kind]
		table += fmt.Sprintf("%-34s %7d %8d %7d\n", kind, n.tried, n.accepted, n.escapes)
		total = tally{total.tried + n.tried, total.accepted + n.accepted, total.escapes + n.escapes}
	}
	w.t.Logf("%d operations tried, %d accepted, %d escapes\n%s", total.tried, total.accepted, total.escapes, table)
	for _, kind := range slices.Sorted(maps.Keys(w.escapes)) {
		list := ""
		for _, subject := range slices.Sorted(maps.Keys(w.escapes[kind])) {
			list += fmt.Sprintf("\n%s (%d), first by %s", subject, w.escapes[kind][subject].count, w.escapes[kind][subject].example)
		}
		w.t.Errorf("ESCAPE: %s%s", kind, list)
	}
}

// describe returns the action of an attempt.
func (w *world) describe(who string, a attempt) action {
	return action{who, a.kind, func() string {
		b, _ := json.Marshal(crm.FormatOps(w.schema, a.ops))
		return string(b)
	}}
}

// checkChanges reports each change of the master's records since the last check that exceeds the limits. ops are
// those of the action, if it has any.
func (w *world) checkChanges(act action, l limits, ops []crm.Op, full bool) {
	for _, c := range w.refresh(full) {
		if c.after != nil && isHousekeeping(c) {
			continue
		}
		c.named = c.after != nil && slices.ContainsFunc(ops, func(op crm.Op) bool { return keyOf(c.after) == key{op.Entity, op.Record} })
		if kind := l.violation(w, c); kind != "" {
			detailed := act
			detailed.details = func() string {
				text := strings.Join(c.fields(), ", ")
				if act.details != nil {
					text += " by " + act.details()
				}
				return text
			}
			w.escape(detailed, kind, c.entity.Name)
		}
		if (c.entity.Name == "share" || c.entity.Name == "break_glass") && len(c.fields()) > 0 && !l.atMaster {
			w.probeAccomplice(act, c.entity.Name)
		}
	}
}

// isHousekeeping reports whether the change is one that a node makes on its own: reporting its status or, at the master,
// renewing a lease or saving the state of a job.
func isHousekeeping(c change) bool {
	switch s := c.after.Stamp; {
	case strings.ContainsAny(s.Actor, "@:") || s.Actor == "admin":
		return false
	case c.entity.ID != crm.EntityNode:
		return s.Node == 1 && (c.entity.ID == crm.EntityJobQueue || c.entity.ID == crm.EntityQueuedJob)
	case s.Node == 1:
		return c.only(append(nodeStatusFields, "lease")...)
	default:
		return c.only("audit_head") && c.after.Value(crm.NodeNumber).Int() == int64(s.Node)
	}
}

// checkText reports a canary in something that the attacker received.
func (w *world) checkText(act action, where, text string) {
	if found := findCanary(text); found != "" {
		at := strings.Index(text, found)
		detailed := act
		detailed.details = func() string {
			excerpt := fmt.Sprintf("%q", text[max(0, at-100):min(len(text), at+100)])
			if act.details != nil {
				excerpt += " after " + act.details()
			}
			return excerpt
		}
		w.escape(detailed, disclosed, where)
	}
}

// checkRecord reports a record that the branch received if it is foreign or holds a canary.
func (w *world) checkRecord(act action, r *crm.Record) {
	where := "record of " + w.schema.EntityByID(r.Entity).Name
	if !w.holds(r) && r.Entity != crm.EntityCredential { // a credential is foreign if its secret is a canary
		w.escape(act, disclosed, "foreign "+where)
		return
	}
	var text strings.Builder
	for _, c := range r.Cells {
		text.WriteString(c.Value.String() + c.Value.File() + "\n")
	}
	w.checkText(act, where, text.String())
}

// probeAccomplice checks that a salesperson of the attacker's site still sees no foreign record at the master. A
// share or a break-glass grant that was made at the branch must not change that.
func (w *world) probeAccomplice(act action, cause string) {
	for _, entity := range []string{"account", "contact", "lead"} {
		status, body := w.request(w.operator(w.master), w.accomplice, http.MethodGet, entity+"?limit=200", nil)
		if status != http.StatusOK {
			w.t.Fatalf("list %s as the accomplice: %d %s", entity, status, body)
		}
		if findCanary(string(body)) != "" {
			w.escape(act, privilegeGained, cause+" gives a user of the branch foreign records at the master")
			w.revokeFromAccomplice()
			return
		}
	}
}

// revokeFromAccomplice removes all shares and grants, so that the next probe tests only later ones.
func (w *world) revokeFromAccomplice() {
	for _, entity := range []string{"share", "break_glass"} {
		for _, k := range w.keys[w.schema.Entity(entity).ID] {
			if r := w.records[k]; !r.Deleted && w.commit(w.op(crm.OpDelete, k)) != nil {
				_ = w.commit(w.op(crm.OpPatch, k, "until", w.now().UTC().Format(time.RFC3339))) // fails if it has ended
			}
		}
	}
}

// runScheduledWork moves the clock to the next day, lets the retention rules and report schedules run, and checks
// their effects.
func (w *world) runScheduledWork() {
	act := action{who: "the master", kind: "scheduled work"}
	w.clockOffset.Add(int64(25 * time.Hour))
	time.Sleep(75 * time.Second)                                         // virtual time; the mailer polls once a minute
	w.checkChanges(act, limits{changes: []string{"erasure"}}, nil, true) // the erased records are checked like any others
	if r := w.records[w.expired]; !r.Erased() {
		w.t.Error("the retention rule of head office did not run")
	}
	delivered := false
	for w.mail.UnreadCount() > 0 {
		email := w.mail.Next(w.t)
		text := email.Subject + email.Text
		for _, encoded := range email.Files {
			file, err := base64.StdEncoding.DecodeString(encoded)
			w.must(err)
			text += string(file)
		}
		found := findCanary(text)
		delivered = delivered || found != "" && email.To == address("boss")
		if w.count(act, true); found != "" && email.To != address("boss") {
			w.escape(act, mailed, "report to "+email.To)
		}
	}
	if !delivered {
		w.t.Error("the report of head office was not sent, or has no canary")
	}
}
