package bulk_test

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
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func wantImport(t *testing.T, n *servertest.Node, spec api.ImportSpec, rows string, want api.JobCounts, reasons ...string) api.Job {
	t.Helper()
	n.CatchUp(t)
	job := servertest.AwaitJob(t, n.Jobs(), servertest.ImportCSV(t, n.Jobs(), spec, rows).ID)
	servertest.WantJob(t, n.Jobs(), job, api.JobDone, want)
	var got []string
	for _, r := range job.Reasons {
		got = append(got, fmt.Sprint(r.Rows, " ", r.Subject))
	}
	if diff := cmp.Diff(reasons, got); diff != "" {
		t.Errorf("reasons (-want +got):\n%s", diff)
	}
	return job
}

func wantUndo(t *testing.T, n *servertest.Node, job api.Job, want api.ImportUndoResult) {
	t.Helper()
	_, err := n.Jobs().Undo(t.Context(), job.ID, app.Caller{Actor: "test"})
	must(t, err)
	if job = servertest.AwaitJob(t, n.Jobs(), job.ID); *job.Undo != want {
		t.Errorf("undo of %s: got %+v, skipped %+v, want %+v", job.Spec.Entity, *job.Undo, job.Skipped, want)
	}
}

func importedRecord(t *testing.T, n *servertest.Node, entity, key string) *crm.Record {
	t.Helper()
	n.CatchUp(t)
	return n.Record(t, entity, crm.ImportedID(entity, "external_id", (&crm.Field{Kind: crm.Text, Unique: true}).EqualityKey(crm.TextValue(key))).String())
}

func TestImport_NeverReplacesANewerVersion(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		contacts := api.ImportSpec{Entity: "contact"}
		const header = "external_id,last_name,title,has_opted_out_of_email,Last Modified Date\n"
		const older, edited = "1 a newer version was imported", "1 changed later in Tradepost"
		row := func(name, title string, year int) string {
			return fmt.Sprintf("A,%s,%s,false,%d-01-01 09:00\n", name, title, year)
		}
		want := func(name, title string) {
			t.Helper()
			master.WantColumn(t, "contact", fmt.Sprintf("title == %q", title), "last_name", name)
		}
		first := header + row("Berg", "Buyer", 1991) + row("Old", "Intern", 1990)
		wantImport(t, branch, contacts, first, api.JobCounts{Created: 1, Skipped: 1}, older)
		before := importedRecord(t, master, "contact", "A")
		wantImport(t, master, contacts, first, api.JobCounts{Unchanged: 1, Skipped: 1}, older)
		if importedRecord(t, master, "contact", "A").Stamp != before.Stamp {
			t.Error("the same file changed the record")
		}

		// A newer version counts even if its values are equal.
		wantImport(t, master, contacts, header+row("Berg", "Buyer", 1993), api.JobCounts{Unchanged: 1})
		wantImport(t, branch, contacts, header+row("Berg", "Clerk", 1992), api.JobCounts{Skipped: 1}, older)
		wantImport(t, branch, contacts, header+row("Berg", "Chief", 1994), api.JobCounts{Updated: 1})
		second := wantImport(t, master, contacts, header+row("Dahl", "Chief", 1995), api.JobCounts{Updated: 1})
		third := wantImport(t, master, contacts, header+row("Lund", "Owner", 1996), api.JobCounts{Updated: 1})
		wantUndo(t, master, third, api.ImportUndoResult{Restored: 1})
		wantUndo(t, master, second, api.ImportUndoResult{Restored: 1})
		want("Berg", "Chief")
		wantImport(t, master, contacts, header+row("Dahl", "Chief", 1995), api.JobCounts{Updated: 1})

		// An offline branch imports an older export after head office has imported a newer one.
		branch.CatchUp(t)
		branch.Stop()
		wantImport(t, master, contacts, header+row("Dahl", "Newer", 1997), api.JobCounts{Updated: 1})
		master.Stop()
		branch = servertest.Start(t, branch.Settings)
		offline := servertest.ImportCSV(t, branch.Jobs(), contacts, header+row("Dahl", "Older", 1996))
		master = servertest.Start(t, master.Settings)
		servertest.AwaitJob(t, branch.Jobs(), offline.ID)
		want("Dahl", "Newer")

		id := before.ID.String()
		master.Patch(t, "contact", id, api.Fields{"title": "Edited", "has_opted_out_of_email": true})
		wantImport(t, branch, contacts, header+row("Dahl", "Newer", 1997), api.JobCounts{Skipped: 1}, edited)
		wantImport(t, branch, contacts, header+row("Moe", "Newer", time.Now().Year()+1), api.JobCounts{Updated: 1}, edited)
		want("Moe", "Edited")
		latest := header + row("Moe", "Latest", time.Now().Year()+2)
		wantImport(t, master, contacts, latest, api.JobCounts{Updated: 1}, edited,
			"1 an edit in Tradepost was replaced by a later one in the other system")
		master.WantColumn(t, "contact", "has_opted_out_of_email", "title", "Latest")
		master.Patch(t, "contact", id, api.Fields{"title": "Edited again"})
		wantImport(t, master, contacts, latest, api.JobCounts{Skipped: 1}, edited)
		_, err := master.Client.Records().Delete(t.Context(), "contact", id, "", client.Wait(api.MaxWait))
		must(t, err)
		wantImport(t, master, contacts, latest, api.JobCounts{Skipped: 1}, "1 deleted in Tradepost")

		// Neither a repeated key nor a value that the node overrides changes a record again.
		deals := api.ImportSpec{Entity: "opportunity"}
		const rows = "external_id,name,stage,probability\nD,First,Closed Won,50\nD,Second,Closed Won,50\n"
		wantImport(t, master, deals, rows, api.JobCounts{Created: 1, Updated: 1})
		wantImport(t, master, deals, rows, api.JobCounts{Unchanged: 1, Skipped: 1}, "1 a later row has the same key")

		// The source may have made several transitions.
		const dealHeader = "external_id,name,stage,Modified On\n"
		wantImport(t, master, deals, dealHeader+"E,Turned,Closed Lost,1990-01-01\n", api.JobCounts{Created: 1})
		won := wantImport(t, master, deals, dealHeader+"E,Turned,Closed Won,1991-01-01\n", api.JobCounts{Updated: 1})
		wantUndo(t, master, won, api.ImportUndoResult{Restored: 1})
		master.WantColumn(t, "opportunity", `name == "Turned"`, "stage", "Closed Lost")
		master.WantColumn(t, "stage_change", "", "to_stage")
	})
}

