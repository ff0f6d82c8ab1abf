package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// catchUp waits until the node has the masters' edits.
func (n *testNode) catchUp(t *testing.T) {
	t.Helper()
	eventually(t, func() error {
		_, err := n.backend().Read(t.Context(), crm.Consistency{Level: crm.Leader}, func(*store.Reader) error { return nil })
		return err
	})
}

func (n *testNode) wantImport(t *testing.T, spec api.ImportSpec, rows string, want api.JobCounts, reasons ...string) api.Job {
	t.Helper()
	n.catchUp(t)
	job := awaitJob(t, n.jobs, importCSV(t, n.jobs, spec, rows).ID)
	wantJob(t, n.jobs, job, api.JobDone, want)
	var got []string
	for _, r := range job.Reasons {
		got = append(got, fmt.Sprint(r.Rows, " ", r.Subject))
	}
	if diff := cmp.Diff(reasons, got); diff != "" {
		t.Errorf("reasons (-want +got):\n%s", diff)
	}
	return job
}

func (n *testNode) wantUndo(t *testing.T, job api.Job, want api.ImportUndoResult) {
	t.Helper()
	_, err := n.jobs.Undo(t.Context(), job.ID, app.Caller{Actor: "test"})
	must(t, err)
	if job = awaitJob(t, n.jobs, job.ID); *job.Undo != want {
		t.Errorf("undo of %s: got %+v, skipped %+v, want %+v", job.Spec.Entity, *job.Undo, job.Skipped, want)
	}
}

func (n *testNode) importedRecord(t *testing.T, entity, key string) *crm.Record {
	t.Helper()
	n.catchUp(t)
	return n.record(t, entity, crm.ImportedID(entity, "external_id", (&crm.Field{Kind: crm.Text, Unique: true}).EqualityKey(crm.TextValue(key))).String())
}

func TestImport_NeverReplacesANewerVersion(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		contacts := api.ImportSpec{Entity: "contact"}
		const header = "external_id,last_name,title,has_opted_out_of_email,Last Modified Date\n"
		const older, edited = "1 a newer version was imported", "1 changed later in Tradepost"
		row := func(name, title string, year int) string {
			return fmt.Sprintf("A,%s,%s,false,%d-01-01 09:00\n", name, title, year)
		}
		want := func(name, title string) {
			t.Helper()
			master.wantColumn(t, "contact", fmt.Sprintf("title == %q", title), "last_name", name)
		}
		first := header + row("Berg", "Buyer", 1991) + row("Old", "Intern", 1990)
		branch.wantImport(t, contacts, first, api.JobCounts{Created: 1, Skipped: 1}, older)
		before := master.importedRecord(t, "contact", "A")
		master.wantImport(t, contacts, first, api.JobCounts{Unchanged: 1, Skipped: 1}, older)
		if master.importedRecord(t, "contact", "A").Stamp != before.Stamp {
			t.Error("the same file changed the record")
		}

		// A newer version counts even if its values are equal.
		master.wantImport(t, contacts, header+row("Berg", "Buyer", 1993), api.JobCounts{Unchanged: 1})
		branch.wantImport(t, contacts, header+row("Berg", "Clerk", 1992), api.JobCounts{Skipped: 1}, older)
		branch.wantImport(t, contacts, header+row("Berg", "Chief", 1994), api.JobCounts{Updated: 1})
		second := master.wantImport(t, contacts, header+row("Dahl", "Chief", 1995), api.JobCounts{Updated: 1})
		third := master.wantImport(t, contacts, header+row("Lund", "Owner", 1996), api.JobCounts{Updated: 1})
		master.wantUndo(t, third, api.ImportUndoResult{Restored: 1})
		master.wantUndo(t, second, api.ImportUndoResult{Restored: 1})
		want("Berg", "Chief")
		master.wantImport(t, contacts, header+row("Dahl", "Chief", 1995), api.JobCounts{Updated: 1})

		// An offline branch imports an older export after head office has imported a newer one.
		branch.catchUp(t)
		branch.stop()
		master.wantImport(t, contacts, header+row("Dahl", "Newer", 1997), api.JobCounts{Updated: 1})
		master.stop()
		branch = startNode(t, branch.settings)
		offline := importCSV(t, branch.jobs, contacts, header+row("Dahl", "Older", 1996))
		master = startNode(t, master.settings)
		awaitJob(t, branch.jobs, offline.ID)
		want("Dahl", "Newer")

		id := before.ID.String()
		master.mustPatch(t, "contact", id, api.Fields{"title": "Edited", "has_opted_out_of_email": true})
		branch.wantImport(t, contacts, header+row("Dahl", "Newer", 1997), api.JobCounts{Skipped: 1}, edited)
		branch.wantImport(t, contacts, header+row("Moe", "Newer", time.Now().Year()+1), api.JobCounts{Updated: 1}, edited)
		want("Moe", "Edited")
		latest := header + row("Moe", "Latest", time.Now().Year()+2)
		master.wantImport(t, contacts, latest, api.JobCounts{Updated: 1}, edited,
			"1 an edit in Tradepost was replaced by a later one in the other system")
		master.wantColumn(t, "contact", "has_opted_out_of_email", "title", "Latest")
		master.mustPatch(t, "contact", id, api.Fields{"title": "Edited again"})
		master.wantImport(t, contacts, latest, api.JobCounts{Skipped: 1}, edited)
		_, err := master.api.Records().Delete(t.Context(), "contact", id, "", client.Wait(api.MaxWait))
		must(t, err)
		master.wantImport(t, contacts, latest, api.JobCounts{Skipped: 1}, "1 deleted in Tradepost")

		// Neither a repeated key nor a value that the node overrides changes a record again.
		deals := api.ImportSpec{Entity: "opportunity"}
		const rows = "external_id,name,stage,probability\nD,First,Closed Won,50\nD,Second,Closed Won,50\n"
		master.wantImport(t, deals, rows, api.JobCounts{Created: 1, Updated: 1})
		master.wantImport(t, deals, rows, api.JobCounts{Unchanged: 1, Skipped: 1}, "1 a later row has the same key")

		// The source may have made several transitions.
		const dealHeader = "external_id,name,stage,Modified On\n"
		master.wantImport(t, deals, dealHeader+"E,Turned,Closed Lost,1990-01-01\n", api.JobCounts{Created: 1})
		won := master.wantImport(t, deals, dealHeader+"E,Turned,Closed Won,1991-01-01\n", api.JobCounts{Updated: 1})
		master.wantUndo(t, won, api.ImportUndoResult{Restored: 1})
		master.wantColumn(t, "opportunity", `name == "Turned"`, "stage", "Closed Lost")
		master.wantColumn(t, "stage_change", "", "to_stage")
	})
}

