package derive_test

import (
	"testing"
)

func TestBusiness_ReplyReopensItsCase(t *testing.T) {
	const later, earlier = " at=1970-01-01T12:00:00.000Z", "1970-01-01T10:00:00.000Z"
	for _, status := range []string{"pending", "closed", "rejected", "duplicate"} {
		for activity, reopens := range map[string]bool{
			"kind=email direction=in":                       true,
			"kind=email direction=in automatic=bulk":        true,
			"kind=call direction=in":                        true,
			"kind=web_form direction=in":                    true,
			"kind=email direction=in automatic=auto_reply":  false,
			"kind=email direction=in automatic=bounce":      false,
			"kind=email direction=out":                      false,
			"kind=note":                                     false,
			"kind=email direction=in created_at=" + earlier: false,
		} {
			t.Run(status+" "+activity, func(t *testing.T) {
				fx := newFixture(t)
				fx.setClock(10)
				fx.mustAccept(fx.do("create case/1 subject=Leak account=acme status=" + status))
				fx.setClock(12)
				fx.mustAccept(fx.do("create activity/1 case=1 " + activity + later))
				if reopens {
					fx.want("case/1", "status=assigned", "closed_at=", "paused_minutes=120", "customer_message_at=1970-01-01T12:00:00.000Z")
				} else {
					fx.want("case/1", "status="+status, "paused_at="+earlier, "customer_message_at=")
				}
			})
		}
	}
}

func TestBusiness_OnlyAnAnsweredCallIsAResponse(t *testing.T) {
	const at = "1970-01-01T09:30:00.000Z"
	fx := newFixture(t)
	fx.mustAccept(fx.do("create case/1 subject=Leak account=acme"))
	fx.mustAccept(fx.do("create activity/1 kind=call direction=out call_status=ringing case=1 at=" + at))
	fx.mustAccept(fx.do("edit activity/1 result=busy"))
	fx.want("case/1", "responded_at=")
	fx.mustAccept(fx.do("edit activity/1 result=reached"))
	fx.want("case/1", "responded_at="+at)
}

func TestBusiness_MergeKeepsARequestOpen(t *testing.T) {
	for _, test := range []struct{ merged, survivor, want string }{
		{"new", "closed", "assigned"}, {"assigned", "pending", "assigned"}, {"assigned", "new", "new"},
		{"pending", "closed", "closed"}, {"duplicate", "closed", "closed"},
	} {
		fx := newFixture(t)
		fx.mustAccept(fx.do("create case/1 subject=Leak account=acme status=" + test.merged))
		fx.mustAccept(fx.do("create case/2 subject=Leak account=acme status=" + test.survivor))
		fx.merge("case", "1", "2")
		fx.want("case/2", "status="+test.want)
	}
}

func TestBusiness_UndeliveredReplyIsNoResponse(t *testing.T) {
	const at = "1970-01-01T10:00:00.000Z"
	const fail, resolve = "edit activity/1 delivery=failed", "edit case/1 status=closed"
	const sent, bounce = "edit activity/1 delivery=sent", "edit activity/1 delivery=bounced delivery_note="
	const call = "create activity/2 kind=call direction=out case=1 at=1970-01-01T10:00:01.000Z"
	unanswered := []string{"status=assigned", "responded_at=", "closed_at=", "paused_minutes=0"}
	for name, test := range map[string]struct{ edits, want []string }{
		"failed":           {[]string{resolve, "", fail}, unanswered},
		"failed at once":   {[]string{fail, resolve}, unanswered},
		"canceled":         {[]string{resolve, "edit activity/1 delivery=draft"}, unanswered},
		"bounced":          {[]string{resolve, sent, "", bounce + "rui@acme.test:550"}, unanswered},
		"copy bounced":     {[]string{resolve, sent, bounce + "eva@acme.test:550"}, []string{"status=closed", "responded_at=" + at}},
		"closed knowingly": {[]string{fail, "", resolve}, []string{"status=closed", "responded_at="}},
		"called too":       {[]string{call, resolve, fail}, []string{"status=closed", "responded_at=1970-01-01T10:00:01.000Z"}},
		"sent again":       {[]string{fail, "", "edit activity/1 delivery=queued", sent}, []string{"responded_at=1970-01-01T12:00:00.000Z"}},
	} {
		t.Run(name, func(t *testing.T) {
			fx := newFixture(t)
			fx.mustAccept(fx.do("create case/1 subject=Leak account=acme status=assigned"))
			fx.setClock(10)
			fx.mustAccept(fx.do("create activity/1 kind=email direction=out case=1 delivery=queued " +
				"recipients=rui@acme.test copies=eva@acme.test at=" + at))
			for _, edit := range test.edits {
				if edit == "" { // two hours pass
					fx.setClock(12)
					continue
				}
				fx.mustAccept(fx.do(edit))
			}
			fx.want("case/1", test.want...)
		})
	}
}
