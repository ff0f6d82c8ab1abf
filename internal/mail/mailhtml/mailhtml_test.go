package mailhtml

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

var attacks = []string{
	strings.Repeat("<b>", maxDepth+1) + `&lt;script&gt; <a href='http://a.example/"onclick=x'>x</a>`,
	`<script>alert(1)</script><scr<script>ipt>alert(1)</script>`,
	`<img src=x onerror=alert(1)><p onclick="alert(1)" id=root class=dialog>x`,
	`<a href="javascript:alert(1)">x</a><a href=" jAva&#9;script&colon;alert(1)">x</a>`,
	`<a href="data:text/html,x">x</a><a href="data:image/png;base64,AAAA">x</a>`,
	`<a href="/api/v1/users">x</a><a href="https:/api">x</a><a href="https://a.example" ping="https://a.example" target=_top>x</a>`,
	`<svg onload=alert(1)><image href="https://a.example"/><a xlink:href="javascript:alert(1)">x</a></svg>`,
	`<math><mtext><table><mglyph><style><!--</style><img title="--><img src=x onerror=alert(1)>">`,
	`<noscript><p title="</noscript><img src=x onerror=alert(1)>">`,
	`<textarea><script>alert(1)</script></textarea><xmp><img src=x onerror=alert(1)></xmp><plaintext><script>`,
	`<form action="https://a.example"><input type=password><button formaction="https://a.example">x</button></form>`,
	`<iframe srcdoc="<script>alert(1)</script>"></iframe><object data=x></object><embed src=x>`,
	`<base href="https://a.example"><meta http-equiv=refresh content="0;url=x"><link rel=stylesheet href=x><style>@import "x"</style>`,
	`<img src="https://a.example/p"><image src="//a.example"><img alt="<script>" srcset="https://a.example 1x">`,
	`<img src="data:image/svg+xml;base64,AAAA"><video poster=x><source src=x></video><table background=x><tr><td background=x>x`,
	`<div style="background:url(x);background-color:u\72l(x);border:image-set('x');color:expression(alert(1))">x</div>`,
	`<div style="position:fixed;top:0;z-index:9;transform:scale(99);margin:0 -999px;margin-top:calc(0px - 9px)">x</div>`,
	`<div style="font-family:\27 a\27;position:fixed;color:red/*;*/;font-family:'a;position:fixed'">x</div>`,
	`</div></div><dialog open>x</dialog><div popover>x</div><!--[if mso]><script>alert(1)</script><![endif]-->`,
	`<b>Hi<br>On 1 May 2026, a wrote:<blockquote><img src=x onerror=alert(1)>x`,
}

// FuzzForDisplay inspects the tree that a browser would build from the output.
func FuzzForDisplay(f *testing.F) {
	for _, attack := range attacks {
		f.Add(attack)
	}
	element := regexp.MustCompile(`^(script|style|svg|math|form|input|button|textarea|iframe|object|embed|base|meta|link|video|source|dialog)$`)
	allowed := regexp.MustCompile(`(?i)^(href=(https?://|mailto:|tel:)|src=data:image/(png|gif|jpeg|webp);|target=_blank$|` +
		`(rel|alt|style|dir|v?align|(bg)?color|width|height|(col|row)span|border|cell\w+|start)=)`)
	style := regexp.MustCompile(`(?i)(url|set|expression|calc)\(|(position|transform|z-index):|margin[^;'"]* -\d`)
	f.Fuzz(func(t *testing.T, source string) {
		d := ForDisplay(source)
		remoteImages := strings.NewReplacer(` src="http`, ` alt="http`) // allowed in outgoing mail
		for _, out := range []string{d.HTML, d.Quoted, remoteImages.Replace(Simplify(source)), FromText(source)} {
			doc, err := html.Parse(strings.NewReader(out))
			if err != nil {
				t.Skip(err) // too deep for package html
			}
			for n := range doc.Descendants() {
				if n.Type == html.CommentNode || n.Type == html.ElementNode && element.MatchString(n.Data) {
					t.Errorf("%s remains in %s", n.Data, out)
				}
				for _, a := range n.Attr {
					if !allowed.MatchString(a.Key+"="+a.Val) || a.Key == "style" && style.MatchString(a.Val) {
						t.Errorf("%s=%q remains in %s", a.Key, a.Val, out)
					}
				}
			}
		}
	})
}

func TestSimplifyKeepsRichText(t *testing.T) {
	const rich = `<h2>Offer</h2><p style="text-align: center">Dear {{ contact.first_name }},<br><strong>see</strong> ` +
		`<a href="https://a.example/?a=1&amp;b=2">this</a></p><ul><li><u>one</u></li></ul><img src="https://a.example/logo.png" alt="Logo">`
	if got := Simplify(rich); got != rich {
		t.Errorf("got %s", got)
	}
}

