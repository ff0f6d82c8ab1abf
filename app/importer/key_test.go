package importer

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestMissingKeySaysWhatToDo(t *testing.T) {
	p := planOf(t, "external_id,name\n,Acme\n", api.ImportSpec{Entity: "account"})
	wantValues(t, p, "name", "!fill in the cell, or choose another key with --key")
	p = planOf(t, "id,external_id,name\n7,,Acme\n", api.ImportSpec{Entity: "account"})
	wantValues(t, p, "name", `!pass --map "id=external_id"`)
}
