package mailparse

import "testing"

func TestFeedbackReports(t *testing.T) {
	const report = "--b\nContent-Type: message/feedback-report\n\nFeedback-Type: "
	const returned = "\n--b\nContent-Type: message/rfc822\n\nMessage-ID:\n <sent@example.com>\n"
	for parts, want := range map[string][2]string{ // of one recipient, and of two
		report + "abuse\nOriginal-Rcpt-To: redacted@example.net" + returned: {"ana@example.net", ""},
		report + "Abuse\nOriginal-Rcpt-To: <ANA@example.net>" + returned:    {"ana@example.net", "ana@example.net"},
		returned + "X-HmXmrOriginalRecipient: ana@example.net\n":            {"ana@example.net", "ana@example.net"},
		report + "not-spam" + returned:                                      {},
		report + "auth-failure" + returned:                                  {},
	} {
		m := Parse([]byte("From: staff@example.net\nContent-Type: multipart/mixed; boundary=b\n\n" + parts + "\nHello\n--b--\n"))
		if m.Bounce == nil || m.Bounce.Failed() || !m.Automated || m.Bounce.MessageID != "sent@example.com" {
			t.Fatalf("%s: got %+v", parts, m.Bounce)
		}
		const note = "From: ana@example.net\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: text/plain\n\nWhy?\n"
		if Parse([]byte(note+parts+"\nHello\n--b--\n")).Bounce != nil {
			t.Errorf("%s: a forwarded report hides its note", parts)
		}
		to := []string{"bo@example.net", "ana@example.net"}
		if got := [2]string{m.Bounce.Complainant(to[1:]), m.Bounce.Complainant(to)}; got != want {
			t.Errorf("%s: got %q, want %q", parts, got, want)
		}
	}
}
