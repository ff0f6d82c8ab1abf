package importer

import (
	"io"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
)

func TestAnalyze_TranslatedHeaders(t *testing.T) {
	schema, err := crm.NewSchema(1, catalog.Entities()...)
	must(t, err)
	paths := func(header string) string {
		open := func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(header + "\n")), nil }
		p, err := Analyze(t.Context(), File{Name: "people.csv", Open: open}, api.ImportSpec{Entity: "contact"}, schema, "lisbon")
		must(t, err)
		var out []string
		for _, column := range p.Columns {
			out = append(out, column.Paths...)
		}
		return strings.Join(out, " ")
	}
	want := paths("Company,First Name,Last Name,Owner,Postal code")
	for _, header := range []string{
		"Société,Prénom,Nom,Propriétaire,Code postal",
		"Empresa,Nombre,Apellidos,Propietario,Código postal",
		"Spoločnosť,Meno,Priezvisko,Vlastník,PSČ",
	} {
		if got := paths(header); got != want {
			t.Errorf("%s: got %s, want %s", header, got, want)
		}
	}
}
