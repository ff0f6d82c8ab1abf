package derive_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// mustEdit accepts an edit like those of do. Its last op may also be "merge entity/name survivor".
func (fx *fixture) mustEdit(seen crm.Rev, edit string) {
	fx.Helper()
	var ops []crm.Op
	for text := range strings.SplitSeq(edit, ", ") {
		if words := strings.Fields(text); words[0] == "merge" {
			entity, _, _ := strings.Cut(words[1], "/")
			ops = append(ops, crm.MergeOp(fx.schema.Entity(entity).ID, idOf(words[1]), idOf(entity+"/"+words[2]), crm.Version{}))
		} else {
			ops = append(ops, fx.op(text))
		}
	}
	if out := fx.decide(1, seen, ops...); out.Kind > crm.Merged {
		fx.Fatalf("%s: got %+v", edit, out)
	}
}

func TestBusiness_ConversationStaysWithItsCase(t *testing.T) {
	fx := newFixture(t)
	fx.createTerritories("home", "north", "south")
	const at = " at=2026-01-05T10:00:00Z"
	fx.mustEdit(crm.Pending, "create account/n name=N territory=north, create account/s name=S territory=south, "+
		"create contact/n last_name=N account=n, create contact/s last_name=S account=s, "+
		"create lead/n last_name=N territory=north, create lead/s last_name=S territory=south, "+
		"create case/c subject=Broken, create case/other subject=Again account=n, create message/m case=c body=Hello, "+
		"create activity/plain case=c"+at+", create activity/contact case=c contact=s"+at+", create activity/account case=c account=s"+at)
	parts := []string{"message/m", "activity/plain", "activity/contact", "activity/account"}
	for _, name := range []string{"case/c", "message/m", "activity/contact"} {
		entity, _, _ := strings.Cut(name, "/")
		fx.mustEdit(crm.Pending, "create file/"+entity+" name=f size=1 entity="+entity+" record="+idOf(name).String())
		parts = append(parts, "file/"+entity)
	}
	for _, step := range []struct{ edit, with string }{
		{"edit case/c subject=Leaks", "case/c"},
		{"edit case/c lead=n", "lead/n"},
		{"edit lead/n territory=home", "lead/n"},
		{"merge lead/n s", "lead/s"},
		{"restore lead/n", "lead/n"},
		{"edit lead/n converted_account=n converted_contact=n", "account/n"},
		{"edit account/n territory=home", "account/n"},
		{"edit activity/plain account=s", "account/n"},
		{"merge account/s acme", "account/n"},
		{"restore account/s", "account/n"},
		{"edit case/c contact=s", "account/s"},
		{"merge case/c other", "account/n"},
		{"edit case/other account=acme", "account/acme"},
		{"restore case/c", "account/s"},
	} {
		fx.mustEdit(crm.Pending, step.edit)
		place := func(name string) (crm.TerritoryID, crm.RecordID) {
			return fx.territoryAndRoot(name, strings.Split(name, "/")[0])
		}
		wantTerritory, wantRoot := place(step.with)
		for _, name := range parts {
			if territory, root := place(name); territory != wantTerritory || root != wantRoot {
				t.Errorf("after %s, %s is not with %s", step.edit, name, step.with)
			}
		}
	}
	fx.mustEdit(1, "create activity/offline case=c lead=n account=n"+at)
	if _, root := fx.territoryAndRoot("activity/offline", "activity"); root != idOf("account/s") {
		t.Error("a reply with outdated links is not with its case")
	}
}

func TestBusiness_MergesKeepAddressesAndNumbers(t *testing.T) {
	for entity, name := range map[string]string{"account": "name", "contact": "last_name", "lead": "last_name"} {
		fx := newFixture(t)
		expand := strings.NewReplacer("/", entity+"/", "NAME", name+"=X").Replace
		fx.mustEdit(crm.Pending, expand("create /s NAME email=s@x phone=111, create /a NAME email=A@x phone=222 other_emails=a2@x, "+
			"create /b NAME email=b@x phone=1-1-1, create /twin NAME email=a@x"))
		for _, step := range []struct{ edit, want string }{
			{"merge /b a", "other_emails="},
			{"merge /a s", "other_emails=a2@x;a@x;b@x"},
			{"merge /twin s", "other_emails=a2@x;a@x;b@x"},
			{"edit /s other_emails=a2@x;a@x;b@x;new@x", "email=s@x"},
			{"restore /a", "other_emails=a@x;new@x other_phones="},
			{"restore /twin", "other_emails=new@x"},
			{"restore /b", "other_emails=new@x"},
			{"edit /s email=b@x, merge /b s", "email=b@x other_emails=new@x;s@x other_phones="},
			{"edit /s other_emails=s@x", "email=b@x"},
			{"restore /b", "email=s@x other_emails="},
			{"merge /a s", "other_emails=a2@x;a@x other_phones=222"},
		} {
			fx.mustEdit(crm.Pending, expand(step.edit))
			if fx.want(expand("/s"), strings.Fields(step.want)...); t.Failed() {
				t.Fatalf("after %s", expand(step.edit))
			}
		}
		// A branch edits the merged record before it learns of the merge.
		fx.doAs(2, fx.headRev()-1, expand("edit /a email=late@x other_emails=a3@x"))
		fx.want(expand("/s"), "email=late@x", "other_emails=a3@x;a@x;s@x")
	}
}