func TestForDisplay(t *testing.T) {
	for source, want := range map[string]Display{
		`<p>Yes</p><p>Ann wrote:</p><blockquote>OK?</blockquote>`: {
			HTML:   `<p>Yes</p>`,
			Quoted: `<p>Ann wrote:</p><blockquote>OK?</blockquote>`,
		},
		`<div>Yes<hr>From: Ann<br>Sent: today<br>Subject: x</div>`: {
			HTML:   `<div>Yes</div>`,
			Quoted: `<div><hr>From: Ann<br>Sent: today<br>Subject: x</div>`,
		},
		`Hi<blockquote>OK?</blockquote>Yes`: {HTML: `Hi<blockquote>OK?</blockquote>Yes`},
		`<blockquote>OK?</blockquote>`:      {HTML: `<blockquote>OK?</blockquote>`},
		"<pre>Yes\n&gt; OK?</pre>":          {HTML: "<pre>Yes\n&gt; OK?</pre>"},
		`</div><b>x`:                        {HTML: `<b>x</b>`},
		`<img src="https://a.example/l" alt="Logo"><img src="//a.example/p" width=1>`: {HTML: `Logo`, BlockedImages: 2},
		`<img src="data:image/png;base64,AAAA">`:                                      {HTML: `<img src="data:image/png;base64,AAAA">`},
		`<a href="https://a.example">x</a>`: {
			HTML: `<a href="https://a.example" rel="noreferrer noopener" target="_blank">x</a>`,
		},
	} {
		if got := ForDisplay(source); got != want {
			t.Errorf("%s:\n got %+v\nwant %+v", source, got, want)
		}
	}
}

func TestToText(t *testing.T) {
	got := ToText(`<title>x</title><style>p{}</style><p>Fish  &amp;
		<b>chip</b>s<br>today</p><ol><li><p>one</p></li><li>two</li></ol><table><tr><td>a</td><td>b</td></tr></table><a href="https://a.example">Order</a>`)
	if want := "Fish & chips\ntoday\n\n1. one\n2. two\n\na | b\n\nOrder (https://a.example)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestToTextKeepsTheMeaning(t *testing.T) {
	for source, want := range map[string]string{
		`10<sup>3</sup> Acme<sup>®</sup>`:      "10^3 Acme®",
		`<s>10</s> 20<del></del>`:              "~~10~~ 20",
		`<del><p>a</p><p>b</p></del>c`:         "~~a~~\n\n~~b~~\n\nc",
		`<ol start=4><li>a<li value=9>b<li>c`:  "4. a\n9. b\n10. c",
		`<tr><td>B<td><td>5<tr><td><td>2<td>6`: "B | | 5\n| 2 | 6",
		`<table><tr><td><td>Hello<td>`:         "Hello",
	} {
		if got := ToText(source); got != want {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}

func TestTextSurvivesRoundTrip(t *testing.T) {
	const text = "1 < 2 & <b>\nsee https://a.example/?a=1&b=2.\n\n> one\n>\n>> two\n\nBye"
	if got := ToText(FromText(text)); got != text {
		t.Errorf("got %q from %s", got, FromText(text))
	}
}

func TestCostlyHTMLKeepsOnlyItsText(t *testing.T) {
	var attributes, formatting strings.Builder
	for i := range 400 {
		fmt.Fprintf(&attributes, " a%d", i)
		fmt.Fprintf(&formatting, "<b color=c%d>", i)
	}
	for name, source := range map[string]string{
		"depth":           strings.Repeat("<table><tr><td>", 5000),
		"hidden end tags": strings.Repeat("<div><object></div></object>", 5000),
		"formatting":      "<p>" + formatting.String() + strings.Repeat("<p> ", 1000),
		"attributes":      "<div" + attributes.String() + ">",
		"one style":       `<div style="color:` + strings.Repeat(`\61`, 20_000) + `">`,
		"URLs":            `<div style="a:` + strings.Repeat("url(", 4000) + `">`,
		"many styles":     strings.Repeat(`<hr style="color:`+strings.Repeat("a,", 2000)+`">`, 20),
	} {
		for _, got := range []string{ForDisplay(source + "Hello").HTML, Simplify(source + "Hello")} {
			if got != "<p>Hello</p>" {
				t.Errorf("%s: got %.100q", name, got)
			}
		}
	}
	newsletter := strings.Repeat(`<tr><td style="color: red; font-family: arial, sans-serif"><p><b>Offer</b><br>`, 3000)
	if got := Simplify(newsletter); got != newsletter {
		t.Errorf("a newsletter became %.100q", got)
	}
	if text := strings.Repeat(">>>>>>>>x\n\n", 100_000); len(FromText(text)) > 5*len(text) {
		t.Error("quotes expand without limit")
	}
}
