package fulltext

import (
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestTerms_ArePrefixesOfEntries(t *testing.T) {
	berlin := crm.PhoneValue("+49 30 901820")
	for _, c := range []struct {
		value crm.Value
		query Query
		want  bool
	}{
		{crm.TextValue("Häusler & Söhne"), Query{Text: "sohne HAUS"}, true},
		{crm.TextValue("Häusler & Söhne"), Query{Text: "usler"}, false},
		{crm.TextValue("株式会社トヨタ"), Query{Text: "ﾄﾖﾀ"}, true},
		{crm.TextValue("北京蓝鲸科技"), Query{Text: "鲸蓝"}, false},
		{berlin, Query{"030 901820", "+4930901820", true}, true},
		{berlin, Query{"030 901820", "+4330901820", true}, false},
		{berlin, Query{"03090", "+493090", false}, true},
		{berlin, Query{Text: "+49309018"}, true},
	} {
		index := WordEnd + strings.Join(WordsOf(c.value), WordEnd) + WordEnd
		hasPrefix := func(prefix string) bool { return strings.Contains(index, WordEnd+prefix) }
		missing := func(variants Term) bool { return !slices.ContainsFunc(variants, hasPrefix) }
		matches := func(terms []Term) bool { return !slices.ContainsFunc(terms, missing) }
		words, phones := c.query.Terms()
		if got := slices.ContainsFunc(append(phones, words), matches); got != c.want {
			t.Errorf("%+v matches %v: %v, want %v", c.query, c.value, got, c.want)
		}
	}
}