func TestImport_AgainAfterUndo(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		branch.Create(t, "account", api.Fields{"name": "Acme"}) // no undo may remove it
		branch.Sync(t, master)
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
		for round, n := range []*servertest.Node{master, master, branch, branch} {
			year := fmt.Sprint(1990 + round)
			var done []api.Job
			for _, f := range files {
				if n == master || f.entity != "exchange_rate" {
					rows := strings.ReplaceAll(f.rows, "YEAR", year)
					done = append(done, wantImport(t, n, api.ImportSpec{Entity: f.entity}, rows, api.JobCounts{Created: f.created, Linked: f.linked}))
				}
			}
			n.WantColumn(t, "account", fmt.Sprintf(`created_at == timestamp("%s-01-01T00:00:00Z")`, year), "name", "Alder", "Birch")
			for i := len(done) - 1; i >= 0; i-- {
				wantUndo(t, n, done[i], api.ImportUndoResult{Deleted: files[i].created + files[i].linked})
			}
			master.WantColumn(t, "account", "", "name", "Acme")
		}

		// The second row adds an entry to the stage history, which must not keep the deal.
		deal := wantImport(t, master, api.ImportSpec{Entity: "opportunity"}, "external_id,name,stage\nD,Deal,Prospecting\nD,Deal,Qualification\n",
			api.JobCounts{Created: 1, Updated: 1})
		wantUndo(t, master, deal, api.ImportUndoResult{Deleted: 1, Restored: 1})
		master.WantColumn(t, "stage_change", "", "to_stage")

		// A user's deletion is not an undo.
		id := importedRecord(t, master, "account", "A").ID.String()
		_, err := master.Client.Records().Restore(t.Context(), "account", id, client.Wait(api.MaxWait))
		must(t, err)
		_, err = master.Client.Records().Delete(t.Context(), "account", id, "", client.Wait(api.MaxWait))
		must(t, err)
		job := servertest.ImportCSV(t, master.Jobs(), accountImport, "external_id,name\nA,Alder\n")
		servertest.WantJob(t, master.Jobs(), job, api.JobDone, api.JobCounts{Failed: 1}, "2 deleted")
	})
}

