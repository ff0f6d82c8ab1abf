package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

// A failed edit reveals nothing about a record that its author cannot see. Every guess gets not_found.
func TestMutations_GuessNothing(t *testing.T) {
	m := newRightsSite(t)
	made := func(entity, fields string) string {
		var w struct{ Record struct{ ID string } }
		must(t, json.Unmarshal([]byte(m.do(t, "system", "POST", "/api/v1/"+entity, fields, 201)), &w))
		return w.Record.ID
	}
	made("territory", `{"code":"osl","name":"Oslo"}`)
	sales := made("user", `{"name":"sales","email":"sales@example.com","roles":["sales"],"site":"lisbon"}`)
	far, near := made("account", `{"name":"Far","territory":"osl","external_id":"F-1","rating":"hot"}`), made("account", fmt.Sprintf(`{"name":"Near","territory":"lis","owner":%q}`, sales))
	deal := made("opportunity", fmt.Sprintf(`{"name":"Secret","account":%q,"stage":"Qualification"}`, far))
	op := func(text string) string { return `{"ops":[` + text + `]}` }
	for name, guesses := range map[string][2]string{
		"transition": {op(fmt.Sprintf(`{"op":"transition","entity":"opportunity","record":%q,"from":"Qualification","fields":{"stage":"Closed Won"}}`, deal)),
			op(fmt.Sprintf(`{"op":"transition","entity":"opportunity","record":%q,"from":"Closed Won","fields":{"stage":"Prospecting"}}`, deal))},
		"unique key": {op(fmt.Sprintf(`{"op":"patch","entity":"account","record":%q,"fields":{"external_id":"F-1"}}`, far)), op(fmt.Sprintf(`{"op":"patch","entity":"account","record":%q,"fields":{"external_id":"F-2"}}`, far))},
		"value":      {op(fmt.Sprintf(`{"op":"patch","entity":"account","record":%q,"fields":{"rating":"hot"}}`, far)), op(fmt.Sprintf(`{"op":"patch","entity":"account","record":%q,"fields":{"name":""}}`, far))},
		"merge":      {op(fmt.Sprintf(`{"op":"merge","entity":"account","record":%q,"into":%q}`, near, far)), op(fmt.Sprintf(`{"op":"merge","entity":"account","record":%q,"into":%q}`, far, near))},
		"guard": {fmt.Sprintf(`{"ops":[{"op":"patch","entity":"account","record":%q,"fields":{"rating":"hot"}}],"guards":[{"kind":"equals","entity":"account","record":%q,"field":"rating","value":"hot"}]}`, near, far),
			fmt.Sprintf(`{"ops":[{"op":"patch","entity":"account","record":%q,"fields":{"rating":"hot"}}],"guards":[{"kind":"equals","entity":"account","record":%q,"field":"rating","value":"cold"}]}`, near, far)},
	} {
		for _, guess := range guesses {
			status, answer := m.ask("sales@example.com", "POST", "/api/v1/mutations", guess)
			if status != 404 || !strings.Contains(answer, `"code":"not_found"`) || strings.Contains(answer, `"outcome"`) {
				t.Errorf("%s: %s: %d %s", name, guess, status, answer)
			}
		}
	}
}
