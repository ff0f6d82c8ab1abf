package demo

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/schemadiff"
	"github.com/tradepost-crm/tradepost/server/config"
)

// A cell is a cluster in virtual time, and a client of one of its nodes.
type cell struct {
	*client.Client
	t       *testing.T
	ctx     context.Context
	cluster *Cluster
	desk    *Workstation
}

func newCell(t *testing.T, o Options) *cell {
	o.Masters, o.Virtual, o.Dir = max(o.Masters, 1), true, t.TempDir()
	if o.Cities == nil {
		o.Cities = []string{"Madrid"}
	}
	cluster, err := New(context.WithoutCancel(t.Context()), o, config.Env{Logger: slog.New(slog.DiscardHandler)})
	noError(t, err)
	c := &cell{t: t, ctx: t.Context(), cluster: cluster, desk: cluster.NewWorkstation(cluster.Masters()[0])}
	t.Cleanup(func() {
		c.desk.Close()
		noError(t, errors.Join(cluster.Failure(), cluster.Close()))
	})
	<-time.After(5 * time.Second) // of virtual time, in which the leader creates the encryption keys
	return c.at(cluster.Masters()[0])
}

func (c cell) at(m *Member) *cell {
	var err error
	c.Client, err = c.desk.Client(m)
	noError(c.t, err)
	return &c
}

// as returns the cell for a new user.
func (c cell) as(email, role string) *cell {
	token, err := c.Users().CreateToken(c.ctx, "user", c.create("user", api.Fields{"email": email, "name": email, "roles": []string{role}}))
	noError(c.t, err)
	c.Client = &client.Client{BaseURL: c.BaseURL, HTTP: c.HTTP, Token: token.Token}
	return &c
}

func (c *cell) ok(_ any, err error) {
	c.t.Helper()
	noError(c.t, err)
}

func (c *cell) wantCode(err error, code crm.Code) {
	c.t.Helper()
	if crm.CodeOf(err) != code {
		c.t.Errorf("error = %v, want code %s", err, code)
	}
}

func (c *cell) create(entity string, fields api.Fields) string {
	c.t.Helper()
	r, err := c.Records().Create(c.ctx, entity, fields, 0)
	noError(c.t, err)
	return r.Item.ID
}

func (c *cell) get(entity, id string) api.Record {
	c.t.Helper()
	r, _, err := c.Records().Get(c.ctx, entity, id, client.ReadOptions{})
	noError(c.t, err)
	return r
}

func (c *cell) patch(entity, id string, fields api.Fields) {
	c.t.Helper()
	c.ok(c.Records().Patch(c.ctx, entity, id, c.get(entity, id).ETag, fields, 0))
}

func (c *cell) remove(entity, id string) {
	c.t.Helper()
	c.ok(c.Records().Delete(c.ctx, entity, id, c.get(entity, id).ETag, 0))
}

func (c *cell) want(entity, id, field, text string) {
	c.t.Helper()
	if got := string(c.get(entity, id).Fields[field]); !strings.Contains(got, text) {
		c.t.Errorf("%s.%s = %s, want %s", entity, field, got, text)
	}
}

func (c *cell) list(entity, filter string) (out []api.Record) {
	c.t.Helper()
	for r, err := range c.Records().List(c.ctx, entity, client.Query{Filter: filter}) {
		noError(c.t, err)
		out = append(out, r)
	}
	return out
}

func (c *cell) define(entities string) {
	c.t.Helper()
	var spec schemadiff.Spec
	noError(c.t, json.Unmarshal([]byte(`{"entities":[`+entities+`]}`), &spec))
	c.ok(c.Schema().Apply(c.ctx, spec, false))
}

func (c *cell) export(o client.ArchiveOptions) []byte {
	c.t.Helper()
	var b bytes.Buffer
	c.ok(c.Exports().Archive(c.ctx, o, &b))
	return b.Bytes()
}

func (c *cell) start(archive []byte) (api.Job, error) {
	job, err := c.Imports().Upload(c.ctx, "all.zip", bytes.NewReader(archive))
	if err != nil {
		return job, err
	}
	return c.Imports().Start(c.ctx, job.ID, api.ImportSpec{}, false)
}

func (c *cell) finish(job api.Job, err error) api.Job {
	c.t.Helper()
	for err == nil && job.State.Active() {
		job, err = c.Jobs().Await(c.ctx, job.ID, 20*time.Second)
	}
	if err != nil || job.Error != nil {
		c.t.Fatalf("job: %v, %+v", err, job.Error)
	}
	return job
}

// load imports an archive, none of whose rows may fail.
func (c *cell) load(archive []byte) api.Job {
	c.t.Helper()
	job := c.finish(c.start(archive))
	if job.Counts.Failed > 0 {
		c.t.Fatalf("%+v: %+v", job.Counts, job.Failures)
	}
	return job
}

func (c *cell) undo(job api.Job) api.Job {
	c.t.Helper()
	return c.finish(c.Jobs().Undo(c.ctx, job.ID))
}

// view returns what the API shows of every record, by entity and ID, and optionally of its history.
func (c *cell) view(withHistory bool) map[string]string {
	schema, err := c.Schema().Get(c.ctx)
	noError(c.t, err)
	out := map[string]string{}
	for _, entity := range append(schema.EntityNames(), "permission", "rule") {
		for _, r := range c.list(entity, "") {
			var history api.RecordHistory
			if !withHistory {
				delete(r.Fields, "updated_at")
				delete(r.Fields, "updated_by")
				delete(r.Fields, "session_generation") // restoring a user ends their sessions
			} else if entity != "permission" {
				history, err = c.Records().History(c.ctx, entity, r.ID)
				noError(c.t, err)
			}
			for i := range history.Items {
				history.Items[i].Node, history.Items[i].Seq = 0, 0
			}
			text, err := json.Marshal([]any{r.Fields, history})
			noError(c.t, err)
			out[entity+" "+r.ID] = string(text)
		}
	}
	return out
}

func unzip(t *testing.T, archive []byte) map[string]string {
	z, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	noError(t, err)
	out := map[string]string{}
	for _, f := range z.File {
		r, err := f.Open()
		noError(t, err)
		content, err := io.ReadAll(r)
		noError(t, err)
		out[f.Name] = string(content)
	}
	return out
}

func rezip(t *testing.T, files map[string]string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for name, content := range files {
		w, err := z.CreateHeader(&zip.FileHeader{Name: name})
		noError(t, err)
		fmt.Fprint(w, content)
	}
	noError(t, z.Close())
	return b.Bytes()
}

// wantEqual compares archives or views. Manifests differ in their source and time.
func wantEqual(t *testing.T, what string, got, want map[string]string) {
	t.Helper()
	all, reported := maps.Clone(got), 0
	maps.Copy(all, want)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		a, b := got[name], want[name]
		if a == b || name == "manifest.json" || reported == 8 {
			continue
		}
		i := 0
		for i < min(len(a), len(b)) && a[i] == b[i] {
			i++
		}
		i, reported = max(0, i-150), reported+1
		t.Errorf("%s: %s differs:\n got %.400s\nwant %.400s", what, name, a[i:], b[i:])
	}
}
