package taxid

import "testing"

func TestParse(t *testing.T) {
	for in, want := range map[[2]string]Number{
		{"gb123456789", "GB"}:       {Text: "GB 123 4567 89", IsVAT: true},
		{"123456789", "GB"}:         {Text: "123 4567 89", IsVAT: true},
		{"FR40.303.265.045", "JP"}:  {Text: "FR 40 303265045", IsVAT: true},
		{"EL 123456789", ""}:        {Text: "EL123456789", IsVAT: true},
		{"CHE123456789TVA", "CH"}:   {Text: "CHE-123.456.789 TVA", IsVAT: true},
		{"51824753556", "AU"}:       {Text: "51 824 753 556", Name: "ABN"},
		{"T1-2345-6789-0123", "JP"}: {Text: "T1234567890123", Name: "JCT"},
		{"GB 1234", "GB"}:           {Text: "GB 1234", Malformed: true},
		{"12-34 x", "NG"}:           {Text: "12-34 x"},
		{"", "GB"}:                  {},
	} {
		if got := Parse(in[0], in[1]); got != want {
			t.Errorf("Parse(%q) = %+v, want %+v", in, got, want)
		}
	}
}
