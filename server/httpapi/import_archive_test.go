package httpapi_test

import (
	"archive/zip"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/tradepost-crm/tradepost/client/api"
)

func TestImport_ArchiveHasTheCallersPermissions(t *testing.T) {
	t.Parallel()
	const sales, clerk, at = "sales@example.com", "clerk@example.com", ",2024-03-04 09:00:00\n"
	m := newImportServer(t, "sales", "clerk")
	m.create(t, "system", "permission", `{"role":"clerk","entity":"*","read":"all","create":"all","edit":"all"}`)
	m.create(t, "system", "permission", `{"role":"clerk","entity":"contact","read":"all","create":"all","edit":"all","import":"all"}`)
	var archive strings.Builder
	z := zip.NewWriter(&archive)
	must(t, errors.Join(z.AddFS(fstest.MapFS{
		"User.csv":    {Data: []byte("Id,Username,LastName,Email,SystemModstamp\n005A,kit@example.com,Roy,kit@example.com" + at)},
		"Account.csv": {Data: []byte("Id,Name,OwnerId,Kiln__c,SystemModstamp\n001A,Acme,005A,Gas" + at)},
	}), z.Close()))
	m.do(t, clerk, "POST", m.upload(t, clerk, archive.String())+"/start", "{}", 403)

	path := m.upload(t, sales, archive.String())
	m.do(t, clerk, "POST", path+"/plan", "{}", 404)
	m.do(t, sales, "POST", path+"/start", "{}", 202)
	var job api.Job
	must(t, json.Unmarshal([]byte(m.do(t, sales, "GET", path+"?timeout=30s", "", 200)), &job))
	if s := job.Plan.Settings; job.Counts.Created != 1 || len(s) != 2 || s[0].Refusal == "" || s[1].Refusal == "" {
		t.Errorf("got %+v, %v, %v and %+v; want one account and two refusals", job.Counts, job.Error, job.Failures, s)
	}
	for path, text := range map[string]string{"user": "kit@", "schema": "kiln"} {
		if strings.Contains(m.do(t, "system", "GET", "/api/v1/"+path, "", 200), text) {
			t.Errorf("%s has %s", path, text)
		}
	}
}
