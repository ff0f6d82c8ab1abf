package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// A failed edit discloses nothing about a record that its author cannot see. Right and wrong guesses at
// the record's values both get not_found.
func TestMutations_ErrorsDoNotRevealHiddenRecords(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	create := func(entity, fields string) string {
		var w struct{ Record struct{ ID string } }
		must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
		return w.Record.ID
	}
	m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
	sales := create("user", `{"name":"sales","email":"sales@example.com","roles":["sales"],"site":"lisbon"}`)
	hiddenAccount := create("account", `{"name":"Far","territory":"osl","external_id":"F-1","rating":"hot"}`)
	visibleAccount := create("account", fmt.Sprintf(`{"name":"Near","territory":"lis","owner":%q}`, sales))
	deal := create("opportunity", fmt.Sprintf(`{"name":"Secret","account":%q,"stage":"Qualification"}`, hiddenAccount))
	op := func(text string) string { return `{"ops":[` + text + `]}` }
	patchHidden := func(fields string) string {
		return op(fmt.Sprintf(`{"op":"patch","entity":"account","record":%q,"fields":%s}`, hiddenAccount, fields))
	}
	merge := func(record, into string) string {
		return op(fmt.Sprintf(`{"op":"merge","entity":"account","record":%q,"into":%q}`, record, into))
	}
	for name, guesses := range map[string][2]string{
		"transition": {op(fmt.Sprintf(`{"op":"transition","entity":"opportunity","record":%q,"from":"Qualification","fields":{"stage":"Closed Won"}}`, deal)),
			op(fmt.Sprintf(`{"op":"transition","entity":"opportunity","record":%q,"from":"Closed Won","fields":{"stage":"Prospecting"}}`, deal))},
		"unique key": {patchHidden(`{"external_id":"F-1"}`), patchHidden(`{"external_id":"F-2"}`)},
		"value":      {patchHidden(`{"rating":"hot"}`), patchHidden(`{"name":""}`)},
		"merge":      {merge(visibleAccount, hiddenAccount), merge(hiddenAccount, visibleAccount)},
		"guard": {fmt.Sprintf(`{"ops":[{"op":"patch","entity":"account","record":%q,"fields":{"rating":"hot"}}],"guards":[{"kind":"equals","entity":"account","record":%q,"field":"rating","value":"hot"}]}`, visibleAccount, hiddenAccount),
			fmt.Sprintf(`{"ops":[{"op":"patch","entity":"account","record":%q,"fields":{"rating":"hot"}}],"guards":[{"kind":"equals","entity":"account","record":%q,"field":"rating","value":"cold"}]}`, visibleAccount, hiddenAccount)},
	} {
		for _, guess := range guesses {
			status, response := m.request("sales@example.com", "POST", "/api/v1/mutations", guess)
			if status != 404 || !strings.Contains(response, `"code":"not_found"`) || strings.Contains(response, `"outcome"`) {
				t.Errorf("%s: %s: got %d %s, want not_found without an outcome", name, guess, status, response)
			}
		}
	}
}
