package derive_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

const convertLead = "fill contact/new last_name=L title=Clerk account=acme; fill lead/l converted_account=acme converted_contact=new"

// concurrently makes each edit at a branch that has seen none of the others, and passes the result to check. It does so in
// the listed order and in reverse. The outcome is that of the last edit.
func concurrently(t *testing.T, edits []string, check func(*fixture, crm.Outcome)) {
	for range 2 {
		fx := newFixture(t)
		fx.mustAccept(fx.do("create lead/l last_name=L title=Clerk", "create contact/old last_name=L title=Owner account=acme"))
		fx.versioned, fx.site = true, "york"
		seen := fx.headRev()
		var out crm.Outcome
		for i, edit := range edits {
			out = fx.decide(crm.NodeID(2+i), seen, fx.opsOf(edit)...)
		}
		check(fx, out)
		slices.Reverse(edits)
	}
}

func TestBusiness_FilesFollowAConvertedLead(t *testing.T) {
	upload := "create file/f name=spec.txt size=1 entity=lead record=" + idOf("lead/l").String()
	concurrently(t, []string{upload, convertLead}, func(fx *fixture, out crm.Outcome) {
		fx.mustAccept(out)
		fx.want("file/f", "entity=contact", "record="+idOf("contact/new").String(), "account="+idOf("account/acme").String())
	})
}

func TestBusiness_LateEditOfALeadReachesItsNewContact(t *testing.T) {
	concurrently(t, []string{"edit lead/l title=Buyer email=l@x.example", convertLead}, func(fx *fixture, out crm.Outcome) {
		fx.mustAccept(out)
		fx.want("contact/new", "title=Buyer", "email=l@x.example")
	})
}

func TestBusiness_LateEditOfALeadConflictsWithAnExistingContact(t *testing.T) {
	edits := []string{"edit lead/l title=Buyer", "fill lead/l converted_account=acme converted_contact=old"}
	concurrently(t, edits, func(fx *fixture, out crm.Outcome) {
		if out.Kind != crm.Merged {
			t.Errorf("got %v %s, want a conflict", out.Kind, out.Message)
		}
		fx.want("contact/old", "title=Owner")
	})
}

func TestBusiness_LateEditOfALeadStaysOutOfAnotherTerritory(t *testing.T) {
	fx := newFixture(t)
	fx.createTerritories("home", "north")
	fx.mustAccept(fx.do("create lead/l last_name=L title=Clerk", "create account/far name=Far territory=north"))
	seen := fx.headRev()
	fx.mustAccept(fx.decide(1, seen, fx.opsOf("fill contact/new last_name=L title=Clerk account=far; "+
		"fill lead/l converted_account=far converted_contact=new")...))
	fx.versioned, fx.site = true, "york"
	fx.writable = func(at crm.TerritoryID) bool { return at == crm.FirstTerritory }
	if out := fx.decide(2, seen, fx.opsOf("edit lead/l title=Buyer")...); out.Kind != crm.Merged {
		t.Errorf("got %v %s, want a conflict", out.Kind, out.Message)
	}
	fx.want("contact/new", "title=Clerk")
}
