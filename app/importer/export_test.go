package importer

import (
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// An encrypted value that an export cannot show gets a placeholder, which an import does not store.
func TestExport_EncryptedPlaceholders(t *testing.T) {
	f := &crm.Field{ID: crm.FirstField, Name: "passport", Kind: crm.Encrypted}
	if got := cellText(crm.EncryptedValue([]byte("ciphertext"))); got != api.EncryptedCell {
		t.Errorf("exported %q, want %q", got, api.EncryptedCell)
	}
	for text, wantSet := range map[string]bool{api.EncryptedCell: false, api.UnreadableCell: false, "P123": true, "": true} {
		d := &draft{values: map[*crm.Field]crm.Value{}}
		err := d.put(target{field: f}, text, cellOptions{})
		if _, set := d.values[f]; set != wantSet || err != nil {
			t.Errorf("%q: sets the field: %t, %v; want %t", text, set, err, wantSet)
		}
	}
}
