package bulk_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/bulk"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// parents returns the name of each account's parent, by the account's name.
func (n *testNode) parents() map[string]string {
	accounts, parent := n.accounts(), accountFieldID(n, "parent")
	names := map[crm.RecordID]string{}
	for name, rec := range accounts {
		names[rec.ID] = name
	}
	out := map[string]string{}
	for name, rec := range accounts {
		out[name] = names[rec.Value(parent).Link()]
	}
	return out
}

// wantFailures checks a job's failed rows. want has a part of each row's message, by line.
func wantFailures(t *testing.T, j *bulk.Jobs, id int, want map[int]string) {
	t.Helper()
	_, rows, err := j.InvalidRows(t.Context(), id, 0, 100)
	must(t, err)
	if len(rows) != len(want) {
		t.Errorf("failed rows: got %+v, want %v", rows, want)
	}
	for _, row := range rows {
		if part, ok := want[row.Line]; !ok || !strings.Contains(row.Message, part) {
			t.Errorf("line %d: got %q, want %q", row.Line, row.Message, part)
		}
	}
}

// The order of rows does not matter, and a preview and a dry run predict the result.
func TestImport_LinksToLaterRows(t *testing.T) {
	t.Parallel()
	const id1, id2 = "0190a000-0000-7000-8000-000000000001", "0190a000-0000-7000-8000-000000000002"
	byName := []string{"parent=parent.name"}
	for _, c := range []struct {
		name    string
		spec    api.ImportSpec
		file    string
		counts  api.JobCounts
		parents map[string]string
		failed  map[int]string
	}{
		{"by key", api.ImportSpec{}, "external_id,name,parent\n1,A,2\n2,B,3\n5,E,1\n3,C,4\n4,D,\n",
			api.JobCounts{Created: 5}, map[string]string{"A": "B", "B": "C", "C": "D", "D": "", "E": "A"}, nil},
		{"by joined key", api.ImportSpec{KeyFrom: []string{"x", "y"}}, "x,y,name,parent\n1,1,A,1-2\n1,2,B,\n",
			api.JobCounts{Created: 2}, map[string]string{"A": "B", "B": ""}, nil},
		{"by id", api.ImportSpec{}, "id,external_id,name,parent\n" + id1 + ",,A," + id2 + "\n" + id2 + ",,B,\n",
			api.JobCounts{Created: 2}, map[string]string{"A": "B", "B": ""}, nil},
		{"optional, without a key", api.ImportSpec{Map: []string{"parent=parent.name?"}}, "name,parent\nA,b\nB,\n",
			api.JobCounts{Created: 2}, map[string]string{"A": "B", "B": ""}, nil},
		{"create links", api.ImportSpec{Map: byName, CreateLinks: []string{"parent"}}, "external_id,name,parent\n1,A,B\n2,B,C\n3,D,D\n",
			api.JobCounts{Created: 2, Linked: 1, Failed: 1}, map[string]string{"A": "B", "B": "C", "C": ""}, map[int]string{4: "cycle: D → D"}},
		{"linked row fails", api.ImportSpec{Map: byName, CreateLinks: []string{"parent"}}, "name,parent,employees\nA,B,1\nB,,many\n",
			api.JobCounts{Failed: 2}, map[string]string{}, map[int]string{2: `"B" is the row at line 3`, 3: "many"}},
		{"ambiguous", api.ImportSpec{Map: byName}, "name,parent\nB,\nA,B\nB,\n",
			api.JobCounts{Created: 2, Failed: 1}, map[string]string{"B": ""}, map[int]string{3: "more than one"}},
		{"cycle", api.ImportSpec{}, "external_id,name,parent\n3,C,1\n1,A,2\n2,B,1\n4,D,\n",
			api.JobCounts{Created: 1, Failed: 3}, map[string]string{"D": ""}, map[int]string{2: "line 3", 3: "cycle: 1 → 2 → 1", 4: "cycle: 2 → 1 → 2"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			node := newTestNode(t)
			j, _ := node.startJobs(t.TempDir())
			c.spec.Entity = "account"
			job, err := j.Upload(t.Context(), "file.csv", app.Caller{Actor: "ana"}, strings.NewReader(c.file))
			must(t, err)
			for _, dryRun := range []bool{true, false} {
				_, err = j.Start(t.Context(), job.ID, app.Caller{Actor: "ana"}, c.spec, dryRun)
				must(t, err)
				got := waitForJob(t, j, job.ID)
				if got.Counts.PossibleDuplicates = 0; got.Counts != c.counts {
					t.Errorf("dry run %t: got %+v (error %+v), want %+v", dryRun, got.Counts, got.Error, c.counts)
				}
				wantFailures(t, j, job.ID, c.failed)
				if !dryRun {
					break
				}
				_, rows, err := j.Preview(t.Context(), job.ID, c.spec, 1)
				must(t, err)
				if len(rows) != 1 || rows[0].Line != 2 || (rows[0].Outcome == "failed") != (c.failed[2] != "") {
					t.Errorf("preview of the first row: %+v", rows)
				}
			}
			if diff := cmp.Diff(c.parents, node.parents()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// An import with postponed rows resumes after any edit, the last row with a key wins, and an undo deletes
// children before their parents.
func TestImport_LinksToLaterRowsResume(t *testing.T) {
	t.Parallel()
	const file = "external_id,name,parent\n1,Old,2\n2,B,3\n6,F,X\n1,A,\n3,C,4\n4,D,\n5,E,2\n"
	for stopAt := 1; stopAt <= 5; stopAt++ {
		t.Run(fmt.Sprint(stopAt), func(t *testing.T) {
			node := newTestNode(t)
			j, _ := node.startJobs(t.TempDir())
			edits := 0
			node.beforeCommit = func() error {
				if edits++; edits == stopAt {
					return errors.New("interrupted")
				}
				return nil
			}
			id := startImport(t, j, file, accountSpec)
			if job := waitForJob(t, j, id); job.State != api.JobStopped {
				t.Fatalf("job = %+v, want it stopped", job)
			}
			_, err := j.TakeOver(t.Context(), id, app.Caller{Actor: "ana"})
			must(t, err)
			if got, want := waitForJob(t, j, id).Counts, (api.JobCounts{Created: 5, Updated: 1, Failed: 1}); got != want {
				t.Errorf("got %+v, want %+v", got, want)
			}
			wantFailures(t, j, id, map[int]string{4: `"X"`})
			if diff := cmp.Diff(map[string]string{"A": "", "B": "C", "C": "D", "D": "", "E": "B"}, node.parents()); diff != "" {
				t.Error(diff)
			}
			_, err = j.Undo(t.Context(), id, app.Caller{Actor: "ana"})
			must(t, err)
			if job := waitForJob(t, j, id); len(node.accounts()) > 0 {
				t.Errorf("the undo left %v; skipped %+v", node.parents(), job.Skipped)
			}
		})
	}
}

// A row that is refused only when it is saved leaves no linked record, unless another row needs it.
func TestImport_RefusedRowCreatesNoLink(t *testing.T) {
	t.Parallel()
	node := newTestNode(t)
	j, _ := node.startJobs(t.TempDir())
	spec := api.ImportSpec{Entity: "contact", Map: []string{"firm=account.name", "group=account.parent.name"}, CreateLinks: []string{"account"}}
	const header, nobody = "last_name,firm,group,reports_to\n", "0190a000-0000-7000-8000-000000000001"
	file := header + "Berg,Alone,Lone group," + nobody + "\nDahl,Shared,Group," + nobody + "\n" + strings.Repeat("Lund,Shared,Group,\n", 250)
	id := startImport(t, j, file, spec)
	got := waitForJob(t, j, id)
	if want := (api.JobCounts{Created: 250, Failed: 2, Linked: 2}); got.Counts != want {
		t.Errorf("got %+v (error %+v), want %+v", got.Counts, got.Error, want)
	}
	if diff := cmp.Diff(map[string]string{"Shared": "Group", "Group": ""}, node.parents()); diff != "" {
		t.Error(diff)
	}

	shared, name := node.accounts()["Shared"], accountFieldID(node, "name")
	newName := []crm.Input{{Field: name, Value: crm.TextValue("Renamed")}}
	rename := crm.Op{Kind: crm.OpPatch, Entity: shared.Entity, Record: shared.ID, Cells: newName}
	node.edit(crm.Request{Actor: "bo", Ops: []crm.Op{rename}})
	id = startImport(t, j, header+"Berg,Alone,Lone group,\nDahl,Shared,Group,\n", spec)
	if got := waitForJob(t, j, id).Counts; got != (api.JobCounts{Created: 2, Linked: 2}) {
		t.Errorf("corrected rows: got %+v, want 2 rows and 2 linked records", got)
	}
	_, err := j.Undo(t.Context(), id, app.Caller{Actor: "ana"})
	must(t, err)
	if got := waitForJob(t, j, id); *got.Undo != (api.ImportUndoResult{Deleted: 4}) {
		t.Errorf("undo: got %+v, skipped %+v, want 4 deleted", *got.Undo, got.Skipped)
	}
	if got := waitForJob(t, j, startImport(t, j, header+"Aas,Alone,Group,\n", spec)).Counts; got != (api.JobCounts{Created: 1, Linked: 1}) {
		t.Errorf("after the undo: got %+v, want a row and its linked record", got)
	}
	alone := node.accounts()["Alone"]
	node.edit(crm.Request{Actor: "bo", Ops: []crm.Op{{Kind: crm.OpDelete, Entity: alone.Entity, Record: alone.ID}}})
	wantFailures(t, j, waitForJob(t, j, startImport(t, j, header+"Moe,Alone,Group,\n", spec)).ID, map[int]string{2: "column 2 (firm): the account was deleted"})
}
