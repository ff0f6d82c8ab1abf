package integration

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestCompany_CurrencyChangeNeedsConfirmation(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m, ctx := servertest.NewMaster(t), t.Context()
		change := func(currency string, confirm bool, want string) {
			t.Helper()
			in := api.CompanyChange{Letterhead: api.Fields{"name": "Harbor"}, Currency: currency, ConfirmCurrency: confirm}
			if _, err := m.Client.Company().Change(ctx, in); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("change to %s: got %v, want %s", currency, err, want)
			}
		}
		change("USD", false, "<nil>")
		change("GBP", false, "<nil>")
		account := m.Create(t, "account", api.Fields{"name": "Acme"})
		m.Create(t, "invoice", api.Fields{"account": account, "invoice_date": "2000-01-01", "total": "5"})
		change("EUR", false, "exchange rates from GBP to EUR")

		for name, condition := range map[string]string{"Plain": "amount * 2 < 900", "Explicit": `amount < "900 GBP"`, "Zero": "amount > 0"} {
			m.Create(t, "rule", api.Fields{"name": name, "entity": "opportunity", "kind": "validation", "expression": condition, "message": "no"})
		}
		m.Create(t, "saved_view", api.Fields{"name": "Large", "entity": "opportunity", "filter": "amount > 900"})
		change("EUR", false, "check Plain, Large, then")

		var spec schemadiff.Spec
		must(t, json.Unmarshal([]byte(`{"entities": [{"name": "exchange_rate", "fields": [{"name": "base", "default": "EUR"}]}]}`), &spec))
		if _, err := m.Client.Schema().Apply(ctx, spec, false); !strings.Contains(fmt.Sprint(err), "from GBP to EUR") {
			t.Errorf("schema change: got %v, want a refusal", err)
		}
		change("EUR", true, "<nil>")
		change("GBP", false, "GBP instead of EUR")
	})
}

func TestWorkflow_ConditionComparesValues(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		m := servertest.NewMaster(t)
		_, err := m.Client.Company().Change(t.Context(), api.CompanyChange{Letterhead: api.Fields{"name": "Harbor"}, Currency: "EUR"})
		must(t, err)
		for currency, rate := range map[string]string{"JPY": "160", "KWD": "0.3"} {
			m.Create(t, "exchange_rate", api.Fields{"currency": currency, "valid_from": "1999-01-01", "rate": rate})
		}
		m.ApplyWorkflow(t, `{name: large, entity: opportunity, trigger: {type: matches, condition: amount > 900}, steps: [{type: wait, duration: 1d}]}`)
		deal := func(amount string) string {
			return m.Create(t, "opportunity", api.Fields{"name": amount, "amount": amount})
		}
		small, large, unrated := deal("16000 JPY"), deal("300 KWD"), deal("5 AUD")
		servertest.AwaitRuns(t, m.Client, "opportunity", large, "large waiting wait")
		servertest.AwaitRuns(t, m.Client, "opportunity", small)
		servertest.WantRunError(t, servertest.AwaitRuns(t, m.Client, "opportunity", unrated, "large failed")[0], "no exchange rate from AUD to EUR")
	})
}
