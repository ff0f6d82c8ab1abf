package httpapi_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// Each string of the Big List of Naughty Strings either round-trips unchanged or is rejected with a client
// error.
func TestNaughtyStrings(t *testing.T) {
	t.Parallel()
	raw, err := os.ReadFile(filepath.Join(httpapi.HostileInputs, "blns", "blns.base64.json"))
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip("the corpus of hostile inputs is not installed")
	}
	must(t, err)
	var list []string
	must(t, json.Unmarshal(raw, &list))
	s := newTestServer(t, nil)
	valid, stored := 0, 0
	for i, encoded := range list {
		if testing.Short() && i%8 != 0 {
			continue
		}
		text, err := base64.StdEncoding.DecodeString(encoded)
		must(t, err)
		valid += boolToInt(utf8.Valid(text)) // the corpus splits long strings, even inside a character
		created, err := s.client.Records().Create(t.Context(), "account", api.Fields{"name": "x", "description": string(text)}, 0)
		if err != nil {
			if code := crm.CodeOf(err); code != crm.CodeInvalid && code != crm.CodeTooLarge {
				t.Errorf("%q: %v", text, err)
			}
			continue
		}
		stored++
		it, _, err := s.client.Records().Get(t.Context(), "account", created.Item.ID, client.ReadOptions{})
		must(t, err)
		if got, want := it.Text("description"), strings.TrimSpace(string(text)); got != want {
			t.Errorf("%q came back as %q", want, got)
		}
	}
	if stored < valid*9/10 {
		t.Errorf("only %d of %d were stored", stored, valid)
	}
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
