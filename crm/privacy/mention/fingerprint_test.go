package mention_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

func TestFingerprints(t *testing.T) {
	ids := slices.Concat(mention.OfName("Zoé", "", "Torvik"), mention.OfValue(crm.EmailValue("zt@acme.test")))
	f := mention.NewFingerprints("1@acme.test", ids, "Asthma attack")
	const text = "Ask Zoe TORVIK or ZT@acme.test but not Bo Torvik"
	if got, want := f.Replace(text, "X"), "Ask X or X but not Bo Torvik"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for subject, want := range map[string]string{"RE: Asthma attack [CS-1]": "RE: X [CS-1]", "My asthma attack": "My asthma attack"} {
		if got := f.ReplaceSubject(subject, "X"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if f.Key = "2@acme.test"; f.HasEmail("zt@acme.test") {
		t.Error("the address is recognized without the key")
	}
}

func TestFingerprints_RemoveSignedQuotes(t *testing.T) {
	ids := slices.Concat(mention.OfName("Ann", "", "Lee"), mention.OfValue(crm.EmailValue("ann@x.test")))
	f := mention.NewFingerprints("ann@x.test", ids, "")
	const from = "Mine\n____\nDe : Ann Lee <ann@x.test>\nObjet : Loan\n\nHi\n\nI cannot pay.\n"
	if got, want := f.RemoveSignedQuotes(from+"Ann Lee\nPS\n\nMine too"), "Mine\n\nPS\n\nMine too"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	for _, text := range []string{
		from + "\nMine too",
		"From: Bo <bo@x.test>\nSubject: Pool\n\nAsk\nAnn Lee\n\nMine",
		"On 2 Jan 2027, ann@x.test wrote:\n> One\nMine\n> Ann Lee",
	} {
		if got := f.RemoveSignedQuotes(text); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
}

func TestFingerprints_ReplaceQuotes(t *testing.T) {
	ids := slices.Concat(mention.OfName("Ann", "", "Lee"), mention.OfValue(crm.EmailValue("ann@x.test")))
	f := mention.NewFingerprints("ann@x.test", ids, "Loan")
	const from, wrote = "Mine\n\nDe : Ann Lee <ann@x.test>\nObjet : ", "On 2 Jan 2027, ann@x.test wrote:\n"
	const other = "From: Bo <bo@x.test>\nTo: ann@x.test\nSubject: Pool\n\nMine"
	for _, test := range []struct {
		text, want string
		inDoubt    bool
	}{
		{from + "Loan\n\nI cannot pay.\n", from + "X\n\nX\n", false},
		{from + "Loan\n\nHi\n\nI cannot pay.\nAnn\nPS\n\nMine too", from + "X\n\nX\nPS\n\nMine too", false},
		{from + "Loan\n\nHi\n\nI cannot pay.", from + "X\n\nX", true},
		{wrote + "> One\n> Two\nMine\n> Three", wrote + "> X\nMine\n> X", false},
		{other, other, false},
	} {
		if got, inDoubt := f.ReplaceQuotes(test.text, "X"); got != test.want || inDoubt != test.inDoubt {
			t.Errorf("got %q, %t, want %q, %t", got, inDoubt, test.want, test.inDoubt)
		}
	}
}
