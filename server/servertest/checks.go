package servertest

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/blob"
	"github.com/tradepost-crm/tradepost/store"
	"github.com/tradepost-crm/tradepost/syncproto/blobsync"
	"github.com/tradepost-crm/tradepost/test/leakscan"
)

// WantCode fails the test unless err has the code.
func WantCode(t testing.TB, err error, code crm.Code) {
	t.Helper()
	if err == nil || crm.CodeOf(err) != code {
		t.Fatalf("got %v, want %s", err, code)
	}
}

// WantNoLeaks fails the test if any file under dir contains one of the texts.
func WantNoLeaks(t testing.TB, dir string, texts ...string) {
	t.Helper()
	r, err := leakscan.NewSearch(texts...).ScanDirs(dir)
	Must(t, err)
	for _, f := range r.Found {
		t.Error(f)
	}
	if r.Files == 0 {
		t.Errorf("%s has no files", dir)
	}
}

// WantCount checks how many live records match a filter.
func (n *Node) WantCount(t testing.TB, entity, filter string, want int) {
	t.Helper()
	got := 0
	for _, err := range n.Client.Records().List(t.Context(), entity, client.Query{Filter: filter, Limit: 500}) {
		Must(t, err)
		got++
	}
	if got != want {
		t.Errorf("got %d %s records that match %s, want %d", got, entity, filter, want)
	}
}

// WantAuditEvent checks that the node's audit log has an event with the action that lists the record.
func (n *Node) WantAuditEvent(t testing.TB, action, id string) {
	t.Helper()
	_, err := n.Client.Records().Create(t.Context(), "account", api.Fields{"name": action}, 0) // an edit makes the earlier entries durable
	Must(t, err)
	var events api.AuditEventList
	Must(t, n.Client.Do(t.Context(), "GET", "/api/v1/audit?action="+action+"&record="+id, nil, &events))
	if len(events.Items) == 0 {
		t.Errorf("the audit log has no entry %q for record %s", action, id)
	}
}

// CallTwice makes a call, retries it with the same key, checks that both results match, and returns the
// result.
func (n *Node) CallTwice(t testing.TB, key string, call func(*client.Client) (any, error)) string {
	t.Helper()
	var results [2]string
	for i := range results {
		v, err := call(n.Client.WithIdempotencyKey(key))
		if err != nil {
			t.Fatalf("%s, attempt %d: %v", key, i+1, err)
		}
		results[i] = fmt.Sprint(v)
	}
	if results[0] != results[1] {
		t.Errorf("%s: the first attempt returned %s, but the retry returned %s", key, results[0], results[1])
	}
	return results[0]
}

// StoredBlobs lists the file contents that the node stores.
func (n *Node) StoredBlobs(t testing.TB) (ids []blob.ID) {
	for info, err := range n.Blobs().Store().List(t.Context()) {
		Must(t, err)
		ids = append(ids, info.ID)
	}
	return ids
}

// WantColumn checks the sorted values of one field in the records that match a filter.
func (n *Node) WantColumn(t testing.TB, entity, filter, field string, want ...string) {
	t.Helper()
	var got []string
	for r, err := range n.Client.Records().List(t.Context(), entity, client.Query{Filter: filter}) {
		Must(t, err)
		got = append(got, r.Text(field))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Errorf("%s.%s where %s: got %q, want %q", entity, field, filter, got, want)
	}
}

// Record returns a record as it is stored, or nil if there is none.
func (n *Node) Record(t testing.TB, entity, id string) (out *crm.Record) {
	t.Helper()
	rid, err := crm.ParseRecordID(id)
	Must(t, err)
	_, err = n.Backend().Read(t.Context(), crm.Consistency{Level: crm.Local}, func(rd *store.Reader) (err error) {
		out, err = rd.Record(rd.Schema().Entity(entity).ID, rid)
		return err
	})
	Must(t, err)
	return out
}

// CountRecords returns the number of live records.
func (n *Node) CountRecords(t testing.TB, entity string) (count int) {
	_, err := n.Backend().Read(t.Context(), app.Local, func(rd *store.Reader) error {
		for _, err := range rd.Scan(rd.Schema().Entity(entity)) {
			Must(t, err)
			count++
		}
		return nil
	})
	Must(t, err)
	return count
}

// AwaitRecords returns as soon as the node has more than count records.
func (n *Node) AwaitRecords(t testing.TB, entity string, count int) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for tick := time.Tick(time.Millisecond / 2); n.CountRecords(t, entity) <= count; <-tick {
		Must(t, ctx.Err())
	}
}

// AwaitStoppedAlert waits until exactly one alert about a stopped automation contains text.
func (n *Node) AwaitStoppedAlert(t testing.TB, text string) {
	t.Helper()
	Eventually(t, func() error {
		filter := fmt.Sprintf(`code == "automation_stopped" && message.contains(%q)`, text)
		if page, _, err := n.Client.Records().Page(t.Context(), "review", client.Query{Filter: filter}); err != nil || len(page.Items) != 1 {
			return fmt.Errorf("got %+v, %v, want one alert with %q", page, err, text)
		}
		return nil
	})
}

// AwaitBlob waits until a file's content is in the given state at the node.
func (n *Node) AwaitBlob(t testing.TB, id blob.ID, want blobsync.State) {
	t.Helper()
	Eventually(t, func() error {
		if got := n.Blobs().State(id); got != want {
			return fmt.Errorf("node %d: the file is %s, want %s: %+v", n.Identity().Node, got, want, n.Blobs().Status())
		}
		return nil
	})
}
