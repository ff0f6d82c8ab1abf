package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/server/config"
)

func TestFiles_QuotaPerCaller(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	m.restart(func(s *config.Settings, _ *config.Env) { s.FileMB = 4 << 10 })
	id := crm.RecordID{}.Derive
	m.createAs(t, "system", "user", id("rui"), `"name":"Rui","email":"rui@example.com","roles":["admin"],"site":"lisbon"`)
	account := m.createAs(t, "system", "account", id("account"), `"name":"Acme"`)
	attach, large := "/api/v1/account/"+account+"/files", fmt.Sprintf(`{"name":"a","size":%d}`, int64(3<<30))
	file := func(size int64) string {
		return fmt.Sprintf(`{"entity":"account","record":%q,"name":"a","size":%d}`, account, size)
	}
	wantError := func(path, body, code string) {
		t.Helper()
		if _, got := m.request("rui@example.com", "POST", path, body); !strings.Contains(got, `"code":"`+code+`"`) {
			t.Errorf("%s %s: got %.200s, want %s", path, body, got, code)
		}
	}

	first := createdID(t, m.do(t, "rui@example.com", "POST", "/api/v1/file", file(3<<30), 201))
	m.do(t, "rui@example.com", "POST", attach, large, 201)
	wantError(attach, large, "file_quota_exceeded")
	wantError("/api/v1/file", file(3<<30), "file_quota_exceeded")
	wantError("/api/v1/file", file(4<<30+1), "too_large")
	wantError("/api/v1/file", file(-3<<30), "invalid")
	m.do(t, "system", "POST", attach, large, 201)

	m.do(t, "rui@example.com", "DELETE", "/api/v1/file/"+first, "", 200)
	m.do(t, "rui@example.com", "POST", attach, large, 201)
	wantError("/api/v1/file/"+first+"/restore", "", "file_quota_exceeded")

	withHash := strings.Replace(file(1), "{", `{"sha256":"`+strings.Repeat("a", 64)+`",`, 1)
	wantError("/api/v1/file", withHash, "read_only_field")
}
