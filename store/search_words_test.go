package store

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

// searchTitles returns the titles that a search finds, best first.
func searchTitles(t *testing.T, db *DB, q SearchQuery) (titles []string) {
	t.Helper()
	view(t, db, func(tx *Tx) error {
		hits, err := tx.reader.SearchFor(q, nil, 3)
		for _, h := range hits {
			titles = append(titles, h.Title)
		}
		return err
	})
	return titles
}

func TestSearch_UnspacedScripts(t *testing.T) {
	db := openBaseWithSchema(t)
	queries := map[string][]string{
		"北京蓝鲸科技有限公司":              {"蓝鲸", "鲸", "北京 科技", "北京蓝鲸科技有限公司"},
		"株式会社トヨタシステムズ":            {"トヨタ", "ﾄﾖﾀ", "とよた", "ｼｽﾃﾑｽﾞ"},
		"ｶﾞｲｱＡＢＣ商事":               {"ガイア", "abc", "ABC商事", "商事"},
		"บริษัทไทยเบฟเวอเรจจำกัด": {"ไทยเบฟ", "จำกัด"},
		"주식회사삼성전자":                {"삼성", "\u1109\u1161\u11b7\u1109\u1165\u11bc"},
		"太郎 山田":                   {"山田太郎", "太郎山田", "山田", "山田太"},
		"中华人民共和国国家发展和改革委员会价格监测中心": {"价格监测", "人民共和国国家发展和改革委员会价格"},
	}
	n := 0
	for name := range queries {
		n++
		put(t, db, account(n, 16, 2, name))
	}
	for name, texts := range queries {
		for _, text := range texts {
			if got := searchTitles(t, db, SearchQuery{Text: text}); !slices.Equal(got, []string{name}) {
				t.Errorf("%q finds %q, want %q", text, got, name)
			}
		}
	}
	if got := searchTitles(t, db, SearchQuery{Text: "鲸蓝"}); got != nil {
		t.Errorf("characters in another order find %q", got)
	}
	checkBase(t, db)
}

func TestSearch_ExactNameFirst(t *testing.T) {
	db := openBaseWithSchema(t)
	var all []*crm.Record
	for n := range maxSearchRows + 100 {
		all = append(all, account(n, 16, 2, fmt.Sprint("Bar AG 蓝鲸 ", n%10)))
	}
	names := []string{"Bär AG", "Bar AG", "Bar", "蓝鲸", "AG Bar"}
	for i, name := range names {
		all = append(all, account(len(all)+i, 16, 2, name))
	}
	put(t, db, all...)
	for _, name := range names {
		if got := searchTitles(t, db, SearchQuery{Text: name}); len(got) != 3 || got[0] != name {
			t.Errorf("%q finds %q", name, got)
		}
	}
}

func TestSearch_Caller(t *testing.T) {
	db := openBaseWithSchema(t)
	for n, c := range [][2]string{
		{"Manhattan", "+1 212 555 0166"}, {"Twelve", "+1 (415) 555-0142 x12"}, {"Thirteen", "+1 415-555-0142 ext. 13"}, {"Berlin", "+49 30 901820"},
		{"Longer", "+49 30 9018201"}, {"Unparsed", "(171) 555-7788"}, {"Two", "+1 312 777 8888, +1 646 555 0166"},
	} {
		r := account(n, 16, 2, c[0])
		setCell(r, accountPhone, crm.PhoneValue(c[1]))
		put(t, db, r)
	}
	for q, want := range map[SearchQuery][]string{
		{"+12125550166", "+12125550166", true}:        {"Manhattan"},
		{"(212) 555-0166", "+12125550166", true}:      {"Manhattan"},
		{"+1 312 555 0166", "+13125550166", true}:     nil,
		{"+1 312 555 0166", "", false}:                nil,
		{"3125550166", "", false}:                     nil,
		{"+16465550166", "+16465550166", true}:        {"Two"},
		{"+14155550142", "+14155550142", true}:        {"Thirteen", "Twelve"},
		{"+14155550142 ext 12", "+14155550142", true}: {"Twelve", "Thirteen"},
		{"030 901820", "+4930901820", true}:           {"Berlin"},
		{"030 901820", "+4330901820", true}:           nil,
		{"03090", "+493090", false}:                   {"Longer", "Berlin"},
		{"1715557788", "", false}:                     {"Unparsed"},
		{"+44 171 555 7788", "", false}:               {"Unparsed"},
		{"manhattan 0166", "", false}:                 {"Manhattan"},
	} {
		if got := searchTitles(t, db, q); !slices.Equal(got, want) {
			t.Errorf("%+v finds %q, want %q", q, got, want)
		}
	}
}
