package derive_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// opsOf parses ops that are separated by semicolons. It also accepts "merge entity/source survivor" and
// "fill entity/alias field=value …".
func (fx *fixture) opsOf(text string) (ops []crm.Op) {
	for part := range strings.SplitSeq(text, ";") {
		switch words := strings.Fields(part); words[0] {
		case "merge":
			entity, _, _ := strings.Cut(words[1], "/")
			ops = append(ops, crm.MergeOp(fx.schema.Entity(entity).ID, idOf(words[1]), idOf(entity+"/"+words[2]), crm.Version{}))
		case "fill":
			op := fx.op(part)
			op.Kind = crm.OpFill
			ops = append(ops, op)
		default:
			ops = append(ops, fx.op(part))
		}
	}
	return ops
}

// Each edit is made at a different node without seeing the others. They arrive in the listed order and in
// reverse.
func TestBusiness_OptOutsAndConsentsFollowThePerson(t *testing.T) {
	const (
		january  = "2026-01-01T00:00:00Z"
		february = "2026-02-01T00:00:00Z"
		convert  = "fill lead/l converted_account=acme converted_contact=b"
	)
	for _, c := range []struct {
		name  string
		setup string
		edits []string
		want  string // a field of contact b
	}{
		{"merged record opted out", "edit contact/a do_not_call=true; edit contact/b do_not_call=false", []string{"merge contact/a b"}, "do_not_call=true"},
		{"survivor opted out", "edit contact/a do_not_call=false; edit contact/b do_not_call=true", []string{"merge contact/a b"}, "do_not_call=true"},
		{"merge picks the merged record's false", "edit contact/a do_not_call=false; edit contact/b do_not_call=true",
			[]string{"edit contact/b do_not_call=false; merge contact/a b"}, "do_not_call=true"},
		{"merge picks the survivor's false", "edit contact/a do_not_call=true",
			[]string{"edit contact/b do_not_call=false; merge contact/a b"}, "do_not_call=true"},
		{"opt-out and merge", "edit contact/b do_not_call=false", []string{"edit contact/a do_not_call=true", "merge contact/a b"}, "do_not_call=true"},
		{"survivor's opt-out cleared", "edit contact/a do_not_call=true; edit contact/b do_not_call=true",
			[]string{"edit contact/b do_not_call=false", "merge contact/a b"}, "do_not_call=true"},
		{"merged record's opt-out cleared", "edit contact/a do_not_call=true; edit contact/b do_not_call=true",
			[]string{"edit contact/a do_not_call=false", "merge contact/a b"}, "do_not_call=true"},
		{"only opt-out cleared", "edit contact/a do_not_call=true", []string{"edit contact/a do_not_call=false", "merge contact/a b"}, "do_not_call=false"},
		{"concurrent edits", "edit contact/b title=CEO", []string{"edit contact/b do_not_call=true", "edit contact/b do_not_call=false"}, "do_not_call=true"},
		{"opt-out repeated and cleared", "edit contact/b do_not_call=true",
			[]string{"edit contact/b do_not_call=true", "edit contact/b do_not_call="}, "do_not_call=true"},
		{"opt-out cleared by a user who saw it", "edit contact/b do_not_call=true", []string{"edit contact/b do_not_call=false"}, "do_not_call=false"},
		{"concurrent fills", "edit contact/b title=CEO", []string{"fill contact/b do_not_call=true", "fill contact/b do_not_call=false"}, "do_not_call=true"},
		{"conversion", "edit lead/l has_opted_out_of_email=true; edit contact/b has_opted_out_of_email=false",
			[]string{convert}, "has_opted_out_of_email=true"},
		{"conversion into a contact who opted out", "edit lead/l do_not_call=false; edit contact/b do_not_call=true", []string{convert}, "do_not_call=true"},
		{"opt-out and conversion", "edit contact/b do_not_call=false", []string{"edit lead/l do_not_call=true", convert}, "do_not_call=true"},
		{"conversion and an edit of the contact", "edit lead/l do_not_call=true", []string{"edit contact/b do_not_call=false", convert}, "do_not_call=true"},
		{"opt-out, conversion and merge", "edit contact/b do_not_call=false",
			[]string{"edit lead/l do_not_call=true", "fill lead/l converted_contact=a", "merge contact/a b"}, "do_not_call=true"},

		{"consent of a lead", "create consent/1 lead=l purpose=news given=" + january, []string{convert}, "consents=news:email"},
		{"consent and conversion", "edit contact/b title=CEO",
			[]string{"create consent/1 lead=l purpose=news given=" + january, convert}, "consents=news:email"},
		{"withdrawal and conversion", "create consent/1 lead=l purpose=news given=" + january + "; create consent/2 contact=b purpose=news given=" + january,
			[]string{"edit consent/1 withdrawn=" + february, convert}, "consents="},
		{"withdrawal and merge", "create consent/1 contact=a purpose=News given=" + january + "; create consent/2 contact=b purpose=news given=" + january,
			[]string{"edit consent/1 withdrawn=" + february, "merge contact/a b"}, "consents="},
		{"consent given after the withdrawal",
			"create consent/1 contact=a purpose=news given=" + january + " withdrawn=" + january +
				"; create consent/2 contact=b purpose=news given=" + february,
			[]string{"merge contact/a b"}, "consents=news:email"},
		{"withdrawal for any channel",
			"create consent/1 contact=a purpose=news channel=any given=" + january + " withdrawn=" + february +
				"; create consent/2 contact=b purpose=news given=" + january +
				"; create consent/3 contact=b purpose=offers given=" + january,
			[]string{"merge contact/a b"}, "consents=offers:email"},
		{"withdrawal for one channel",
			"create consent/1 contact=a purpose=news given=" + january + " withdrawn=" + february +
				"; create consent/2 contact=b purpose=news channel=any given=" + january,
			[]string{"merge contact/a b"}, "consents=news:phone_news:post_news:sms"},
	} {
		t.Run(c.name, func(t *testing.T) {
			edits := slices.Clone(c.edits)
			for range min(2, len(edits)) {
				fx := newFixture(t)
				fx.mustAccept(fx.do("create contact/a last_name=A account=acme", "create contact/b last_name=B account=acme", "create lead/l last_name=L"))
				fx.mustAccept(fx.decide(1, crm.Pending, fx.opsOf(c.setup)...))
				seen := fx.headRev()
				for i, edit := range edits {
					if out := fx.decide(crm.NodeID(2+i), seen, fx.opsOf(edit)...); out.Kind > crm.Merged {
						t.Fatalf("%s: %v: %s", edit, out.Kind, out.Message)
					}
				}
				fx.want("contact/b", c.want)
				slices.Reverse(edits)
			}
		})
	}
}

