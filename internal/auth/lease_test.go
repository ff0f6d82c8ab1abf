package auth

import (
	"strings"
	"testing"
	"time"
)

func mustLease(tb testing.TB, n *Node, l Lease) string {
	tb.Helper()
	text, err := n.SignLease(l)
	if err != nil {
		tb.Fatal(err)
	}
	return text
}

func TestLease_RoundTrip(t *testing.T) {
	ca := mustCA(t, cluster)
	text := mustLease(t, mustNode(t, ca, RoleMaster, 1), Lease{Number: 7, From: epoch, Hours: map[string]int{"lisbon": 72, "porto": 1, "ship": 999}})
	l, err := ReadLease(text, ca.Cert)
	if err != nil || !l.From.Equal(epoch.Truncate(time.Second)) || l.By.Node != 1 || l.Number != 7 {
		t.Fatalf("got %+v, %v", l, err)
	}
	for site, want := range map[string]time.Duration{"lisbon": 72 * time.Hour, "porto": time.Hour, "madrid": 24 * time.Hour, "ship": 72 * time.Hour} {
		if got := l.Term(site); got != want {
			t.Errorf("%s has %s, want %s", site, got, want)
		}
	}
}

func TestReadLease_Refuses(t *testing.T) {
	ca := mustCA(t, cluster)
	master := mustNode(t, ca, RoleMaster, 1)
	good := mustLease(t, master, Lease{From: epoch, Hours: map[string]int{"lisbon": 24}})
	line, sig, _ := strings.Cut(good, "\n")
	other := mustLease(t, master, Lease{From: epoch.Add(time.Hour)})
	_, otherSig, _ := strings.Cut(other, "\n")
	for name, c := range map[string]struct{ text, code string }{
		"nothing":               {"", CodeLeaseInvalid},
		"no signature":          {line + "\n", CodeLeaseInvalid},
		"longer":                {strings.Replace(good, `"lisbon":24`, `"lisbon":72`, 1), CodeLeaseInvalid},
		"another's signature":   {line + "\n" + otherSig, CodeLeaseInvalid},
		"more text":             {line + "\nmore\n" + sig, CodeLeaseInvalid},
		"an unknown member":     {strings.Replace(good, `{"lease"`, `{"more":1,"lease"`, 1), CodeLeaseInvalid},
		"another version":       {strings.Replace(good, `"lease":1`, `"lease":2`, 1), CodeLeaseInvalid},
		"a replica's":           {mustLease(t, mustNode(t, ca, RoleReplica, 7), Lease{From: epoch}), CodeWrongRole},
		"another cluster's":     {mustLease(t, mustNode(t, mustCA(t, cluster), RoleMaster, 1), Lease{From: epoch}), CodeCertWrongCA},
		"an expired signer's":   {mustLease(t, master, Lease{From: master.Cert.NotAfter.Add(time.Hour)}), CodeCertExpired},
		"one not yet permitted": {mustLease(t, master, Lease{From: master.Cert.NotBefore.Add(-time.Hour)}), CodeCertNotYetValid},
	} {
		if _, err := ReadLease(c.text, ca.Cert); CodeOf(err) != c.code {
			t.Errorf("%s: %v, want %s", name, err, c.code)
		}
	}
}

func TestTenure_Degrades(t *testing.T) {
	var held Tenure
	held.Pass(epoch, epoch)
	if s, _ := held.Standing("lisbon"); s != Open {
		t.Errorf("without a lease the node is %s", s)
	}
	if err := held.Renew(Lease{Number: 1, From: epoch}, "lisbon", epoch, epoch); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		after time.Duration
		want  Standing
	}{{0, Open}, {24*time.Hour - time.Second, Open}, {24 * time.Hour, ReadOnly}, {48*time.Hour - time.Second, ReadOnly}, {48 * time.Hour, Locked}, {9000 * time.Hour, Locked}} {
		held.Pass(epoch.Add(step.after), time.Time{})
		if got, left := held.Standing("lisbon"); got != step.want || left != 24*time.Hour-step.after {
			t.Errorf("after %s the node is %s and has %s left, want %s", step.after, got, left, step.want)
		}
	}
	if err := held.Renew(Lease{Number: 2, From: epoch.Add(9001 * time.Hour)}, "lisbon", epoch.Add(9001*time.Hour), time.Time{}); err != nil {
		t.Fatal(err)
	}
	if got, _ := held.Standing("lisbon"); got != Open {
		t.Errorf("with a new lease the node is %s", got)
	}
}

// TestTenure_Clocks: a clock that is set back gains nothing, and one that is ahead costs
// nothing while the node is in session.
func TestTenure_Clocks(t *testing.T) {
	held := Tenure{Lease: Lease{From: epoch}, At: epoch}
	held.Pass(epoch.Add(20*time.Hour), time.Time{})
	for range 3 {
		held.Pass(epoch, time.Time{})
		held.Pass(epoch.Add(2*time.Hour), time.Time{})
	}
	if got, _ := held.Standing("lisbon"); got != ReadOnly || held.Age != 26*time.Hour {
		t.Errorf("a clock that goes back every two hours keeps the node %s at the age %s", got, held.Age)
	}

	held = Tenure{Lease: Lease{From: epoch}, At: epoch}
	held.Pass(epoch.Add(1000*time.Hour), epoch.Add(time.Hour))
	if got, _ := held.Standing("lisbon"); got != Open || held.Age != time.Hour {
		t.Errorf("a clock that is far ahead makes a node in session %s at the age %s", got, held.Age)
	}
	held.Pass(epoch.Add(1010*time.Hour), time.Time{})
	if held.Age != 11*time.Hour {
		t.Errorf("ten hours after the session the lease is %s old", held.Age)
	}
}

func TestTenure_RefusesOldLeases(t *testing.T) {
	held := Tenure{Lease: Lease{Number: 5, From: epoch}, At: epoch, Age: time.Hour}
	later := epoch.Add(100 * time.Hour)
	for name, c := range map[string]struct {
		number int64
		code   string
	}{"the same": {5, CodeLeaseReplayed}, "an older": {4, CodeLeaseReplayed}, "one that has ended": {6, CodeLeaseExpired}} {
		if err := held.Renew(Lease{Number: c.number, From: epoch.Add(time.Hour)}, "lisbon", later, later); CodeOf(err) != c.code || held.Age != time.Hour {
			t.Errorf("%s: %v, want %s", name, err, c.code)
		}
	}
	// A clock that is ahead, here or above, does not make a new lease an old one.
	for _, clocks := range [][2]time.Time{{later, epoch.Add(time.Hour)}, {epoch.Add(time.Hour), later}} {
		held := Tenure{Lease: Lease{From: epoch}, At: epoch}
		if err := held.Renew(Lease{Number: 1, From: epoch.Add(time.Hour)}, "lisbon", clocks[0], clocks[1]); err != nil || held.Age != 0 {
			t.Errorf("with clocks %v: %v, age %s", clocks, err, held.Age)
		}
	}
}

func TestLease_NumbersRise(t *testing.T) {
	ahead := Lease{Number: epoch.AddDate(1, 0, 0).Unix()}
	if got := ahead.Next(epoch); got != ahead.Number+1 {
		t.Errorf("after a clock that was ahead comes %d", got)
	}
	if got := (Lease{Number: 3}).Next(epoch); got != epoch.Unix() {
		t.Errorf("the number is %d", got)
	}
}
