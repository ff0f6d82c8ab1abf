package pdf

import (
	"io"
	"strings"
	"testing"
)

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

func FuzzDrawLine(f *testing.F) {
	f.Add("a" + strings.Repeat("\u0301\u0316", 100))
	f.Add(strings.Repeat("\u202e(א\u2067a", 70))
	f.Add("\xff\uffff\U0001F468\u200dلا\u2029")
	f.Fuzz(func(t *testing.T, text string) {
		doc, err := New("", "P", nil)
		if err != nil {
			t.Fatal(err)
		}
		doc.AddPage()
		doc.DrawLine(LineOf(text), Style{Points: 10}, 0, 0)
		if err := doc.Output(io.Discard); err != nil {
			t.Error(err)
		}
	})
}
