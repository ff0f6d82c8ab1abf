package httpapi_test

import (
	"cmp"
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"testing"
)

// The web app translates built-in labels from a list that must be regenerated manually. See
// web/scripts/builtin-labels.mjs.
func TestSchema_EveryLabelIsInTheApp(t *testing.T) {
	t.Parallel()
	list, err := os.ReadFile("../../web/src/ui/builtinLabels.ts")
	must(t, err)
	type labeled struct{ Label, Value string }
	var schema struct {
		Entities []struct {
			Label, Plural string
			Layout        struct{ Page []labeled } `json:"effective_layout"`
			Fields        []struct {
				Label   string
				Options []labeled
			}
		}
	}
	must(t, json.Unmarshal([]byte(newRBACServer(t).do(t, "system", "GET", "/api/v1/schema", "", 200)), &schema))
	ids := map[string]bool{}
	for _, e := range schema.Entities {
		ids["label/"+e.Label], ids["label/"+e.Plural] = true, true
		for _, section := range e.Layout.Page {
			ids["label/"+section.Label] = true
		}
		for _, f := range e.Fields {
			ids["label/"+f.Label] = true
			for _, o := range f.Options {
				ids["choice/"+cmp.Or(o.Label, o.Value)] = true
			}
		}
	}
	delete(ids, "choice/north") // the fixture's team, which is not built in
	for id := range ids {
		if !strings.Contains(string(list), strconv.Quote(id)) {
			t.Errorf("%s is missing from the web app's list of labels to translate", id)
		}
	}
	if len(ids) < 400 {
		t.Errorf("the schema has only %d labels", len(ids))
	}
}
