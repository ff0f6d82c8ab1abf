package document

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"codeberg.org/go-pdf/fpdf"
	"golang.org/x/text/language"
	"golang.org/x/text/language/display"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/template"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/internal/i18n"
	"github.com/tradepost-crm/tradepost/internal/locale"
	"github.com/tradepost-crm/tradepost/internal/phone"
	"github.com/tradepost-crm/tradepost/internal/postal"
	"github.com/tradepost-crm/tradepost/internal/taxid"
)

// Lengths are in millimeters.
const (
	leftMargin, rightMargin, topMargin, bottomMargin = 25.0, 20.0, 15.0, 12.0

	windowWidth, windowHeight = 75.0, 27.0
	bodyTop                   = 98.0 // below every window
	gap                       = 4.0
)

var (
	bodyStyle  = regular(10)
	tableStyle = regular(9)
	smallStyle = regular(7.5)
)

// Stationery is the sender's paper, envelopes and letterhead.
type stationery struct {
	text        func(field string) string // of the letterhead
	address     crm.PostalAddress
	logo        *logo  // may be nil
	country     string // where the mail is posted; may be ""
	size        fpdf.SizeType
	windowTop   float64
	windowRight bool
}

func readStationery(rd *app.Reader) (stationery, error) {
	letterhead, err := template.Letterhead(rd.Reader)
	country, countryErr := rd.SiteCountry("")
	if err = cmp.Or(err, countryErr); err != nil {
		return stationery{}, err
	}
	disclose(rd, letterhead)
	s := newStationery(letterhead.Text, letterhead.Value(field.Address).Address(), country)
	s.logo, err = newLogo(letterhead.Text(field.Logo))
	return s, err
}

func newStationery(text func(field string) string, address crm.PostalAddress, siteCountry string) stationery {
	s := stationery{text: text, address: address, country: cmp.Or(address.Country, siteCountry)}
	in := func(countries string) bool {
		return slices.Contains(strings.Fields(countries), phone.Region(s.country))
	}
	s.size, s.windowTop = fpdf.SizeType{Wd: 210, Ht: 297}, 52
	switch {
	case in("BZ CA CL CO CR GT MX NI PA PH PR SV US VE"): // US Letter (paperSize in Unicode CLDR), in a No. 10 envelope
		s.size, s.windowTop = fpdf.SizeType{Wd: 215.9, Ht: 279.4}, 54
	case in("BE CH CZ ES FR IT LI LU MC PL PT SK"):
		s.windowRight = true
	case in("AT DE"): // the address zone of DIN 5008, form B
		s.windowTop = 62.7
	}
	return s
}

func (s stationery) taxNumber() taxid.Number {
	return taxid.Parse(s.text(field.TaxNumber), phone.Region(s.country))
}

func disclose(rd *app.Reader, records ...crm.Row) {
	for _, r := range records {
		if r.Exists() {
			rd.DiscloseRefs(r.Record.Ref())
		}
	}
}

// A flow lays out one document from top to bottom, and adds pages as needed.
type flow struct {
	typesetter
	*page         // the last one
	pages         []*page
	body          column
	y, bottom     float64
	footer        []line
	addressFits   bool
	repeatOnPages func() // lays out the top of each further page; may be nil
}

// namesRegister matches a registration that needs no label, such as "SIRET 123 456 789 00012" or "HRB 4711".
var namesRegister = regexp.MustCompile(`^\pL{3,}[\s:]`)

// begin lays out the letterhead, the recipient's address in the envelope's window, and details beside it. A detail is a
// label and a value, and is left out if the value is empty.
func (s stationery) begin(t typesetter, l locale.Locale, recipient []string, details [][2]string) *flow {
	f := &flow{typesetter: t, page: &page{size: s.size}, body: column{x: leftMargin, width: s.size.Wd - leftMargin - rightMargin}}
	f.pages = []*page{f.page}
	texts, registration := i18n.AppTexts(l.Language()), s.text(field.Registration)
	if registration != "" && !namesRegister.MatchString(registration) {
		registration = texts.Say("Registration number") + " " + registration
	}
	f.footer = f.lines(smallStyle, f.body.width-20, strings.Join(strings.Fields(join(" · ", s.text(field.Name), registration, s.text(field.Footer))), " "))
	f.bottom = s.size.Ht - bottomMargin - max(heightOf(f.footer), smallStyle.lineHeight()) - gap

	left, right := column{x: leftMargin, width: windowWidth}, column{x: s.size.Wd - rightMargin - windowWidth, width: windowWidth}
	top := max(s.windowTop, s.putLetterhead(f, texts, left, right))

	window, beside := left, right
	if s.windowRight {
		window, beside = right, left
	}
	var address []line
	address, f.addressFits = f.fit(bodyStyle, window.width, windowHeight, recipient...)
	addressEnd := f.put(window, top, address...)
	f.y = top
	for _, d := range details {
		if d[1] != "" {
			label, value := column{x: beside.x, width: 38}, column{x: beside.x + 40, width: beside.width - 35}
			f.row(f.unbroken(tableStyle, value.width, d[1]), []column{label, value}, d[:]...)
		}
	}
	f.y = max(bodyTop, f.y+gap, addressEnd+gap)
	return f
}

