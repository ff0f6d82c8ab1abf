package client_test

import (
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
)

func TestList_StopsAtTheFirstError(t *testing.T) {
	type wrongType struct {
		ID int `json:"id"`
	}
	c := &client.Client{BaseURL: masterURL, Token: apiKey}
	for entity, want := range map[string]crm.Code{"territory": crm.CodeInvalid, "acount": crm.CodeUnknownEntity} {
		var got []crm.Code
		for _, err := range client.List[wrongType](t.Context(), c, entity, client.Query{}) {
			got = append(got, crm.CodeOf(err))
		}
		if !slices.Equal(got, []crm.Code{want}) {
			t.Errorf("%s: got %v, want only %s", entity, got, want)
		}
	}
}
