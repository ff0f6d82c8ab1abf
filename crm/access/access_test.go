package access_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/access"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/decide"
	"github.com/tradepost-crm/tradepost/crm/rule"
	"github.com/tradepost-crm/tradepost/store"
)

// An office has the stock roles, two sites that hold a territory each, and a user of every
// role in Lisbon, called by it.
type office struct {
	testing.TB
	db  *store.DB
	seq crm.Seq
	env decide.Env
}

type fields map[string]any

func newOffice(tb testing.TB) *office {
	tb.Helper()
	db, err := store.Open(filepath.Join(tb.TempDir(), "master.db"), store.Options{NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { db.Close() })
	o := &office{TB: tb, db: db, env: decide.Env{Home: crm.FirstTerritory, Admin: true, Business: rule.Business{}}}
	for _, req := range append(catalog.Requests("cluster"), catalog.Roles("cluster")...) {
		o.accepted(o.decide("cluster", 0, req.Ops...))
	}
	for _, place := range []string{"lisbon", "oslo"} {
		o.accepted(o.as("cluster", "create", "territory", "t-"+place, fields{"code": place, "name": place}))
		o.accepted(o.as("cluster", "create", "site", "s-"+place, fields{"name": place, "territories": []string{place}}))
	}
	for _, role := range []string{"admin", "manager", "sales", "service", "billing", "shipping", "auditor", "data_protection"} {
		o.user(role, fields{"roles": []string{role}})
	}
	o.user("mate", fields{"roles": []string{"sales"}, "team": "north"})
	o.user("rival", fields{"roles": []string{"sales"}, "team": "south"})
	o.accepted(o.as("cluster", "patch", "user", "sales", fields{"team": "North"}))
	return o
}

func (o *office) user(name string, in fields) {
	o.Helper()
	in["name"], in["email"] = name, name+"@example.com"
	if in["site"] == nil {
		in["site"] = "lisbon"
	}
	o.accepted(o.as("cluster", "create", "user", name, in))
}

func recordID(name string) crm.RecordID { return crm.RecordID{}.Derive(name) }

func link(name string) string { return recordID(name).String() }

// decide has the masters decide the ops of an actor, who has seen the schema of a Rev; 0 is
// the newest.
func (o *office) decide(actor string, known crm.Rev, ops ...crm.Op) (out crm.Outcome) {
	o.Helper()
	o.seq++
	err := o.db.Update(func(tx *store.Tx) error {
		m := &crm.Mutation{Node: 1, Seq: o.seq, Actor: actor, Schema: known, Ops: ops}
		if known == 0 {
			m.Schema = tx.Schema().Version
		}
		rev, err := tx.Rev()
		if err != nil {
			return err
		}
		env := o.env
		env.Rev, env.HLC = rev+1, crm.NewHLC(int64(o.seq)*1000)
		dec, err := decide.Decide(tx, m, env)
		out = dec.Outcome
		for _, r := range dec.Writes {
			if err == nil {
				err = tx.Put(r)
			}
		}
		if err != nil {
			return err
		}
		return tx.SetRev(rev + 1)
	})
	if err != nil {
		o.Fatal(err)
	}
	return out
}

func (o *office) op(verb, entity, name string, in fields) crm.Op {
	o.Helper()
	text := crm.OpText{Op: verb, Entity: entity, Record: link(name), Fields: map[string]json.RawMessage{}}
	for f, v := range in {
		raw, err := json.Marshal(v)
		if err != nil {
			o.Fatal(err)
		}
		text.Fields[f] = raw
	}
	var ops []crm.Op
	err := o.db.View(func(tx *store.Tx) (err error) { ops, err = crm.ParseOps(tx.Schema(), []crm.OpText{text}); return err })
	if err != nil {
		o.Fatal(err)
	}
	ops[0].Seen.Rev = crm.Pending
	return ops[0]
}

// as has somebody edit the record called name, whose actor is an e-mail address unless he is
// the cluster.
func (o *office) as(who, verb, entity, name string, in fields) crm.Outcome {
	o.Helper()
	if who != "cluster" {
		who += "@example.com"
	}
	return o.decide(who, 0, o.op(verb, entity, name, in))
}

func (o *office) accepted(out crm.Outcome) {
	o.Helper()
	if out.Kind != crm.Accepted {
		o.Fatalf("%v %s: %s", out.Kind, out.Code, out.Message)
	}
}

func (o *office) refused(out crm.Outcome, verdict, words string) {
	o.Helper()
	if got := fmt.Sprint(out.Kind, " ", out.Code); got != verdict || !strings.Contains(out.Message, words) {
		o.Errorf("%s: %q, want %s with %q", got, out.Message, verdict, words)
	}
}

// sight calls fn with what somebody sees.
func (o *office) sight(who string, fn func(*store.Tx, *access.Sight) error) {
	o.Helper()
	err := o.db.View(func(tx *store.Tx) error {
		s, err := access.Of(tx, who)
		if err != nil {
			return err
		}
		return fn(tx, s)
	})
	if err != nil {
		o.Fatal(err)
	}
}

func TestOf(t *testing.T) {
	o := newOffice(t)
	o.user("leaver", fields{"active": false, "roles": []string{"admin"}})
	o.user("novice", fields{})
	for who, open := range map[string]bool{"admin": true, "backup script": true, "admin@example.com": true, "ADMIN@Example.com": true, "novice@example.com": true,
		"nobody@example.com": false, "sales@example.com": false, "manager@example.com": false, "leaver@example.com": false} {
		o.sight(who, func(_ *store.Tx, s *access.Sight) error {
			if (s == nil) != open {
				t.Errorf("%s: everything is open: %v, want %v", who, s == nil, open)
			}
			return nil
		})
	}
	o.sight("leaver@example.com", func(_ *store.Tx, s *access.Sight) error {
		if names := s.Schema().Names(); len(names) > 0 {
			t.Errorf("who has left sees %v", names)
		}
		return nil
	})
	o.accepted(o.decide("admin@example.com", 0, crm.Op{Kind: crm.OpPatch, Entity: crm.EntityRight, Record: catalog.RightID(access.Unassigned, "*"), Seen: crm.Token{Rev: crm.Pending},
		Cells: []crm.Input{{Field: crm.RightRead, Value: crm.ChoiceValue("none")}}}))
	o.sight("novice@example.com", func(_ *store.Tx, s *access.Sight) error {
		if s == nil || len(s.Schema().Names()) > 0 {
			t.Error("who has no role sees something after an admin has closed that")
		}
		return nil
	})
}

// May tells how far each action of a role reaches.
func TestSight_May(t *testing.T) {
	o := newOffice(t)
	customer := func(name, territory, owner string) {
		in := fields{"name": name, "territory": territory}
		if owner != "" {
			in["owner"] = link(owner)
		}
		o.accepted(o.as("cluster", "create", "account", name, in))
		o.accepted(o.as("cluster", "create", "order", "order of "+name, fields{"account": link(name), "order_date": "2026-11-20"}))
	}
	customer("mine", "lisbon", "sales")
	customer("ours", "lisbon", "mate")
	customer("theirs", "lisbon", "rival")
	customer("nobody's", "lisbon", "")
	customer("far", "oslo", "")
	customer("mine and far", "oslo", "sales")
	for _, c := range []struct {
		who    string
		action access.Action
		entity string
		want   string // names of the accounts
	}{
		{"sales", access.Read, "account", "mine ours theirs nobody's mine and far"},
		{"sales", access.Edit, "account", "mine ours mine and far"},
		{"sales", access.Delete, "order", "mine mine and far"},
		{"sales", access.Edit, "order", "mine ours mine and far"},
		{"rival", access.Edit, "account", "theirs"},
		{"manager", access.Delete, "account", "mine ours theirs nobody's"},
		{"auditor", access.Read, "account", "mine ours theirs nobody's far mine and far"},
		{"auditor", access.Edit, "account", ""},
		{"service", access.Read, "opportunity", ""},
	} {
		o.sight(c.who+"@example.com", func(tx *store.Tx, s *access.Sight) error {
			var got []string
			for _, name := range []string{"mine", "ours", "theirs", "nobody's", "far", "mine and far"} {
				id := recordID(name)
				if c.entity == "order" {
					id = recordID("order of " + name)
				}
				r, err := tx.Record(tx.Schema().Entity(c.entity).ID, id)
				if r == nil || err != nil {
					continue
				}
				ok, err := s.May(c.action, r)
				if err != nil {
					return err
				}
				if ok {
					got = append(got, name)
				}
			}
			if text := strings.Join(got, " "); text != c.want {
				t.Errorf("%s may %s the %ss %q, want %q", c.who, c.action, c.entity, text, c.want)
			}
			return nil
		})
	}
}

func TestJudge(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("sales", "create", "account", "mine", fields{"name": "Mine", "territory": "lisbon"}))
	o.accepted(o.as("cluster", "create", "account", "theirs", fields{"name": "Theirs", "territory": "lisbon", "owner": link("rival"), "credit_limit": "500 EUR"}))
	o.accepted(o.as("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo"}))
	o.accepted(o.as("sales", "patch", "account", "mine", fields{"rating": "hot"}))
	o.accepted(o.as("mate", "patch", "account", "mine", fields{"rating": "warm"}))
	for _, c := range []struct {
		out   crm.Outcome
		words string
	}{
		{o.as("sales", "patch", "account", "mine", fields{"credit_limit": "9000 EUR"}), "credit_limit: your role does not let you set this field"},
		{o.as("sales", "create", "account", "rich", fields{"name": "Rich", "territory": "lisbon", "credit_limit": "9000 EUR"}), "credit_limit"},
		{o.as("sales", "patch", "account", "theirs", fields{"rating": "cold"}), `edit this account, which is beyond the level "team"`},
		{o.as("mate", "delete", "account", "mine", nil), "delete this account"},
		{o.as("sales", "create", "account", "abroad", fields{"name": "Abroad", "territory": "oslo", "owner": link("rival")}), "create this account"},
		{o.as("sales", "create", "product", "p", fields{"name": "P", "code": "P"}), "create records of product"},
		{o.as("auditor", "patch", "account", "theirs", fields{"rating": "cold"}), "edit records of account"},
		{o.as("sales", "patch", "user", "sales", fields{"roles": []string{"admin"}}), "edit records of user"},
		{o.as("manager", "create", "territory", "mine too", fields{"code": "mine", "name": "Mine"}), "create records of territory"},
	} {
		o.refused(c.out, "rejected forbidden", c.words)
	}
	o.refused(o.as("sales", "patch", "account", "far", fields{"rating": "cold"}), "rejected not_found", "no record "+link("far"))

	// Nobody takes rights that he gives himself with the same edit, or merges away what he may not delete.
	o.refused(o.decide("sales@example.com", 0, o.op("patch", "user", "sales", fields{"roles": []string{"admin"}}), o.op("delete", "account", "theirs", nil)), "rejected forbidden", "edit records of user")
	seen := crm.Token{Rev: crm.Pending}
	o.refused(o.decide("sales@example.com", 0, crm.MergeOp(catalog.Account, recordID("theirs"), recordID("mine"), seen)), "rejected forbidden", "delete")
}

