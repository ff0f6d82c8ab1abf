package mention_test

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/privacy/mention"
)

func annLee() *mention.Matcher {
	m := mention.NewMatcher(slices.Concat(mention.OfName("Ann", "Beth", "Lee"), mention.OfName("Zoë", "", "O'Müller"), mention.OfName("伟", "", "王"),
		mention.OfName("太郎", "", "山田"), mention.OfName("Анна", "", "Иванова"), mention.OfName("e", "", "t"), mention.OfName("Kim", "", "Roe"),
		mention.OfName("하은", "", "김"), mention.OfValue(crm.EmailValue("ann@x.example")), mention.OfValue(crm.EmailValue("info@x.example")),
		mention.OfValue(crm.PhoneValue("+351 21 000 0100")), mention.OfValue(crm.PhoneValue("+61855571234")),
		mention.OfValue(crm.AddressValue(crm.PostalAddress{Street: "14 Kiln Lane", City: "Perth", PostalCode: "6000"}))))
	m.AddOthers(colleagues)
	return m
}

var colleagues = slices.Concat(mention.OfName("Mary Ann", "", "Lee"), mention.OfName("Bob", "", "Lee"), mention.OfName("Kim", "", "Roe"),
	mention.OfName("伟明", "", "王"), mention.OfTitle("Ann Lee Consulting"), mention.OfValue(crm.EmailValue("ann.lee@y.example")),
	mention.OfValue(crm.PhoneValue("08 5557 1234")), mention.OfValue(crm.PhoneValue("+44 20 7946 0100")))

// In the results, # stands for a certain match and ? for an uncertain one. An empty result means no match.
var examples = map[string]string{
	"Ask ANN  LEE or Lee, Ann. Ann B. Lee's car":  "Ask # or #. #'s car",
	"Joann Lee, Ann Leeds":                        "Joann ? Leeds",
	"Joann Leeson and Ann Leeds":                  "",
	"Ann Lee, Bob Ray":                            "#, Bob Ray",
	"Mary Ann Lee of Ann Lee Consulting":          "Mary ? of ? Consulting",
	"Jo-Ann Lee; Ann Lee-Smith":                   "Jo-?; ?-Smith",
	"I called Ann. Lee answered":                  "I called ? answered",
	"Kim Ann Lee":                                 "Kim ?",
	"Ann Lees ordre":                              "? ordre",
	"Kim Roe":                                     "?",
	"Ms O'Müller and A. Lee, but not Mr Lee":      "Ms ? and ?, but not Mr Lee",
	"the time that we took":                       "",
	"E T called":                                  "? called",
	"Zoe O’Mueller, Zoe\u0308 O'Mül\u00adler":     "#, #",
	"АННА ИВАНОВА":                                "#",
	"山田太郎さん、王伟。王伟明。王伟强":                           "#さん、#。王伟明。?强",
	"> Ann\n> Lee":                                "> #",
	"CV_Ann_Lee.pdf cv-ann-lee.pdf":               "CV_#.pdf cv-#.pdf",
	`C:\ann lee\notes`:                            `C:\#\notes`,
	"<p><b>An</b>n&nbsp;<i>Lee</i><span>CEO":      "<p><b>#</b><i></i><span>CEO",
	"Jo<b>ann Lee</b>":                            "",
	"Zo&euml; O&#39;M&#xFC;ller":                  "#",
	`<a href="mailto:ann%40x.example?a=b">me</a>`: `<a href="mailto:#?a=b">me</a>`,
	`<img alt="Ann Lee"><!-- Ann Lee -->`:         `<img alt="#"><!-- # -->`,
	"u=x%3Fq%3Dann%2540x.example&n=Ann+Lee":       "u=x%3Fq%3D#&n=#",
	`{"a":"Hi\nAnn \u003cb\u003eLee"}`:            `{"a":"Hi\n#\u003cb\u003e"}`,
	"Ann Lee <Ann@X.example>, 'ann@x.example'.":   "# <#>, '#'.",
	"请写信ann@x.example谢谢 ann@x.example.pdf":        "请写信#谢谢 #.pdf",

	"山田, 太郎 and \u1100\u1175\u11b7\u1112\u1161\u110b\u1173\u11ab.pdf": "# and #.pdf",

	"joann@x.example jo.ann@x.example o'ann@x.example ann@x.example.au ann.lee@y.example": "",

	"ann+shop@x.example ann.lee@z.example info@x.example":     "? ? ?",
	"+351210000100, (021) 000-0100, 00351 21 000 01 00 (9-5)": "#, #, # (9-5)",
	"+3512100001001 9210000100":                               "",
	"INV-210000100, order 210000100, +34 21 000 0100":         "INV-?, order ?, +34 ?",
	"+61 8 5557 1234": "?",
	"14 Kiln Lane,\nPerth 6000; 114 Kiln Lane; 14 Kiln Lane, Hobart": "#; 114 Kiln Lane; ?, Hobart",
}

func TestFind(t *testing.T) {
	m := annLee()
	for text, want := range examples {
		got := mention.Replace(text, slices.DeleteFunc(m.Find(text), func(m mention.Match) bool { return m.Doubt != "" }), "#")
		if got = mention.Replace(got, m.Find(got), "?"); got != want && (want != "" || got != text) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestFind_Context(t *testing.T) {
	got := annLee().Find("<p>Secret</p><p>Ask <b>Ann</b> Lee &amp; go</p><p>Secret</p>")
	if len(got) != 1 || got[0].Before != "Ask " || got[0].Text != "Ann Lee" || got[0].After != " & go" {
		t.Errorf("got %+v, want the decoded line", got)
	}
}

func TestFind_GroupsRepeatedMatches(t *testing.T) {
	const want = 50
	text := strings.Repeat("ann@x.example ", 1000)
	if got := annLee().Find(text); len(got) != want || mention.Replace(text, got, "#") != strings.Repeat("# ", 1000) {
		t.Errorf("got %d matches, want %d that cover all occurrences", len(got), want)
	}
}

func TestAddOthers_SharesEveryFormOfAnAddress(t *testing.T) {
	m := annLee()
	m.AddOthers(mention.OfValue(crm.AddressValue(crm.PostalAddress{Street: "14 Kiln Lane", City: "Perth"})))
	if got := m.Find("14 Kiln Lane, 6000 Perth"); len(got) != 1 || got[0].Doubt != mention.Shared {
		t.Errorf("got %+v, want one shared match", got)
	}
}

func TestMask(t *testing.T) {
	const text = "Ann Lee <ann@x.example> met Mary Ann Lee (020 7946 0100), x@z.example and +1 202 555 0100 on 2026-01-05"
	k := mention.NewMasker(annLee())
	k.AddText(text)
	k.AddOthers(colleagues)
	if got, want := k.Mask(text, "#"), "Ann Lee <ann@x.example> met # (#), # and # on 2026-01-05"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzFind(f *testing.F) {
	for text := range examples {
		f.Add(text)
	}
	m := annLee()
	f.Fuzz(func(t *testing.T, text string) {
		matches := m.Find(text)
		got := mention.Replace(text, matches, "\x00")
		if utf8.ValidString(text) && !utf8.ValidString(got) || strings.Count(got, "\x00") < len(matches) {
			t.Errorf("%q became %q after %d matches", text, got, len(matches))
		}
	})
}
