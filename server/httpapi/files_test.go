package httpapi_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/httpapi"
)

// An upload is chunked and resumable, the file is listed only when it is complete, and a browser cannot
// execute it.
func TestFiles(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil, func(s *config.Settings, _ *config.Env) { s.FileMB = 1 })
	account := s.mustCreate(t, "account", api.Fields{"name": "Harbour"}).Item.ID
	content := []byte("<script>alert(1)</script>" + strings.Repeat("tide ", 30_000))
	info := client.FileInfo{Name: "Größe \"1\".html", Size: int64(len(content)), ModifiedAt: noon}

	var upload api.UploadStatus
	filesPath := "/api/v1/account/" + account + "/files"
	err := s.client.Do(t.Context(), "POST", filesPath, info, &upload)
	must(t, err)
	put := func(offset int, b []byte) (out api.UploadStatus) {
		t.Helper()
		err := s.client.Do(t.Context(), "PUT", "/api/v1/file/"+upload.ID+"/content"+fmt.Sprint("?offset=", offset), bytes.NewReader(b), &out)
		must(t, err)
		return out
	}
	if got := put(0, content[:50_000]); got.Offset != 50_000 || got.Done {
		t.Errorf("after a part of the content: got %+v", got)
	}
	if got := put(7, content); got.Offset != 50_000 {
		t.Errorf("bytes at the wrong offset were accepted: %+v", got)
	}
	if files, err := s.client.Files().List(t.Context(), "account", account); err != nil || len(files) != 0 {
		t.Errorf("an incomplete file is listed: %v, %v", files, err)
	}
	completed, err := s.client.Files().Attach(t.Context(), "account", account, info, bytes.NewReader(content))
	must(t, err)
	if completed.ID != upload.ID || !completed.Done || completed.Offset != info.Size {
		t.Errorf("resumed upload: got %+v, want file %s complete", completed, upload.ID)
	}

	files, err := s.client.Files().List(t.Context(), "account", account)
	must(t, err)
	if len(files) != 1 || files[0].Type != "text/html" || files[0].Name != info.Name || files[0].AttachedBy != "ana" {
		t.Fatalf("got files %+v, want the one that ana uploaded", files)
	}
	resp, err := s.client.Stream(t.Context(), "/api/v1/file/"+completed.ID+"/content")
	must(t, err)
	defer resp.Body.Close()
	wantHeaders := map[string]string{
		"Content-Type":            "application/octet-stream",
		"Content-Security-Policy": httpapi.SandboxPolicy,
		"X-Content-Type-Options":  "nosniff",
		"Content-Disposition":     "attachment; filename*=utf-8''Gr%C3%B6%C3%9Fe%20%221%22.html",
	}
	for name, want := range wantHeaders {
		if got := resp.Header.Get(name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	var got bytes.Buffer
	if _, err := got.ReadFrom(resp.Body); err != nil || !bytes.Equal(got.Bytes(), content) {
		t.Errorf("downloaded %d bytes, want %d: %v", got.Len(), len(content), err)
	}

	s.run(t, scenario{name: "range", method: "GET", path: "/api/v1/file/" + completed.ID + "/content",
		header: map[string]string{"Range": "bytes=8-15"}, status: 206, want: []string{"alert(1)"}, notWant: []string{"<", ">"}})

	_, err = s.client.Files().Attach(t.Context(), "account", account, client.FileInfo{Name: "film", Size: 2 << 20, ModifiedAt: noon}, bytes.NewReader(nil))
	if err == nil || !strings.Contains(err.Error(), "1048576") {
		t.Errorf("oversized file: got %v, want an error with the size limit", err)
	}
}

// An upload resumes only for the same file, so that parts of different files are never mixed.
func TestFiles_ResumeOnlySameFile(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	account := s.mustCreate(t, "account", api.Fields{"name": "Harbour"}).Item.ID
	begin := func(info map[string]any) string {
		t.Helper()
		var out api.UploadStatus
		err := s.client.Do(t.Context(), "POST", "/api/v1/account/"+account+"/files", info, &out)
		must(t, err)
		return out.ID
	}
	undated := map[string]any{"name": "plan.txt", "size": 100_000}
	if first := begin(undated); begin(undated) == first {
		t.Error("a file without a modification time resumed an earlier upload")
	}
	dated := map[string]any{"name": "plan.txt", "size": 100_000, "modified_at": noon}
	if first := begin(dated); begin(dated) != first {
		t.Error("the same file did not resume its upload")
	}
}

// Read access to a record allows reading its files, and edit access allows attaching and deleting them.
func TestFiles_InheritRecordPermissions(t *testing.T) {
	t.Parallel()
	m := newRBACServer(t)
	const ownRecordsOnly = `{"role":"sole","entity":"*","read":"own","create":"own","edit":"own","delete":"own",` +
		`"export":"none","reveal":"none"}`
	m.do(t, "system", "POST", "/api/v1/permission", ownRecordsOnly, 201)
	for _, role := range []string{"sole", "auditor"} {
		m.do(t, "system", "POST", "/api/v1/user", fmt.Sprintf(`{"name":%q,"email":%q,"roles":[%q],"site":"lisbon"}`, role, role+"@example.com", role), 201)
	}
	create := func(actor, path, body string) string {
		t.Helper()
		var out api.WriteResult
		must(t, json.Unmarshal([]byte(m.do(t, actor, "POST", path, body, 201)), &out))
		var record struct{ ID string }
		must(t, json.Unmarshal(out.Record, &record))
		return record.ID
	}
	owned := create("sole@example.com", "/api/v1/account", `{"name":"Owned","territory":"lis"}`)
	otherAccount := create("system", "/api/v1/account", `{"name":"Others"}`)
	attach := func(actor, account string, want int) (out api.UploadStatus) {
		t.Helper()
		// A denial has another shape.
		_ = json.Unmarshal([]byte(m.do(t, actor, "POST", "/api/v1/account/"+account+"/files", `{"name":"a.txt","size":5}`, want)), &out)
		return out
	}
	file := attach("sole@example.com", owned, 201)
	attach("auditor@example.com", owned, 403)
	attach("sole@example.com", otherAccount, 404)
	hidden := attach("system", otherAccount, 201)
	for actor, id := range map[string]string{"sole@example.com": file.ID, "system": hidden.ID} {
		if got := m.do(t, actor, "PUT", "/api/v1/file/"+id+"/content?offset=0", "bytes", 200); !strings.Contains(got, `"done":true`) {
			t.Errorf("%s: got %s, want a completed upload", actor, got)
		}
	}
	for _, tc := range []struct {
		actor, path string
		want        int
	}{
		{"auditor@example.com", "/api/v1/file/" + file.ID + "/content", 200}, {"sole@example.com", "/api/v1/file/" + file.ID + "/content", 200},
		{"sole@example.com", "/api/v1/file/" + hidden.ID + "/content", 404}, {"sole@example.com", "/api/v1/file/" + hidden.ID, 404},
		{"sole@example.com", "/api/v1/account/" + otherAccount + "/files", 404},
	} {
		if status, response := m.request(tc.actor, http.MethodGet, tc.path, ""); status != tc.want {
			t.Errorf("%s %s: %d %s, want %d", tc.actor, tc.path, status, response, tc.want)
		}
	}
	if _, list := m.request("sole@example.com", "GET", "/api/v1/file", ""); strings.Contains(list, hidden.ID) || !strings.Contains(list, file.ID) {
		t.Errorf("got file list %s, want only the visible file", list)
	}
	if status, _ := m.request("auditor@example.com", "DELETE", "/api/v1/file/"+file.ID, ""); status != 403 {
		t.Errorf("deleting a file without edit access to its account: got %d, want 403", status)
	}
	m.do(t, "sole@example.com", "DELETE", "/api/v1/file/"+file.ID, "", 200)
	m.do(t, "sole@example.com", "POST", "/api/v1/file/"+file.ID+"/restore", "", 200)
	m.do(t, "sole@example.com", "GET", "/api/v1/file/"+file.ID+"/content", "", 200)
}

func TestFiles_WrongSize(t *testing.T) {
	t.Parallel()
	s := newTestServer(t, nil)
	files := "/api/v1/account/" + s.mustCreate(t, "account", api.Fields{"name": "Acme"}).Item.ID + "/files"
	s.run(t, scenario{name: "empty", method: "POST", path: files, body: `{"name":"a.txt","size":0}`, status: 400, code: "invalid"})
	_, upload := s.send(t, scenario{method: "POST", path: files, body: `{"name":"a.txt","size":5}`})
	content := "/api/v1/file/" + recordIDPattern.FindStringSubmatch(upload)[1] + "/content"
	s.run(t, scenario{name: "longer than announced", method: "PUT", path: content + "?offset=0", body: "toolong", status: 413, code: "too_large"})
	s.run(t, scenario{name: "nothing is stored", method: "GET", path: content, status: 404, code: "not_found"})
}