// What a branch let pass under older rights waits for a person.
func TestJudge_RightsThatTheBranchDidNotKnow(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("sales", "create", "account", "mine", fields{"name": "Mine", "territory": "lisbon"}))
	var known crm.Rev
	o.sight("sales@example.com", func(tx *store.Tx, _ *access.Sight) error { known = tx.Schema().Version; return nil })
	edit := o.op("patch", "account", "mine", fields{"rating": "hot"})
	o.accepted(o.decide("admin@example.com", 0, crm.Op{Kind: crm.OpPatch, Entity: crm.EntityRight, Record: catalog.RightID("sales", "account"), Seen: crm.Token{Rev: crm.Pending},
		Cells: []crm.Input{{Field: crm.RightEdit, Value: crm.ChoiceValue("none")}}}))
	o.env.Admin = false
	o.refused(o.decide("sales@example.com", known, edit), "parked forbidden", "edit records of account")
	o.refused(o.decide("sales@example.com", 0, edit), "rejected forbidden", "edit records of account")
}

func TestJudge_WhatIsARight(t *testing.T) {
	o := newOffice(t)
	for _, c := range []struct {
		in            fields
		verdict, want string
	}{
		{fields{"role": "sales", "entity": "account", "read": "all"}, "already_exists", "has a right for account already"},
		{fields{"role": "sales", "entity": "acount", "read": "all"}, "unknown_entity", "acount"},
		{fields{"role": "clerk", "entity": "*", "hidden": []string{"name"}}, "unknown_entity", "*"},
		{fields{"role": "clerk", "entity": "account", "hidden": []string{"nmae"}}, "unknown_field", "nmae"},
		{fields{"role": "clerk", "entity": "attention", "read": "none"}, "invalid", "everybody needs to see"},
		{fields{"role": "clerk", "entity": "saved_view", "read": "all", "hidden": []string{"name"}}, "invalid", "everybody needs to see"},
	} {
		o.refused(o.as("admin", "create", "right", fmt.Sprint(c.in), c.in), "rejected "+c.verdict, c.want)
	}
}