func TestBusiness_EarlierWithdrawalWins(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create contact/a last_name=A", "create consent/1 contact=a purpose=news given=2026-01-01T00:00:00Z"))
	seen := fx.headRev()
	for i, day := range []string{"02", "01", "03"} {
		fx.doAs(crm.NodeID(2+i), seen, "edit consent/1 withdrawn=2026-02-"+day+"T00:00:00Z")
	}
	fx.want("consent/1", "withdrawn=2026-02-01T00:00:00.000Z")
}

// Each person gets their own opt-outs and consents back. An opt-out that arrived in between stays on both.
func TestBusiness_UnmergeSeparatesOptOutsAndConsents(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create contact/a last_name=A do_not_call=true", "create contact/b last_name=B do_not_call=false",
		"create consent/1 contact=a purpose=news given=2026-01-01T00:00:00Z withdrawn=2026-02-01T00:00:00Z",
		"create consent/2 contact=a purpose=offers given=2026-01-01T00:00:00Z",
		"create consent/3 contact=b purpose=news given=2026-01-01T00:00:00Z"))
	seen := fx.headRev()
	fx.merge("contact", "a", "b")
	fx.mustAccept(fx.doAs(2, seen, "edit contact/a has_opted_out_of_email=true"))
	fx.want("contact/b", "do_not_call=true", "consents=")
	fx.mustAccept(fx.do("restore contact/a"))
	fx.want("contact/a", "do_not_call=true", "has_opted_out_of_email=true", "consents=")
	fx.want("contact/b", "do_not_call=false", "has_opted_out_of_email=true", "consents=")
}

func TestBusiness_ConsentLeavesTheContactWithItsUnmergedLead(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create lead/a last_name=A", "create lead/b last_name=B", "create contact/c last_name=B account=acme",
		"create consent/1 lead=a purpose=news given=2026-01-01T00:00:00Z"))
	fx.merge("lead", "a", "b")
	fx.mustAccept(fx.do("edit lead/b converted_account=acme converted_contact=c"))
	fx.want("contact/c", "consents=news:email")
	fx.mustAccept(fx.do("restore lead/a"))
	fx.want("contact/c", "consents=")
	fx.want("lead/a", "consents=news:email")
}