func TestImport_Reconciliation(t *testing.T) {
	servertest.InVirtualTime(t, func(t *testing.T) {
		master, branch := servertest.NewPair(t)
		servertest.Eventually(t, branch.Keys().CheckCanEncrypt)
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
		job, err := branch.Jobs().Upload(t.Context(), "file.csv", caller, strings.NewReader(rows))
		must(t, err)
		_, err = branch.Jobs().Start(t.Context(), job.ID, caller, spec, true)
		must(t, err)
		check(servertest.AwaitJob(t, branch.Jobs(), job.ID), api.JobCounts{Created: 3, Updated: 1, Failed: 1, Skipped: 1}, "27")

		master.Stop()
		branch.AwaitConnected(t, false)
		job = servertest.ImportCSV(t, branch.Jobs(), spec, rows)
		check(job, api.JobCounts{Created: 3, Updated: 1, Failed: 1, Skipped: 1, Pending: 4}, "27")
		branch.Stop()
		servertest.Start(t, master.Settings)
		branch = servertest.Start(t, branch.Settings)
		check(servertest.AwaitJob(t, branch.Jobs(), job.ID), api.JobCounts{Created: 2, Updated: 1, Failed: 2, Skipped: 1}, "7")
	})
}

// A task from another system's export has no effects. A modification time alone does not stop workflows.
func TestImport_MigrationStartsNothing(t *testing.T) {
	w := servertest.NewStandalone(t)
	user, sales := w.AddUser(t, "sales", "hq")
	for name, trigger := range map[string]string{
		"created": "type: created, imports: true",
		"due":     "type: date, field: due_date, imports: true",
		"daily":   `type: schedule, cron: "0 9 * * *"`,
	} {
		w.ApplyWorkflow(t, fmt.Sprintf("{name: %s, entity: activity, trigger: {%s}, steps: [{type: wait, duration: 9d}]}", name, trigger))
	}
	past := time.Now().AddDate(0, 0, -3).Format(time.DateOnly)
	rows := fmt.Sprintf("external_id,subject,kind,owner,due_date,remind_at,at,Modified On\nKEY,KEY,task,%s,%s,%[2]s 09:00,%[2]s,%[2]s\n", user, past)
	wantImport(t, w.Node, api.ImportSpec{Entity: "activity"}, strings.ReplaceAll(rows, "KEY", "Timed"), api.JobCounts{Created: 1})
	export := fmt.Sprintf("Id,Subject,IsClosed,ActivityDate,SystemModstamp\nMigrated,Migrated,0,%s,%[1]s\n", past)
	wantImport(t, w.Node, api.ImportSpec{Entity: "activity", Set: []string{"owner=" + user}}, export, api.JobCounts{Created: 1})
	notifications := func() int {
		var out api.Items[api.Notification]
		must(t, sales.Do(t.Context(), "GET", "/api/v1/notifications", nil, &out))
		return len(out.Items)
	}
	if n := notifications(); n != 0 {
		t.Errorf("the migration caused %d notifications", n)
	}
	plain := api.ImportSpec{Entity: "activity", Map: []string{"Modified On="}}
	wantImport(t, w.Node, plain, strings.ReplaceAll(rows, "KEY", "Plain"), api.JobCounts{Created: 1})
	if n := notifications(); n != 3 {
		t.Errorf("got %d notifications, want the assignment, the reminder and the due date", n)
	}
	w.Advance(t, 25*time.Hour)
	plainID := importedRecord(t, w.Node, "activity", "Plain").ID.String()
	servertest.AwaitRuns(t, w.Client, "activity", plainID, "created waiting wait", "daily waiting wait", "due waiting wait")
	servertest.AwaitRuns(t, w.Client, "activity", importedRecord(t, w.Node, "activity", "Migrated").ID.String())
	servertest.AwaitRuns(t, w.Client, "activity", importedRecord(t, w.Node, "activity", "Timed").ID.String(), "created waiting wait", "due waiting wait")
}

