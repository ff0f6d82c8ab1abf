package mailhtml

import (
	_ "embed"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

//go:embed testdata/newsletter.html
var designedEmail string

func TestSanitizeKeepsADesign(t *testing.T) {
	want := strings.TrimSpace(designedEmail)
	if got := Sanitize(want); got != want {
		t.Errorf("got %s", got)
	}
	if got := Append(Sanitize(want+"<p>Ana</p>"), "<hr>"); !strings.HasSuffix(got, "-->\n<p>Ana</p><hr></body></html>") {
		t.Errorf("the signature and the footer are not at the end of the body: %s", got)
	}
}

func TestSanitizeRemovesActiveContent(t *testing.T) {
	for source, want := range map[string]string{
		`<!--[if mso]><script>x()</script><v:rect onclick=x href="file://a/b"/><![endif]-->`: `<!--[if mso]><v:rect/><![endif]-->`,

		`<p style="width:expression(x());color:red;top:e\78pression(x())">`:    `<p style="color:red;">`,
		`<style>a{background:url(file://a/b)}@import '//a';b{top:0}</style>`:   `<style>a{}b{top:0}</style>`,
		`<p style="background:url('data:image/svg+xml;base64,AA');color:red">`: `<p style=";color:red">`,
		`<meta http-equiv=refresh content=0><base href="https://a.example">a`:  `a`,
		`<img src="\\a\b" srcset="https://a.example 1x, file://a 2x">`:         `<img>`,
		`<input type="password"><input><input type="checkbox" id="menu">`:      `<input type="checkbox" id="menu">`,
		`a<!-- internal note --><style>b{}`:                                    `a<style>b{}</style>`,
	} {
		if got := Sanitize(source); got != want {
			t.Errorf("%s:\n got %s\nwant %s", source, got, want)
		}
	}
}

// FuzzSanitize inspects the tree that a client builds, with and without the content of conditional comments.
func FuzzSanitize(f *testing.F) {
	for _, attack := range attacks {
		f.Add(attack)
		f.Add("<!--[if mso]>" + attack + "<![endif]-->")
	}
	element := regexp.MustCompile(`^(script|svg|math|form|textarea|iframe|object|embed|base)$`)
	active := regexp.MustCompile(`(?i)^(on|http-equiv|formaction|srcdoc|(href|src)=\s*(java|data:text|/)|style=.*expression\()`)
	f.Fuzz(func(t *testing.T, source string) {
		sent := Sanitize(source)
		for _, out := range []string{sent, strings.ReplaceAll(sent, "<!--[if mso]>", "")} {
			doc, err := html.Parse(strings.NewReader(out))
			if err != nil {
				t.Skip(err) // too deep for package html
			}
			for n := range doc.Descendants() {
				if n.Type == html.ElementNode && element.MatchString(n.Data) {
					t.Errorf("%s remains in %s", n.Data, out)
				}
				for _, a := range n.Attr {
					if active.MatchString(a.Key + "=" + a.Val) {
						t.Errorf("%s=%q remains in %s", a.Key, a.Val, out)
					}
				}
			}
		}
	})
}
