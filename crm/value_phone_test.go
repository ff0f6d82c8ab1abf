package crm_test

import (
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestSplitPhone(t *testing.T) {
	for text, want := range map[string][2]string{
		"+1 (415) 555-0142 x12":           {"+14155550142", "12"},
		"tel:+1-415-555-0142;ext=12":      {"+14155550142", "12"},
		"(+44) (0)20 7946 0018 (ext. 7)":  {"+442079460018", "7"},
		"+49 30 901820 (2nd floor)":       {"+4930901820", ""},
		"+49 30 901820, +49 171 1234567":  {"+4930901820", ""},
		"＋８１ ９０－１２３４－５６７８":                {"+819012345678", ""},
		"+32 485\u00ad11\u200b22\u206044": {"+32485112244", ""},
		"\ufeff+32\u2009485 11 22 44":     {"+32485112244", ""},
		"030 901820 DW 5":                 {"", "5"},
		"no number":                       {},
	} {
		if p := crm.SplitPhone(text); [2]string{p.E164(), p.Extension()} != want || p.Label+p.Number+p.Rest != text {
			t.Errorf("SplitPhone(%q) = %+v with extension %q, want %q", text, p, p.Extension(), want)
		}
	}
}
