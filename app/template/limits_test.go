package template

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

func FuzzRender(f *testing.F) {
	f.Add(strings.Repeat("{{description}}", maxFields))
	f.Add(strings.Repeat("{{", 1000))
	f.Add(`<a href="{{description}}%7B%7Bname%7D%7D" title="{{ name | x }}">`)
	withRecords(f, func(rd *store.Reader) {
		e, rec, err := app.LiveRecord(rd, "account", crm.ImportedID("long"))
		must(f, err)
		f.Fuzz(func(t *testing.T, html string) {
			out, _ := Render(&app.Reader{Reader: rd, Call: &app.Call{App: new(app.App)}}, Template{HTML: html}, e, rec, noon)
			if len(out.HTML) > 8*maxValueBytes+10*len(html) {
				t.Errorf("%d bytes were expanded to %d", len(html), len(out.HTML))
			}
		})
	}, []string{"account", "long", "name", "Long", "description", strings.Repeat(`"`, 16<<10)})
}