// What was shared with somebody he sees with its parts, and edits if he is meant to.
func TestShare(t *testing.T) {
	o := newOffice(t)
	o.accepted(o.as("cluster", "create", "account", "far", fields{"name": "Far", "territory": "oslo", "owner": link("rival")}))
	o.accepted(o.as("cluster", "create", "order", "order", fields{"account": link("far"), "order_date": "2026-11-20"}))
	sees := func(who, want string) {
		t.Helper()
		o.sight(who+"@example.com", func(tx *store.Tx, s *access.Sight) error {
			got := ""
			for _, name := range []string{"far", "order"} {
				e := map[string]crm.EntityID{"far": catalog.Account, "order": catalog.Order}[name]
				r, err := tx.Record(e, recordID(name))
				if err != nil {
					return err
				}
				for _, a := range []access.Action{access.Read, access.Edit, access.Delete} {
					if ok, err := s.May(a, r); err != nil {
						return err
					} else if ok {
						got += fmt.Sprintf("%s %s, ", a, name)
					}
				}
			}
			if got != want {
				t.Errorf("%s may %q, want %q", who, got, want)
			}
			return nil
		})
	}
	sees("sales", "")
	o.refused(o.as("sales", "create", "share", "mine", fields{"entity": "account", "record": link("far"), "user": link("sales")}), "rejected forbidden", "share what your role lets you edit")
	o.accepted(o.as("rival", "create", "share", "one", fields{"entity": "account", "record": link("far"), "user": link("sales")}))
	sees("sales", "read far, read order, ")
	sees("mate", "")
	o.accepted(o.as("rival", "create", "share", "all", fields{"entity": "account", "record": link("far"), "team": "North", "edit": true}))
	sees("mate", "read far, edit far, read order, edit order, ")
	o.accepted(o.as("mate", "patch", "account", "far", fields{"rating": "hot"}))
	o.refused(o.as("auditor", "patch", "account", "far", fields{"rating": "hot"}), "rejected forbidden", "edit records of account")
	o.accepted(o.as("rival", "delete", "share", "all", nil))
	sees("mate", "")
}

