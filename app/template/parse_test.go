package template

import (
	"testing"
)

func TestParse(t *testing.T) {
	for text, want := range map[string]string{
		`a {{ b.c }} d`:              `a <b.c,> d`,
		`{{ a | l'ami | x }}{{b|}}`:  `<a,l'ami | x><b,>`,
		`{{ a | " }} " }}`:           `<a, }} >`,
		`{{ a || b | no }}`:          `<a || b,no>`,
		`{{ a + "|\"}}" + '|{{' }}`:  `<a + "|\"}}" + '|{{',>`,
		`{{ r"\" + """a"|""" | x }}`: `<r"\" + """a"|""",x>`,
		`{{ {1: {2: 3}}[1][2] }}`:    `<{1: {2: 3}}[1][2],>`,
		`{"a":{"b":{{ c }}}}`:        `{"a":{"b":<c,>}}`,
		`http://x/{{a}}/{{b}} {{c}}`: `http://x/<a,>URL/<b,>URL <c,>`,
		`{{ a`:                       "",
		`{{ a {{ b }}`:               "",
		`{{ a | {{ b }}`:             "",
		`{{ "a }}`:                   "",
	} {
		parts, err := Parse("body", text)
		got := ""
		for _, p := range parts {
			if got += p.Literal; p.Field != nil {
				if got += "<" + p.Field.Source + "," + p.Field.Fallback + ">"; p.Field.inURL {
					got += "URL"
				}
			}
		}
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %s, %v, want %s", text, got, err, want)
		}
	}
}
