package planfile

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm/fleet/wan"
)

func TestExplain_AgreesWithMake(t *testing.T) {
	has := func(w *Wish, site int, rent, factor float64, clients []string) bool {
		v := *w
		v.Sites, v.Clients = slices.Clone(w.Sites), slices.Clone(w.Clients)
		v.Sites[site].Rent = rent
		v.scaleDemand(clients, factor)
		p, err := Make(t.Context(), &v, wan.World(), time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		return p.Fleet().Has(w.Sites[site].Name)
	}
	unlimited := documented(t)
	unlimited.Budget, unlimited.Masters = 0, 0
	var turning []string
	for _, w := range []*Wish{documented(t), unlimited} {
		for j, s := range w.Sites {
			why, err := Explain(t.Context(), w, wan.World(), j)
			if err != nil || why.In != has(w, j, s.Rent, 1, nil) {
				t.Fatalf("%+v, %v", why, err)
			}
			if why.TurningRent == nil {
				continue
			}
			turning = append(turning, s.Name)
			if rent := *why.TurningRent; !has(w, j, rent-0.01, 1, nil) || has(w, j, rent+0.01, 1, nil) {
				t.Errorf("%s does not turn at a rent of %v", s.Name, rent)
			}
			if !has(w, j, s.Rent, why.Factor*1.02, why.Serves) || has(w, j, s.Rent, why.Factor/1.02, why.Serves) {
				t.Errorf("%s does not turn at %v times the demand", s.Name, why.Factor)
			}
		}
	}
	if got, want := strings.Join(turning, " "), "Chicago Madrid Chicago"; got != want {
		t.Errorf("a rent turns %s, want %s", got, want)
	}
}
