package channel_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/server/servertest"
)

func TestEmail_OfflineReplyInAnErasedCaseBecomesATask(t *testing.T) {
	c := newConnectionTest(t)
	const rui, eva, supplier = "rui@acme.test", "eva@acme.test", "rma@maker.test"
	e := &emailTest{Node: c.hq, t: t, mail: c.mail}
	c.hq.SetMailServer(t, c.mail.SMTPAddr, "crm@example.com")
	account := c.branch.Create(t, "account", api.Fields{"name": "Acme"})
	e.contact = c.branch.Create(t, "contact", api.Fields{"first_name": "Rui", "last_name": "Costa", "email": rui, "account": account})
	evaID := c.branch.Create(t, "contact", api.Fields{"last_name": "Lima", "email": eva, "account": account})
	c.branch.Sync(t, c.hq)
	e.connect(c.hq.Client, api.MailboxSettings{Address: heldBox, Kind: api.MailboxSupport})
	must(t, c.mail.Deliver(heldBox, []byte("From: "+rui+"\r\nCc: "+eva+"\r\nSubject: Asthma\r\nMessage-ID: <r1@acme.test>\r\n\r\nMy asthma")))
	own := e.one("activity", `message_id == "r1@acme.test"`)
	must(t, c.mail.Deliver(heldBox, []byte("From: "+eva+"\r\nSubject: Re: Asthma\r\nMessage-ID: <e1@acme.test>\r\n"+
		"References: <r1@acme.test>\r\n\r\nWhen?\r\n\r\n> My asthma")))
	evas := e.one("activity", `message_id == "e1@acme.test"`)
	c.branch.Sync(t, c.hq)
	c.branch.Disconnect(t)

	const toEva = "Not sent: write to " + eva + " again"
	var want []string
	for _, m := range []struct {
		email                 api.NewEmail
		wantSubject, wantText string
	}{
		{api.NewEmail{Record: evas.ID, To: []string{eva}, Text: "On Friday"}, toEva, "On Friday"},
		{api.NewEmail{Record: evas.ID, To: []string{eva}, Text: "Tell Rui Costa", Quote: true}, toEva, "Tell (erased)"},
		{api.NewEmail{Record: evas.ID, To: []string{eva}, Cc: []string{rui}, Text: "Copied"}, toEva, "Copied"},
		{api.NewEmail{Record: evas.ID, To: []string{eva}, Text: "Forwarded", Forward: true}, toEva, "Forwarded"},
		{api.NewEmail{Record: evas.ID, To: []string{eva}, Text: "Draft", Draft: true}, toEva, "Draft"},
		{api.NewEmail{Record: evas.ID, To: []string{rui, eva}, Text: "Your asthma"}, toEva, ""},
		{api.NewEmail{Record: own.ID, To: []string{eva}, Text: "His asthma"}, toEva, ""},
		{api.NewEmail{Record: own.ID, To: []string{supplier}, Text: "His asthma", Forward: true}, "Not sent: write to a third party again", ""},
		{api.NewEmail{Record: own.ID, To: []string{rui}, Text: "Your asthma"}, "", ""},
		{api.NewEmail{Record: evas.ID, To: []string{rui}, Text: "Your asthma"}, "", ""},
	} {
		m.email.Entity, m.email.Subject = "activity", "Re: Asthma"
		e.wantCode("")(c.admin.Emails().Create(t.Context(), m.email))
		if m.wantSubject != "" {
			want = append(want, m.wantSubject+": "+m.wantText)
		}
	}
	e.eraseContact()
	c.branch.Reconnect(t)
	c.branch.Sync(t, c.hq)

	const inNewCase = `kind == "task" && done != true && owner.email == "root@example.com" && case.status != "closed" && account != null`
	for _, n := range []*servertest.Node{c.hq, c.branch} {
		n.WantCount(t, "activity", inNewCase, len(want))
		n.WantCount(t, "activity", fmt.Sprintf(`kind == "task" && contact == %q`, evaID), len(want)-1)
		if t.Failed() {
			return
		}
		servertest.Eventually(t, func() error { // the final search removes the name
			var got []string
			for r, err := range n.Client.Records().List(t.Context(), "activity", client.Query{}) {
				must(t, err)
				if all := strings.ToLower(fmt.Sprintf("%s", r.Fields)); strings.Contains(all, "asthma") || strings.Contains(all, "rui") {
					return fmt.Errorf("got %s, want nothing of the erased person", r.Fields)
				}
				if _, text, _ := strings.Cut(r.Text("body"), "\n\n"); r.Text("kind") == "task" {
					got = append(got, r.Text("subject")+": "+text)
				}
			}
			if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
				return fmt.Errorf("got the tasks %q, want %q", got, want)
			}
			return nil
		})
	}
	if sent := len(c.mail.CaughtFor(rui)) + len(c.mail.CaughtFor(eva)) + len(c.mail.CaughtFor(supplier)); sent > 0 {
		t.Errorf("got %d sent emails, want none", sent)
	}
}

