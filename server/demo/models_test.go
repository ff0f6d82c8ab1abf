package demo

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
)

func TestModels_EveryKindIsReadyAtABranch(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: loads the whole sample company")
	}
	c, err := New(t.Context(), Options{Masters: 1, Sites: 3, Accounts: DefaultAccounts}, config.Env{Logger: slog.New(slog.DiscardHandler)})
	noError(t, err)
	defer func() { noError(t, c.Close()) }()
	w := c.NewWorkstation(c.Branches()[0])
	defer w.Close()
	cl, err := w.Client(c.Branches()[0])
	noError(t, err)
	tables, _, err := cl.Analytics().ReferenceTables(t.Context())
	noError(t, err)
	if len(tables) != 1 || tables[0].Joins[0].Matched == 0 || len(tables[0].Joins[0].Unmatched) > 0 {
		t.Errorf("got the reference tables %+v, want one with the country of every account", tables)
	}
	models, err := cl.Models().List(t.Context())
	noError(t, err)
	for _, kind := range models.Kinds {
		if !slices.ContainsFunc(models.Items, func(m api.Model) bool { return m.Kind == kind.Name }) {
			t.Errorf("there is no %s model", kind.Name)
		}
	}
	for _, m := range models.Items {
		if m.Fit == nil || m.Fit.Backtest == nil {
			t.Errorf("%s has no back-test: %+v", m.Name, m.History)
		}
	}
}
