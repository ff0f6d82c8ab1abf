package quoting_test

import (
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/crm/quoting"
)

func TestRemove(t *testing.T) {
	const attribution = "Le 2 janv. 2027 à 12:30, Bo Roy <bo@acme.test> a écrit :\n"
	for _, c := range []struct {
		text, want string
		cut        bool
	}{
		{"Yes\n\n" + attribution + "> Secret", "Yes", false},
		{"Below\n\n" + attribution + "> Secret\nOne\n > Secret\n\nTwo", "Below\n\nOne\n\nTwo", true},
		{"On 2 Jan 2027, Bo Roy\n<bo@acme.test> wrote:\n> Secret\nYes", "Yes", false},
		{"Ann Lee wrote:\n> Secret\nYes", "Yes", false},
		{"As I wrote before:\n> Secret\nYes", "As I wrote before:\n\nYes", true},
		{"Call bo@acme.test at 12:30:\nIt is urgent", "Call bo@acme.test at 12:30:\nIt is urgent", false},
		{"> Secret", "", true},
		{"Yes\n" + attribution + "\n> Secret\n>\n> Secret", "Yes", false},
		{"We need\n> 100 units\n\n" + attribution + "> Secret", "We need", true},
		{attribution + "> Secret\n\n> 100 units", "", true},
		{"Yes\n" + attribution + "Secret\n> Older", "Yes", true},
		{"Yes\n\n" + attribution + "Secret", "Yes", true},
		{"Yes\n____\nDe : Bo Roy\nEnvoyé : samedi\nObjet : Secret\n\nSecret", "Yes", true},
		{"Yes\n\nSujet : Secret\nDate : samedi\nDe : Bo Roy\nPour : Eva\n\nSecret", "Yes", true},
		{"Yes\n\nFrån: Bo Roy\nSkickat: lördag\nÄmne: Secret\n\nSecret", "Yes", true},
		{"Yes\n\n> " + attribution + "> \n> Secret", "Yes", false},
		{"See\n\nBegin forwarded message:\n\n> From: Bo Roy\n>\n> Secret\n\nMine", "See\n\nBegin forwarded message:\n\nMine", true},
		{"Yes\n\nso 2. 1. 2027 o 12:30 Bo Roy <bo@acme.test>\nnapísal(a):\n\n> Secret", "Yes", false},
		{"See\n---------- Forwarded message ----------\nSecret", "See", true},
	} {
		got := quoting.Remove(c.text, func(line string) bool { return strings.Contains(line, "Ann Lee") })
		if got.Own != c.want || got.Cut != c.cut {
			t.Errorf("Remove(%q) = %q, %t, want %q, %t", c.text, got.Own, got.Cut, c.want, c.cut)
		}
	}
}

func TestAllFrom(t *testing.T) {
	const outlook = "Yes\n\nFrom: Bo Roy\nSent: Monday\nCc: Eva\nSubject: Invoice\n\n"
	sources := []string{"Invoice", "Please pay\nby Monday. (erased)"}
	for text, want := range map[string]bool{
		"Yes": true,
		"On 2 Jan 2027, Bo wrote:\n> Please pay by\n> Monday": true,
		"> Please pay by Monday. Secret":                      false,
		outlook + "Please pay by Monday.":                     true,
		outlook + "Please pay by Monday.\nSecret":             false,
		outlook + "Date: Secret":                              false,
	} {
		quoted := quoting.Remove(text, func(string) bool { return false }).Quoted
		if got := quoting.AllFrom(quoted, sources); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}

func TestCites(t *testing.T) {
	for text, want := range map[string]bool{
		"Ask Ann Lee": false,
		"Yes\n\nFrom: Bo Roy\nSent: Monday\nCc: Ann Lee\n\nText":           false,
		"Yes\n\nDe : Ann Lee\nEnvoyé : lundi\n\nText":                      true,
		"Bo wrote:\n> Yes\n>\n> On 2 Jan 2027, Ann Lee\n> wrote:\n>> Text": true,
	} {
		if got := quoting.Cites(text, func(line string) bool { return strings.Contains(line, "Ann Lee") }); got != want {
			t.Errorf("%q: got %t, want %t", text, got, want)
		}
	}
}