// A contact who opts in again is not opted out by a later edit of the lead's other fields.
func TestBusiness_LeadPassesAnOptOutOnlyOnce(t *testing.T) {
	fx := newFixture(t)
	fx.mustAccept(fx.do("create contact/c last_name=C", "create lead/l last_name=C do_not_call=true converted_contact=c"))
	fx.want("contact/c", "do_not_call=true")
	fx.mustAccept(fx.do("edit contact/c do_not_call=false"))
	fx.mustAccept(fx.do("edit lead/l title=CEO"))
	fx.want("contact/c", "do_not_call=false")
}

func TestBusiness_ConsentIsStoredWithThePerson(t *testing.T) {
	fx := newFixture(t)
	fx.createTerritories("home", "north", "south")
	fx.mustAccept(fx.do("create lead/l last_name=L territory=north", "create account/far name=Far territory=south", "create contact/c last_name=L account=far",
		"create consent/1 lead=l purpose=news given=2026-01-01T00:00:00Z"))
	wantWith := func(name, entity string) {
		t.Helper()
		territory, root := fx.territoryAndRoot("consent/1", "consent")
		if wantTerritory, wantRoot := fx.territoryAndRoot(name, entity); territory != wantTerritory || root != wantRoot {
			t.Errorf("the consent is in territory %d under %s, want it with %s", territory, root, name)
		}
	}
	wantWith("lead/l", "lead")
	fx.mustAccept(fx.do("edit lead/l converted_account=far converted_contact=c"))
	wantWith("contact/c", "contact")

	north, _ := fx.territoryAndRoot("lead/l", "lead")
	fx.writable = func(at crm.TerritoryID) bool { return at == north }
	fx.mustAccept(fx.do("edit lead/l do_not_call=true"))
	fx.want("contact/c", "do_not_call=true")
}

func TestBusiness_EmailOptOutAgreesWithConsents(t *testing.T) {
	const (
		out, in   = "edit contact/a has_opted_out_of_email=true", "edit contact/a has_opted_out_of_email=false"
		subscribe = "create consent/new contact=a purpose=events given=2099-01-01T00:00:00Z"
		others    = "offers:phone_offers:post_offers:sms"
	)
	for name, c := range map[string]struct {
		edits              []string
		concurrent         bool
		optedOut, consents string
	}{
		"opt-out":            {[]string{out}, false, "true", others},
		"cleared":            {[]string{out, in}, false, "false", others},
		"later consent":      {[]string{out, subscribe}, false, "false", "events:email_" + others},
		"earlier consent":    {[]string{out, strings.Replace(subscribe, "2099", "1960", 1)}, false, "true", others},
		"other basis":        {[]string{out, subscribe + " basis=legitimate_interest"}, false, "true", others},
		"concurrent consent": {[]string{out, subscribe}, true, "true", others},
		"concurrent opt-out": {[]string{subscribe, out}, true, "true", others},
		"merge":              {[]string{"merge contact/b a"}, false, "true", others},
		"merge, cleared":     {[]string{"merge contact/b a", in}, false, "false", others},
		"merge, undone":      {[]string{"merge contact/b a", "restore contact/b"}, false, "false", "news:email_offers:any"},
		"conversion":         {[]string{"edit lead/l converted_contact=a"}, false, "true", others},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t)
			fx.mustAccept(fx.do("create contact/a last_name=A has_opted_out_of_email=false",
				"create contact/b last_name=B has_opted_out_of_email=true", "create lead/l last_name=L has_opted_out_of_email=true",
				"create consent/1 contact=a purpose=news given=1960-01-01T00:00:00Z",
				"create consent/2 contact=a purpose=offers channel=any given=1960-01-01T00:00:00Z"))
			seen := fx.headRev()
			fx.site, fx.versioned = "branch", true
			for i, edit := range c.edits {
				if !c.concurrent {
					seen = fx.headRev()
				}
				fx.mustAccept(fx.decide(crm.NodeID(2+i), seen, fx.opsOf(edit)...))
			}
			fx.want("contact/a", "has_opted_out_of_email="+c.optedOut, "consents="+c.consents)
		})
	}
}