func TestImport_AgainAfterUndo(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		files := []struct {
			entity, rows    string
			created, linked int
		}{
			{"account", "external_id,name,parent,created_at\nA,Alder,,YEAR-01-01\nB,Birch,A,YEAR-01-01\n", 2, 0},
			{"contact", "last_name,Company\nKeyless,Cedar\n", 1, 1},
			{"lead", "external_id,last_name,status,converted_account\nL,Lund,converted,A\n", 1, 0},
			{"opportunity", "external_id,name,account\nD,Deal,A\n", 1, 0},
			{"stage_change", "external_id,opportunity,to_stage\nH,D,Qualification\n", 1, 0},
			{"invoice", "external_id,number,account,status,invoice_date,total\nI,OLD-1,A,issued,1990-01-01,YEAR EUR\n", 1, 0},
			{"invoice_line", "external_id,invoice,description,quantity,unit_price\nIL,I,Rope,1,YEAR EUR\n", 1, 0},
			{"user", "external_id,name,email\nU,Ulla,ulla@example.com\n", 1, 0},
			{"exchange_rate", "base,currency,valid_from,rate\nEUR,ISK,1990-01-01,YEAR\n", 1, 0},
		}
		for round, n := range []*testNode{master, master, branch, branch} {
			year := fmt.Sprint(1990 + round)
			var done []api.Job
			for _, f := range files {
				if n == master || f.entity != "exchange_rate" {
					rows := strings.ReplaceAll(f.rows, "YEAR", year)
					done = append(done, n.wantImport(t, api.ImportSpec{Entity: f.entity}, rows, api.JobCounts{Created: f.created, Linked: f.linked}))
				}
			}
			n.wantColumn(t, "account", fmt.Sprintf(`created_at == timestamp("%s-01-01T00:00:00Z")`, year), "name", "Alder", "Birch")
			for i := len(done) - 1; i >= 0; i-- {
				n.wantUndo(t, done[i], api.ImportUndoResult{Deleted: files[i].created + files[i].linked})
			}
			master.wantColumn(t, "account", "", "name", "Acme")
		}

		// The second row adds an entry to the stage history, which must not keep the deal.
		deal := master.wantImport(t, api.ImportSpec{Entity: "opportunity"}, "external_id,name,stage\nD,Deal,Prospecting\nD,Deal,Qualification\n",
			api.JobCounts{Created: 1, Updated: 1})
		master.wantUndo(t, deal, api.ImportUndoResult{Deleted: 1, Restored: 1})
		master.wantColumn(t, "stage_change", "", "to_stage")

		// A user's deletion is not an undo.
		id := master.importedRecord(t, "account", "A").ID.String()
		_, err := master.api.Records().Restore(t.Context(), "account", id, client.Wait(api.MaxWait))
		must(t, err)
		_, err = master.api.Records().Delete(t.Context(), "account", id, "", client.Wait(api.MaxWait))
		must(t, err)
		job := importCSV(t, master.jobs, accountImport, "external_id,name\nA,Alder\n")
		wantJob(t, master.jobs, job, api.JobDone, api.JobCounts{Failed: 1}, "2 deleted")
	})
}

