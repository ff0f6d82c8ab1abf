package render

import (
	"strings"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/i18n"
)

// OverlapNote is the note of a report that is grouped by a set.
const OverlapNote = "A record can be in several groups. Totals count it once."

// CoverageNote describes c in the same words as the web app. It returns "" for nil.
func CoverageNote(c *api.Coverage, texts *i18n.Texts) string {
	if c == nil {
		return ""
	}
	var names, sentences []string
	for _, t := range c.Territories {
		if home := crm.Home(t.Code); home == crm.HomeShared || home == crm.HomeHeadOffice {
			t.Name = texts.Say(t.Name)
		}
		names = append(names, t.Name)
	}
	if names != nil {
		sentences = append(sentences, texts.Say("Covers only these territories: {names}.", "names", strings.Join(names, ", ")))
	}
	switch {
	case c.LimitedBy == "role":
		sentences = append(sentences, texts.Say("Elsewhere, it covers only your and your team’s records, and those shared with you."))
	case c.Owners == "team":
		sentences = append(sentences, texts.Say("Covers only your and your team’s records, and those shared with you."))
	case c.Owners == "own":
		sentences = append(sentences, texts.Say("Covers only your records, and those shared with you."))
	}
	return strings.Join(sentences, " ")
}
