package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
)

// newImportServer returns a server with the users ROLE@example.com.
func newImportServer(t *testing.T, roles ...string) *permissionMatrix {
	m := newRBACServer(t)
	for _, role := range roles {
		user := fmt.Sprintf(`{"name":%q,"email":"%[1]s@example.com","roles":[%[1]q],"team":"north","site":"lisbon"}`, role)
		m.do(t, "system", "POST", "/api/v1/user", user, 201)
	}
	return m
}

// upload uploads a file as actor, and returns the path of its job.
func (m *permissionMatrix) upload(t *testing.T, actor, content string) string {
	t.Helper()
	var job api.Job
	must(t, json.Unmarshal([]byte(m.do(t, actor, "POST", "/api/v1/jobs?name=a.csv", content, 201)), &job))
	return fmt.Sprint("/api/v1/jobs/", job.ID)
}

// An unreadBody fails the test if it is read.
type unreadBody struct{ t *testing.T }

func (b unreadBody) Read([]byte) (int, error) {
	b.t.Error("the upload was read")
	return 0, os.ErrClosed
}

func TestImport_ReadOnlyCallersCannotUpload(t *testing.T) {
	t.Parallel()
	m := newImportServer(t, "auditor", "shipping", "data_protection", "admin", "manager", "sales", "service", "billing")
	serviceAccount := newServiceClient(t, m, "bi", `,"roles":["auditor"]`)
	for _, token := range []string{serviceAccount.token, "auditor@example.com", "shipping@example.com", "data_protection@example.com"} {
		r, w := httptest.NewRequest("POST", "/api/v1/jobs?name=a.xlsx", unreadBody{t}), httptest.NewRecorder()
		r.Header.Set("Authorization", "Bearer "+token)
		if m.server.ServeHTTP(deadlineRecorder{w}, r); w.Code != 403 || !strings.Contains(w.Body.String(), "permission to import") {
			t.Errorf("%s: got %d %s, want 403", token, w.Code, w.Body)
		}
	}
	for _, role := range []string{"admin", "manager", "sales", "service", "billing"} {
		m.upload(t, role+"@example.com", "name\nAcme\n")
	}
}

func TestImport_PermissionAppliesToEveryStep(t *testing.T) {
	t.Parallel()
	const clerk = "clerk@example.com"
	m := newImportServer(t, "clerk")
	m.create(t, "system", "permission", `{"role":"clerk","entity":"*","read":"all","create":"all","edit":"all"}`)
	permission := m.create(t, "system", "permission", `{"role":"clerk","entity":"contact","read":"all","create":"all","edit":"all","import":"own"}`)
	m.create(t, "system", "contact", `{"external_id":"A","last_name":"Reis"}`)
	m.create(t, clerk, "contact", `{"external_id":"B","last_name":"Lopes"}`)

	job := m.upload(t, clerk, "external_id,last_name,account.name\nA,Changed,\nB,Changed,\nC,New,\n")
	for _, step := range []string{"/analyze", "/preview", "/start"} {
		m.do(t, clerk, "POST", job+step, `{"entity":"lead"}`, 403)
		m.do(t, clerk, "POST", job+step, `{"entity":"contact","create_links":["account"]}`, 403)
	}
	m.do(t, clerk, "POST", job+"/start", `{"entity":"contact"}`, 202)
	var result api.Job
	must(t, json.Unmarshal([]byte(m.do(t, clerk, "GET", job+"?timeout=30s", "", 200)), &result))
	if c := result.Counts; c.Created != 1 || c.Updated != 1 || c.Failed != 1 || result.Failures[0].Line != 2 || result.Failures[0].Code != "forbidden" {
		t.Errorf("got %+v %+v, want only the other user's contact to be forbidden", c, result.Failures)
	}

	job = m.upload(t, clerk, "Name,Company\nReis,\nLopes,Nova\n")
	var preview api.ImportPreview
	must(t, json.Unmarshal([]byte(m.do(t, clerk, "POST", job+"/preview", `{"entity":"contact"}`, 200)), &preview))
	if rows := preview.Items; rows[0].Owner == nil || rows[0].Owner.Title == "" || rows[1].Outcome != "failed" {
		t.Errorf("got %+v, want the clerk as the owner, and no new account", rows)
	}

	job = m.upload(t, clerk, "last_name\nReis\n")
	m.do(t, "system", "PATCH", "/api/v1/permission/"+permission, `{"import":"none"}`, 200)
	for _, step := range [][3]string{
		{"POST", "/analyze", `{"entity":"contact"}`}, {"POST", "/preview", `{"entity":"contact"}`}, {"POST", "/start", `{"entity":"contact"}`},
		{"POST", "/plan", "{}"}, {"PUT", "/cells", `{"cells":[]}`}, {"GET", "/cells", ""}, {"POST", "/retry", ""},
	} {
		m.do(t, clerk, step[0], job+step[1], step[2], 403)
	}
	m.do(t, clerk, "DELETE", job, "", 204)
}

func TestImport_UploadQuota(t *testing.T) {
	t.Parallel()
	m := newImportServer(t, "sales", "billing")
	var last string
	for range 50 {
		last = m.upload(t, "sales@example.com", "name\nAcme\n")
	}
	if response := m.do(t, "sales@example.com", "POST", "/api/v1/jobs?name=a.csv", "name\nAcme\n", 409); !strings.Contains(response, "job_quota_exceeded") {
		t.Errorf("got %s, want job_quota_exceeded", response)
	}
	m.upload(t, "billing@example.com", "name\nAcme\n")
	m.do(t, "sales@example.com", "DELETE", last, "", 204)
	m.upload(t, "sales@example.com", "name\nAcme\n")
}
