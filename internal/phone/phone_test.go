package phone

import (
	"encoding/csv"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func readShared(t *testing.T, name string) string {
	b, err := os.ReadFile("../../../shared/data/phone/" + name)
	if err != nil {
		t.Skipf("the shared data is not available: %v", err)
	}
	return string(b)
}

func TestNormalize_ExampleOfEveryRegion(t *testing.T) {
	rows, err := csv.NewReader(strings.NewReader(readShared(t, "phone_examples.csv"))).ReadAll()
	if err != nil || len(rows) != 1+965 {
		t.Fatalf("%d rows, %v", len(rows), err)
	}
	for _, row := range rows[1:] {
		region, want := Region(row[0]), row[3]
		for _, text := range row[2:5] {
			got := Normalize(text, region)
			if crm.PhoneValue(got).E164() != want || Normalize(got, "US") != got {
				t.Errorf("Normalize(%q, %q) = %q, want %s", text, region, got, want)
			}
			if got, complete := ParseQuery(text, region); got != want || !complete {
				t.Errorf("ParseQuery(%q, %q) = %q, %v, want %s", text, region, got, complete, want)
			}
		}
	}
}

func TestNormalize_MessyInput(t *testing.T) {
	var answers struct {
		Messy []struct {
			Input, E164, Extension string
			Region                 string `json:"default_region"`
		}
	}
	if err := json.Unmarshal([]byte(readShared(t, "answers.json")), &answers); err != nil || len(answers.Messy) == 0 {
		t.Fatal(err)
	}
	for _, c := range answers.Messy {
		got := Normalize(c.Input, c.Region)
		if p := crm.SplitPhone(got); c.E164 == "" && got != c.Input || c.E164 != "" && (p.E164() != c.E164 || p.Extension() != c.Extension) {
			t.Errorf("Normalize(%q, %q) = %q, want %+v", c.Input, c.Region, got, c)
		}
	}
}

func TestNormalize(t *testing.T) {
	for _, c := range []struct{ text, region, want string }{
		{"030 901820", "DE", "+49 30 901820"},
		{"030 901820", "", "030 901820"},
		{"+61 2 5550 1111", "DE", "+61 2 5550 1111"},
		{"+1 (415) 555-0142 x12", "", "+1 (415) 555-0142 x12"},
		{"+44 020 7946 0018", "", "+44 20 7946 0018"},
		{"+39 (0)2 1234 5678", "", "+39 02 1234 5678"},
		{"212.555.0123x45", "US", "+1 212-555-0123 x45"},
		{"Mobile: 0171 1234567 (after 5)", "DE", "Mobile: +49 171 1234567 (after 5)"},
		{"０９０－１２３４－５６７８", "JP", "+81 90-1234-5678"},
		{"030 901820 Büro", "DE", "030 901820 Büro"},
		{"030 901820 9-17 Uhr", "DE", "030 901820 9-17 Uhr"},
		{"030 901820 / 030 901821", "DE", "030 901820 / 030 901821"},
		{"555-0166", "US", "555-0166"},
	} {
		if got := Normalize(c.text, c.region); got != c.want {
			t.Errorf("Normalize(%q, %q) = %q, want %q", c.text, c.region, got, c.want)
		}
	}
}

func TestParseQuery_Incomplete(t *testing.T) {
	for _, c := range []struct{ text, region, want string }{
		{"7946 0199", "DE", "+4979460199"},
		{"020 794", "GB", "+4420794"},
		{"020 794", "", ""},
		{"acme", "GB", ""},
	} {
		if got, complete := ParseQuery(c.text, c.region); got != c.want || complete {
			t.Errorf("ParseQuery(%q, %q) = %q, %v, want %q, false", c.text, c.region, got, complete, c.want)
		}
	}
}

func TestRegion(t *testing.T) {
	for want, names := range map[string]string{
		"DE": "DE|de|DEU|Germany|Deutschland|Allemagne|Nemecko", "US": "USA|U.S.A.|United States|Estados Unidos", "GB": "UK|GB|United Kingdom|England",
		"SE": "Sverige", "NO": "Norway|Norge", "JP": "日本", "CN": "中国", "CH": "Schweiz|Suisse",
		"AT": "Osterreich", "TR": "Türkiye|Turkey", "RU": "Russia|Россия",
		"TT": "Trinidad and Tobago", "KR": "South Korea|대한민국", "": "|Atlantis|ZZ|?",
	} {
		for name := range strings.SplitSeq(names, "|") {
			if got := Region(name); got != want {
				t.Errorf("Region(%q) = %q, want %q", name, got, want)
			}
		}
	}
}
