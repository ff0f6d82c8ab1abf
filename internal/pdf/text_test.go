package pdf

import "testing"

func TestShape_RightToLeft(t *testing.T) {
	doc, err := New("", "P", nil)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{"ab אב גד cd": "ab דג בא cd", "אב 24 גד": "דג 24 בא"} {
		line, got := LineOf(text), ""
		for _, run := range doc.shape(line, Regular) {
			for _, g := range run.Glyphs {
				got += string(line[g.ClusterIndex])
			}
		}
		if got != want {
			t.Errorf("%q from left to right is %q, want %q", text, got, want)
		}
	}
}
