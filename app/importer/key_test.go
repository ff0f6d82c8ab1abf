package importer

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestMissingKeySaysWhatToDo(t *testing.T) {
	p := planOf(t, "external_id,name\n,Acme\n", api.ImportSpec{Entity: "account"})
	wantValues(t, p, "name", "!export them with --fields id,... and import the file with --key id")
}