func TestImport_Reconciliation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		master, branch := newPair(t)
		eventually(t, branch.keys.CheckCanEncrypt)
		occupyKeyAtMaster(t, master, branch, "Held")
		spec := api.ImportSpec{Entity: "account", IgnoreUnmapped: true, Map: []string{"Memo="}, Skip: []string{"Gone=yes"}}
		const rows = "external_id,name,annual_revenue,Memo,Shoe,Blank,Gone\n" +
			"A,Alder,1 EUR,x,,,no\nA,Alder,10.25 EUR,x,9,,no\nB,,100 EUR,,,,no\nC,Cedar,7 JPY,,,,no\n" +
			"D,Deleted,1000 EUR,x,,,yes\nHeld,Held,20 JPY,,,,no\n"
		check := func(job api.Job, counts api.JobCounts, storedYen string) {
			t.Helper()
			want := []api.Reconciliation{{File: "file.csv", Entity: "account", Read: 6, Counts: counts,
				Sums: []api.AmountSum{{Field: "annual_revenue", Currency: "EUR", Read: "111.25", Stored: "10.25"},
					{Field: "annual_revenue", Currency: "JPY", Read: "27", Stored: storedYen}},
				NotKept: []api.DroppedColumn{{Header: "Memo", Rows: 2}, {Header: "Shoe", Rows: 1}}}}
			if diff := cmp.Diff(want, job.Reconciliation); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		}
		caller := app.Caller{Actor: "test"}
		job, err := branch.jobs.Upload(t.Context(), "file.csv", caller, strings.NewReader(rows))
		must(t, err)
		_, err = branch.jobs.Start(t.Context(), job.ID, caller, spec, true)
		must(t, err)
		check(awaitJob(t, branch.jobs, job.ID), api.JobCounts{Created: 3, Updated: 1, Failed: 1, Skipped: 1}, "27")

		master.stop()
		waitConnected(t, branch, false)
		job = importCSV(t, branch.jobs, spec, rows)
		check(job, api.JobCounts{Created: 3, Updated: 1, Failed: 1, Skipped: 1, Pending: 4}, "27")
		branch.stop()
		startNode(t, master.settings)
		branch = startNode(t, branch.settings)
		check(awaitJob(t, branch.jobs, job.ID), api.JobCounts{Created: 2, Updated: 1, Failed: 2, Skipped: 1}, "7")
	})
}

// A task from another system's export has no effects. A modification time alone does not stop workflows.
func TestImport_MigrationStartsNothing(t *testing.T) {
	w := newWebhookTest(t)
	user, sales := w.userAtSite(t, "sales", "hq")
	for name, trigger := range map[string]string{
		"created": "type: created, imports: true",
		"due":     "type: date, field: due_date, imports: true",
		"daily":   `type: schedule, cron: "0 9 * * *"`,
	} {
		w.applyWorkflow(t, fmt.Sprintf("{name: %s, entity: activity, trigger: {%s}, steps: [{type: wait, duration: 9d}]}", name, trigger))
	}
	past := time.Now().AddDate(0, 0, -3).Format(time.DateOnly)
	rows := fmt.Sprintf("external_id,subject,kind,owner,due_date,remind_at,at,Modified On\nKEY,KEY,task,%s,%s,%[2]s 09:00,%[2]s,%[2]s\n", user, past)
	w.wantImport(t, api.ImportSpec{Entity: "activity"}, strings.ReplaceAll(rows, "KEY", "Timed"), api.JobCounts{Created: 1})
	export := fmt.Sprintf("Id,Subject,IsClosed,ActivityDate,SystemModstamp\nMigrated,Migrated,0,%s,%[1]s\n", past)
	w.wantImport(t, api.ImportSpec{Entity: "activity", Set: []string{"owner=" + user}}, export, api.JobCounts{Created: 1})
	notifications := func() int {
		var out api.Items[api.Notification]
		must(t, sales.Do(t.Context(), "GET", "/api/v1/notifications", nil, &out))
		return len(out.Items)
	}
	if n := notifications(); n != 0 {
		t.Errorf("the migration caused %d notifications", n)
	}
	plain := api.ImportSpec{Entity: "activity", Map: []string{"Modified On="}}
	w.wantImport(t, plain, strings.ReplaceAll(rows, "KEY", "Plain"), api.JobCounts{Created: 1})
	if n := notifications(); n != 3 {
		t.Errorf("got %d notifications, want the assignment, the reminder and the due date", n)
	}
	w.advance(25 * time.Hour)
	awaitRuns(t, w.api, "activity", w.importedRecord(t, "activity", "Plain").ID.String(), "created waiting wait", "daily waiting wait", "due waiting wait")
	awaitRuns(t, w.api, "activity", w.importedRecord(t, "activity", "Migrated").ID.String())
	awaitRuns(t, w.api, "activity", w.importedRecord(t, "activity", "Timed").ID.String(), "created waiting wait", "due waiting wait")
}