func TestErasure_RemovesFilesThatAnOfflineBranchAttached(t *testing.T) {
	c := newConnectionTest(t)
	const rui = "rui@acme.test"
	e := &emailTest{Node: c.hq, t: t, mail: c.mail}
	c.hq.SetMailServer(t, c.mail.SMTPAddr, "crm@example.com")
	account := c.branch.Create(t, "account", api.Fields{"name": "Acme"})
	e.contact = c.branch.Create(t, "contact", api.Fields{"first_name": "Rui", "last_name": "Costa", "email": rui, "account": account})
	oldCase := c.branch.Create(t, "case", api.Fields{"subject": "Asthma", "account": account, "contact": e.contact})
	attachInternalFile(t, c.branch, "case", oldCase)
	agentID := c.hq.Create(t, "user", api.Fields{"email": "ulf@example.com", "name": "Ulf", "roles": []string{"service"},
		"site": c.branch.Identity().Site})
	c.branch.Sync(t, c.hq)
	agent := c.branch.ClientOf(t, agentID)
	c.branch.Disconnect(t)

	forward := api.NewEmail{Entity: "case", Record: oldCase, To: []string{"rma@maker.test"}, Subject: "Fwd", Text: "See", Forward: true}
	e.wantCode("")(agent.Emails().Create(t.Context(), forward))
	create := func(entity string, fields api.Fields) string {
		created, err := agent.Records().Create(t.Context(), entity, fields, 0)
		must(t, err)
		return created.Item.ID
	}
	newCase := create("case", api.Fields{"subject": "Inhaler", "account": account, "contact": e.contact})
	note := func(fields api.Fields) string {
		fields["kind"], fields["subject"], fields["at"] = "note", "Certificate", "2026-03-02T08:00:00Z"
		return create("activity", fields)
	}
	info := client.FileInfo{Name: "a.txt", Size: 4, ModifiedAt: c.clock.Now()}
	for entity, ids := range map[string][]string{
		"contact":  {e.contact},
		"case":     {oldCase, newCase},
		"activity": {note(api.Fields{"contact": e.contact}), note(api.Fields{"case": oldCase}), note(api.Fields{"case": newCase})},
	} {
		for _, id := range ids {
			attachInternalFile(t, c.branch, entity, id)
			e.wantCode("")(agent.Files().Attach(t.Context(), entity, id, info, strings.NewReader("scan")))
		}
	}
	kept := attachInternalFile(t, c.branch, "account", account)
	e.eraseContact()
	c.branch.Reconnect(t)
	c.branch.Sync(t, c.hq)

	for _, n := range []*servertest.Node{c.hq, c.branch} {
		n.WantCount(t, "activity", `subject == "Certificate"`, 0)
		n.WantCount(t, "review", `kind == "parked"`, 0)
		n.WantCount(t, "file", `name == "a.txt"`, 1)
		n.WantCount(t, "file", `name == "a.txt" && entity == "account"`, 1)
		must(t, n.Blobs().Collect(t.Context()))
		var stored []string
		for info, err := range n.Blobs().Store().List(t.Context()) {
			must(t, err)
			stored = append(stored, info.ID.Owner.String())
		}
		if slices.ContainsFunc(stored, func(owner string) bool { return owner != kept }) {
			t.Errorf("got the content of the files %q, want only that of %s", stored, kept)
		}
	}
}