// Who has two roles never sees a field in records in which neither shows it.
func TestRoles_AddUp(t *testing.T) {
	o := newOffice(t)
	right := func(role, read string, hidden ...string) {
		o.accepted(o.as("admin", "create", "right", role, fields{"role": role, "entity": "account", "read": read, "hidden": hidden}))
	}
	right("wide", "all", "rating", "phone")
	right("wide too", "all", "phone")
	right("near", "own")
	for roles, want := range map[string]string{"wide": "fax", "wide,wide too": "rating fax", "near,wide": "fax", "near": "rating phone fax"} {
		name := strings.NewReplacer(",", "-", " ", "-").Replace(roles)
		o.user(name, fields{"roles": strings.Split(roles, ",")})
		o.sight(name+"@example.com", func(_ *store.Tx, s *access.Sight) error {
			var got []string
			for _, f := range []string{"rating", "phone", "fax"} {
				if s.Schema().Entity("account").Field(f) != nil {
					got = append(got, f)
				}
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s sees %v, want %s", roles, got, want)
			}
			return nil
		})
	}
}

func TestSight_ThePlanIsForAdmins(t *testing.T) {
	o := newOffice(t)
	for _, who := range []string{"sales", "manager", "auditor"} {
		o.sight(who+"@example.com", func(_ *store.Tx, s *access.Sight) error {
			if e := s.Schema().Entity("node"); e.Field("plan") != nil || e.Field("rollout") == nil {
				t.Errorf("%s sees the plan, or not its progress", who)
			}
			return nil
		})
	}
}

// BenchmarkSight_Show is what rights add to a list of 50 contacts, a field of a record at a time.
func BenchmarkSight_Show(b *testing.B) {
	o := newOffice(b)
	ids, values := make([]crm.RecordID, 50), 0
	for i := range ids {
		name := fmt.Sprint("contact ", i)
		ids[i] = recordID(name)
		o.accepted(o.as("mate", "create", "contact", name, fields{"last_name": name, "first_name": "Ana", "title": "Buyer", "phone": "+351 21 000 0001", "email": fmt.Sprint("a", i, "@example.com"), "description": "Likes boats"}))
	}
	for _, who := range []string{"sales", "shipping"} {
		b.Run(who, func(b *testing.B) {
			o.sight(who+"@example.com", func(tx *store.Tx, _ *access.Sight) error {
				var list []*crm.Record
				for _, id := range ids {
					r, err := tx.Record(catalog.Contact, id)
					if err != nil {
						return err
					}
					list, values = append(list, r), len(r.Cells)
				}
				b.ReportAllocs()
				for b.Loop() {
					s, err := access.Of(tx, who+"@example.com")
					if err != nil {
						return err
					}
					for _, r := range list {
						if shown, err := s.Show(r); shown == nil || err != nil {
							b.Fatal(shown, err)
						}
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(ids)*values), "ns/field")
				return nil
			})
		})
	}
}