func TestImport_EditedExportIsAnOrdinaryImport(t *testing.T) {
	w := servertest.NewStandalone(t)
	user, sales := w.AddUser(t, "sales", "hq")
	id := w.Create(t, "lead", api.Fields{"last_name": "Lund"})
	exportedAt := w.Record(t, "lead", id).Stamp.HLC.Time().UTC().Format(time.RFC3339Nano)
	file := fmt.Sprintf("id,external_id,last_name,owner,updated_at\n%s,,Lund,%s,%s\n,,Berg,%[2]s,\n", id, user, exportedAt)
	wantImport(t, w.Node, api.ImportSpec{Entity: "lead"}, file, api.JobCounts{Created: 1, Updated: 1})
	var out api.Items[api.Notification]
	must(t, sales.Do(t.Context(), "GET", "/api/v1/notifications", nil, &out))
	if len(out.Items) != 2 {
		t.Errorf("got %+v, want the assignments of both leads", out.Items)
	}
}

func TestImport_MigrationNeedsApprovalWithoutFullAccess(t *testing.T) {
	w := servertest.NewStandalone(t)
	w.Create(t, "user", api.Fields{"name": "Max", "email": "max@example.com", "roles": []string{"manager"}, "site": "hq"})
	w.ApplyWorkflow(t, `{name: ask, entity: lead, trigger: {type: created, imports: true},
		steps: [{type: wait, duration: 1d}, {type: approval, to: ["role:manager"], subject: Accept}]}`)
	for _, actor := range []string{"test", "max@example.com"} {
		job := servertest.ImportAs(t, w.Jobs(), actor, api.ImportSpec{Entity: "lead"}, "Id,LastName,SystemModstamp\n"+actor[:3]+",Lund,1990-01-01\n")
		servertest.WantJob(t, w.Jobs(), job, api.JobDone, api.JobCounts{Created: 1})
	}
	servertest.AwaitRuns(t, w.Client, "lead", importedRecord(t, w.Node, "lead", "max").ID.String(), "ask waiting wait")
	servertest.AwaitRuns(t, w.Client, "lead", importedRecord(t, w.Node, "lead", "tes").ID.String())
}

func TestImport_NewerArchiveReplacesLines(t *testing.T) {
	w := servertest.NewStandalone(t)
	load := func(year, deals, lines string) api.Job {
		t.Helper()
		file := func(header, rows string) string {
			return header + ",SystemModstamp\n" + strings.ReplaceAll(rows, ";", ","+year+"-01-01 10:00:00\n")
		}
		return importArchive(t, w.Node, "Opportunity.csv", file("Id,Name,Amount,StageName", deals),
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
	wantUndo(t, w.Node, newer, api.ImportUndoResult{Deleted: 1, Restored: 3})
	w.WantColumn(t, "opportunity_line", "", "description", "a", "b", "d")
	wantStored(older(), "400.00")
}

func TestImport_MigrationSkipsAnErasedPerson(t *testing.T) {
	w := servertest.NewStandalone(t)
	const contacts, reason = "external_id,last_name,updated_at\nZ,Zed,1990-01-01\n", "1 deleted in Tradepost"
	wantImport(t, w.Node, api.ImportSpec{Entity: "contact"}, contacts, api.JobCounts{Created: 1})
	person := "contact:" + importedRecord(t, w.Node, "contact", "Z").ID.String()
	_, err := w.Client.Privacy().Erase(t.Context(), api.ErasureRequest{Records: []string{person}, Reason: "asked"})
	must(t, err)
	wantImport(t, w.Node, api.ImportSpec{Entity: "contact"}, contacts, api.JobCounts{Skipped: 1}, reason)
	wantImport(t, w.Node, api.ImportSpec{Entity: "activity", Map: []string{"person=contact.external_id?"}},
		"external_id,subject,at,person,updated_at\nN,About Zed,1991-01-01,Z,1991-01-01\n", api.JobCounts{Skipped: 1}, reason)
}
