package httpapi_test

import (
	"cmp"
	"net/http"
	"testing"
)

func TestBind_Refuses(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	const mutations = "/api/v1/mutations"
	for _, sc := range []scenario{
		{name: "null list", path: mutations,
			body: `{"ops":[{"op":"create","entity":"account","fields":{"name":"A"}}],"guards":null}`,
			code: "invalid", want: []string{`"item":"guards"`}},
		{name: "null object", path: mutations, body: `{"ops":[{"op":"create","entity":"account","fields":null}]}`,
			code: "invalid", want: []string{`"item":"ops[0] fields"`}},
		{name: "null text", path: mutations, body: `{"intent":null}`, code: "invalid"},
		{name: "nested unknown member", path: mutations, body: `{"ops":[{"op":"create","entty":"account"}]}`,
			code: "unknown_field", want: []string{`"item":"ops[0] entty"`, `did you mean \"entity\"`}},
		{name: "member name in uppercase", path: mutations, body: `{"OPS":[]}`, code: "unknown_field"},
		{name: "number too large", path: "/api/v1/undo", body: `{"node":4294967296,"seq":1}`, code: "invalid"},
		{name: "missing parameter", method: "GET", path: "/api/v1/tags", code: "invalid", want: []string{`"item":"entity"`}},
		{name: "repeated parameter", method: "GET", path: "/api/v1/account?limit=1&limit=2", code: "invalid", want: []string{"must not be repeated"}},
		{name: "not a bool", method: "GET", path: "/api/v1/reports/saved?mine=yes", code: "invalid"},
		{name: "not in the enum", method: "GET", path: "/api/v1/status/profile?kind=disk", code: "invalid"},
		{name: "node too large", method: "GET", path: "/api/v1/nodes/4294967296/holdings", code: "invalid"},
		{name: "wait on a read", method: "GET", path: "/api/v1/account?wait=committed", code: "invalid"},
	} {
		sc.method, sc.status = cmp.Or(sc.method, "POST"), http.StatusBadRequest
		s.run(t, sc)
	}
}