func TestImport_MigrationNeedsApprovalWithoutFullAccess(t *testing.T) {
	w := newWebhookTest(t)
	w.mustCreate(t, "user", api.Fields{"name": "Max", "email": "max@example.com", "roles": []string{"manager"}, "site": "hq"})
	w.applyWorkflow(t, `{name: ask, entity: lead, trigger: {type: created, imports: true},
		steps: [{type: wait, duration: 1d}, {type: approval, to: ["role:manager"], subject: Accept}]}`)
	for _, actor := range []string{"test", "max@example.com"} {
		job := importAs(t, w.jobs, actor, api.ImportSpec{Entity: "lead"}, "Id,LastName,SystemModstamp\n"+actor[:3]+",Lund,1990-01-01\n")
		wantJob(t, w.jobs, job, api.JobDone, api.JobCounts{Created: 1})
	}
	awaitRuns(t, w.api, "lead", w.importedRecord(t, "lead", "max").ID.String(), "ask waiting wait")
	awaitRuns(t, w.api, "lead", w.importedRecord(t, "lead", "tes").ID.String())
}

func TestImport_NewerArchiveReplacesLines(t *testing.T) {
	w := newWebhookTest(t)
	load := func(year, deals, lines string) api.Job {
		t.Helper()
		file := func(header, rows string) string {
			return header + ",SystemModstamp\n" + strings.ReplaceAll(rows, ";", ","+year+"-01-01 10:00:00\n")
		}
		return w.importArchive(t, "Opportunity.csv", file("Id,Name,Amount,StageName", deals),
			"OpportunityLineItem.csv", file("Id,OpportunityId,Quantity,UnitPrice,Description", lines))
	}
	older := func() api.Job {
		return load("1990", "006A,A,300,Prospecting;006B,B,100,Prospecting;", "00k1,006A,1,100,a;00k2,006A,1,200,b;00k4,006B,1,100,d;")
	}
	wantStored := func(job api.Job, want string) {
		t.Helper()
		if sums := job.Reconciliation[0].Sums; len(sums) != 1 || sums[0].Stored != want || job.Counts.Failed > 0 {
			t.Errorf("got %+v, %+v, %+v, want the stored amount %s", job.Reconciliation, job.Failures, job.Error, want)
		}
	}
	wantStored(older(), "400.00")
	newer := load("1991", "006A,A,350,Prospecting;006B,B,90,Prospecting;", "00k1,006A,1,100,a;00k3,006A,1,250,c;00k4,006B,1,100,d;")
	wantStored(newer, "440.00")
	wantStored(older(), "440.00")
	w.wantUndo(t, newer, api.ImportUndoResult{Deleted: 1, Restored: 3})
	w.wantColumn(t, "opportunity_line", "", "description", "a", "b", "d")
	wantStored(older(), "400.00")
}

func TestImport_MigrationSkipsAnErasedPerson(t *testing.T) {
	w := newWebhookTest(t)
	const contacts, reason = "external_id,last_name,updated_at\nZ,Zed,1990-01-01\n", "1 deleted in Tradepost"
	w.wantImport(t, api.ImportSpec{Entity: "contact"}, contacts, api.JobCounts{Created: 1})
	person := "contact:" + w.importedRecord(t, "contact", "Z").ID.String()
	_, err := w.api.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{person}, Reason: "asked"})
	must(t, err)
	w.wantImport(t, api.ImportSpec{Entity: "contact"}, contacts, api.JobCounts{Skipped: 1}, reason)
	w.wantImport(t, api.ImportSpec{Entity: "activity", Map: []string{"person=contact.external_id?"}},
		"external_id,subject,at,person,updated_at\nN,About Zed,1991-01-01,Z,1991-01-01\n", api.JobCounts{Skipped: 1}, reason)
}
