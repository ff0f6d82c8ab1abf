package mention_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

func TestQuotes_FindAnAttributedEmailWithoutItsOriginal(t *testing.T) {
	ids := slices.Concat(mention.OfName("Ann", "", "Lee"), mention.OfValue(crm.EmailValue("ann@x.test")))
	quotes := mention.NewQuotes(mention.NewMatcher(ids), nil, nil)
	const outlook = "See\n\nVon: Ann Lee <ann@x.test>\nGesendet: Montag\nAn: Bo\nBetreff: Back\n\n"
	for text, want := range map[string][]string{
		"See\n\n---- Message transféré ----\nSujet : dos\nDate : 2 janv.\nDe : Ann Lee\nPour : Bo\n\nMy back": {":My back"},
		"Begin forwarded message:\n\n> From: Ann Lee\n> Subject: Back\n>\n> Hi\n>\n> My back\n\nMine":         {":Hi\n>\n> My back"},
		"On 2 Jan 2027, Ann Lee <\nann@x.test> wrote:\n> One\nMine\n> Two\n>> Ours":                           {":One", ":Two"},
		"See\n\n> On 2 Jan 2027, Ann Lee wrote:\n>\n> Hi\n>\n> My back\n\nMine":                               {":Hi\n>\n> My back"},
		"差出人: Ann Lee\n件名: Back\n\nMy back":                                                                   {":My back"},
		outlook + "Hi\n\nMy back\nAnn\n\nMine":                                                                {":Hi\n\nMy back\nAnn", "unbounded:Mine"},
		outlook + "My back\n\nMine":                                                                           {"unbounded:My back\n\nMine"},
		outlook + "My back\n\nVon: Bo\nBetreff: Pool\n\nMine":                                                 {":My back"},
		"Mtumaji: Ann Lee\nTarehe: 2027-01-02\nMada: Back\n\nMy back":                                         {"ambiguous:My back"},
		"From: Ann Lee <other@y.test>\nSubject: Back\n\nMy back":                                              {"ambiguous:My back"},
		"From: Bo Roy\nTo: Ann Lee\nSubject: Pool\n\nMine":                                                    nil,
		"Ask Ann Lee.\nOn 2 Jan 2027, Bo wrote:\n> Mine":                                                      nil,
	} {
		var got []string
		for _, m := range quotes.InText(text, false) {
			got = append(got, string(m.Doubt)+":"+m.Text)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