// putLetterhead lays out the sender's details above the window, and returns their lower edge. A logo takes the left side.
func (s stationery) putLetterhead(f *flow, texts *i18n.Texts, left, right column) float64 {
	contact := []string{s.text(field.Phone), s.text(field.Email), s.text(field.Website)}
	taxNumber := ""
	if n := s.taxNumber(); n.IsVAT {
		taxNumber = texts.Say("VAT number") + " " + n.Text
	} else if n.Text != "" {
		taxNumber = cmp.Or(n.Name, texts.Say("Tax ID")) + " " + n.Text
	}
	if s.address != (crm.PostalAddress{}) {
		s.address.Country = s.country
	}
	details, bottom := postal.Lines(s.address, ""), 0.0
	if region, err := language.ParseRegion(phone.Region(s.country)); err == nil && len(details) > 0 && len(s.country) <= 3 { // a code
		last := &details[len(details)-1]
		*last = cmp.Or(display.Regions(language.Make(texts.Language)).Name(region), *last)
	}
	right.align, left.width = alignRight, right.x-left.x-gap
	sender := left
	if s.logo == nil {
		bottom = f.put(right, topMargin, f.lines(tableStyle, right.width, append(contact, taxNumber)...)...)
	} else {
		f.putLogo(s.logo)
		sender = column{f.body.x + maxLogoWidth + gap, f.body.width - maxLogoWidth - gap, alignRight}
		details = append(details, join(" · ", contact...), taxNumber)
	}
	y := f.put(sender, topMargin, f.lines(bold(11), sender.width, s.text(field.Name))...)
	lines, _ := f.fit(tableStyle, sender.width, s.windowTop-gap-y, details...)
	return max(bottom, f.put(sender, y, lines...))
}

// join joins the texts that are not empty.
func join(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), separator)
}

// reserve starts a new page unless height fits on this one. Content that is longer than half a page is split instead.
func (f *flow) reserve(height float64) {
	if f.y+height <= f.bottom || height > f.bottom/2 {
		return
	}
	f.page, f.y = &page{size: f.size}, topMargin+gap
	if f.pages = append(f.pages, f.page); f.repeatOnPages != nil {
		f.repeatOnPages()
	}
}

// add lays out lines one below the other.
func (f *flow) add(c column, lines []line) {
	for _, l := range lines {
		f.reserve(l.height)
		f.y = f.put(c, f.y, l)
	}
}

// paragraph lays out text across the page.
func (f *flow) paragraph(s style, text string) { f.add(f.body, f.lines(s, f.body.width, text)) }

// row lays out one text in each column.
func (f *flow) row(s style, columns []column, texts ...string) {
	cells, count := make([][]line, len(columns)), 0
	for i, c := range columns {
		cells[i] = f.lines(s, c.width, texts[i])
		count = max(count, len(cells[i]))
	}
	f.reserve(float64(count) * s.lineHeight())
	for n := range count {
		f.reserve(s.lineHeight())
		for i, c := range columns {
			if n < len(cells[i]) {
				f.put(c, f.y, cells[i][n])
			}
		}
		f.y += s.lineHeight()
	}
}

// end adds the footers. It returns an error if no font has one of the characters.
func (f *flow) end() ([]*page, error) {
	for i, p := range f.pages {
		if p.put(f.body, f.bottom+gap, f.footer...); len(f.pages) > 1 {
			p.put(column{f.body.x, f.body.width, alignRight}, f.bottom+gap, f.lines(smallStyle, f.body.width, fmt.Sprintf("%d / %d", i+1, len(f.pages)))...)
		}
	}
	return f.pages, f.err
}
