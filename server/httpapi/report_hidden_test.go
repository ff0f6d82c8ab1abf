package httpapi_test

import (
	"net/url"
	"testing"
)

// The first run of a selective report uses an index, which includes hidden records.
func TestReport_DoesNotConfirmAHiddenName(t *testing.T) {
	t.Parallel()
	const ana = "ana@example.com"
	firstReport := func(hiddenName string) string {
		m := newRBACServer(t)
		m.do(t, "system", "POST", "/api/v1/territories", `{"code":"osl","name":"Oslo"}`, 201)
		m.create(t, "system", "user", `{"name":"Ana","email":"ana@example.com","roles":["sales"],"site":"lisbon"}`)
		m.create(t, "system", "account", `{"name":%q,"territory":"osl"}`, hiddenName)
		m.create(t, ana, "account", `{"name":"Acme"}`)
		return m.do(t, ana, "GET", "/api/v1/reports?entity=account&measure=count&filter="+url.QueryEscape(`name == "Secret"`), "", 200)
	}
	if right, wrong := firstReport("Secret"), firstReport("Other"); right != wrong {
		t.Errorf("a correct guess returned\n%sand a wrong one\n%s", right, wrong)
	}
}
