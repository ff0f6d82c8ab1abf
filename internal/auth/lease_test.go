package auth

import (
	"strings"
	"testing"
	"time"
)

func mustLease(tb testing.TB, n *NodeCert, l Lease) string {
	tb.Helper()
	text, err := n.SignLease(l)
	if err != nil {
		tb.Fatal(err)
	}
	return text
}

func TestLease_RoundTrip(t *testing.T) {
	ca := mustCA(t, cluster)
	hoursBySite := map[string]int{"lisbon": 72, "porto": 1, "ship": 9999}
	text := mustLease(t, mustNodeCert(t, ca, RoleMaster, 1), Lease{Number: 7, SignedAt: epoch, HoursBySite: hoursBySite})
	l, err := ReadLease(text, ca.Cert)
	if err != nil || !l.SignedAt.Equal(epoch.Truncate(time.Second)) || l.Signer.Node != 1 || l.Number != 7 {
		t.Fatalf("got %+v, %v", l, err)
	}
	for site, want := range map[string]time.Duration{"lisbon": 72 * time.Hour, "porto": time.Hour, "madrid": 30 * day, "ship": 60 * day} {
		if got := l.Term(site); got != want {
			t.Errorf("Term(%q) = %s, want %s", site, got, want)
		}
	}
}

func TestReadLease_Refuses(t *testing.T) {
	ca := mustCA(t, cluster)
	master := mustNodeCert(t, ca, RoleMaster, 1)
	good := mustLease(t, master, Lease{SignedAt: epoch, HoursBySite: map[string]int{"lisbon": 24}})
	line, sig, _ := strings.Cut(good, "\n")
	other := mustLease(t, master, Lease{SignedAt: epoch.Add(time.Hour)})
	_, otherSig, _ := strings.Cut(other, "\n")
	for name, c := range map[string]struct{ text, code string }{
		"empty":                {"", CodeLeaseInvalid},
		"no signature":         {line + "\n", CodeLeaseInvalid},
		"extended term":        {strings.Replace(good, `"lisbon":24`, `"lisbon":72`, 1), CodeLeaseInvalid},
		"wrong signature":      {line + "\n" + otherSig, CodeLeaseInvalid},
		"more text":            {line + "\nmore\n" + sig, CodeLeaseInvalid},
		"an unknown member":    {strings.Replace(good, `{"lease"`, `{"more":1,"lease"`, 1), CodeLeaseInvalid},
		"another version":      {strings.Replace(good, `"lease":1`, `"lease":2`, 1), CodeLeaseInvalid},
		"signed by a replica":  {mustLease(t, mustNodeCert(t, ca, RoleReplica, 7), Lease{SignedAt: epoch}), CodeWrongRole},
		"wrong CA":             {mustLease(t, mustNodeCert(t, mustCA(t, cluster), RoleMaster, 1), Lease{SignedAt: epoch}), CodeCertWrongCA},
		"expired signer":       {mustLease(t, master, Lease{SignedAt: master.Cert.NotAfter.Add(time.Hour)}), CodeCertExpired},
		"signer not yet valid": {mustLease(t, master, Lease{SignedAt: master.Cert.NotBefore.Add(-time.Hour)}), CodeCertNotYetValid},
	} {
		if _, err := ReadLease(c.text, ca.Cert); CodeOf(err) != c.code {
			t.Errorf("%s: %v, want %s", name, err, c.code)
		}
	}
}

func TestLeaseTimer_Degrades(t *testing.T) {
	var timer LeaseTimer
	timer.Advance(epoch, epoch)
	if s, _ := timer.State("lisbon"); s != LeaseOpen {
		t.Errorf("without a lease the node is %s", s)
	}
	if err := timer.Renew(Lease{Number: 1, SignedAt: epoch}, "lisbon", epoch, epoch); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		after time.Duration
		want  LeaseState
	}{
		{0, LeaseOpen}, {22 * day, LeaseOpen},
		{23 * day, LeaseExpiring}, {30*day - time.Second, LeaseExpiring},
		{30 * day, LeaseReadOnly}, {60*day - time.Second, LeaseReadOnly},
		{60 * day, LeaseLocked}, {4000 * time.Hour, LeaseLocked},
	} {
		timer.Advance(epoch.Add(step.after), time.Time{})
		if got, remaining := timer.State("lisbon"); got != step.want || remaining != 30*day-step.after {
			t.Errorf("after %s the node is %s and has %s left, want %s", step.after, got, remaining, step.want)
		}
	}
	if err := timer.Renew(Lease{Number: 2, SignedAt: epoch.Add(9001 * time.Hour)}, "lisbon", epoch.Add(9001*time.Hour), time.Time{}); err != nil {
		t.Fatal(err)
	}
	if got, _ := timer.State("lisbon"); got != LeaseOpen {
		t.Errorf("with a new lease the node is %s", got)
	}
}

// TestLeaseTimer_Clocks checks that setting the clock back does not extend a lease, and that a fast clock
// does not shorten it while the node is connected.
func TestLeaseTimer_Clocks(t *testing.T) {
	timer := LeaseTimer{Lease: Lease{SignedAt: epoch, HoursBySite: map[string]int{"lisbon": 24}}, UpdatedAt: epoch}
	timer.Advance(epoch.Add(20*time.Hour), time.Time{})
	for range 3 {
		timer.Advance(epoch, time.Time{})
		timer.Advance(epoch.Add(2*time.Hour), time.Time{})
	}
	if got, _ := timer.State("lisbon"); got != LeaseReadOnly || timer.Age != 26*time.Hour {
		t.Errorf("clock set back every two hours: state %s, age %s; want read_only, 26h", got, timer.Age)
	}

	timer = LeaseTimer{Lease: Lease{SignedAt: epoch}, UpdatedAt: epoch}
	timer.Advance(epoch.Add(1000*time.Hour), epoch.Add(time.Hour))
	if got, _ := timer.State("lisbon"); got != LeaseOpen || timer.Age != time.Hour {
		t.Errorf("fast clock while connected: state %s, age %s; want open, 1h", got, timer.Age)
	}
	timer.Advance(epoch.Add(1010*time.Hour), time.Time{})
	if timer.Age != 11*time.Hour {
		t.Errorf("ten hours after disconnecting, the lease is %s old", timer.Age)
	}
}

func TestLeaseTimer_RejectsOldLeases(t *testing.T) {
	timer := LeaseTimer{Lease: Lease{Number: 5, SignedAt: epoch}, UpdatedAt: epoch, Age: time.Hour}
	later := epoch.Add(100 * day)
	for name, c := range map[string]struct {
		number int64
		code   string
	}{"same number": {5, CodeLeaseReplayed}, "lower number": {4, CodeLeaseReplayed}, "expired": {6, CodeLeaseExpired}} {
		err := timer.Renew(Lease{Number: c.number, SignedAt: epoch.Add(time.Hour)}, "lisbon", later, later)
		if CodeOf(err) != c.code || timer.Age != time.Hour {
			t.Errorf("%s: %v, want %s", name, err, c.code)
		}
	}
	// A fast clock, local or upstream, does not make a new lease look old.
	for _, clocks := range [][2]time.Time{{later, epoch.Add(time.Hour)}, {epoch.Add(time.Hour), later}} {
		timer := LeaseTimer{Lease: Lease{SignedAt: epoch}, UpdatedAt: epoch}
		if err := timer.Renew(Lease{Number: 1, SignedAt: epoch.Add(time.Hour)}, "lisbon", clocks[0], clocks[1]); err != nil || timer.Age != 0 {
			t.Errorf("with clocks %v: %v, age %s", clocks, err, timer.Age)
		}
	}
}

func TestLease_NumbersRise(t *testing.T) {
	ahead := Lease{Number: epoch.AddDate(1, 0, 0).Unix()}
	if got := ahead.NextNumber(epoch); got != ahead.Number+1 {
		t.Errorf("NextNumber after a fast clock = %d, want the previous number + 1", got)
	}
	if got := (Lease{Number: 3}).NextNumber(epoch); got != epoch.Unix() {
		t.Errorf("NextNumber = %d, want the current Unix time", got)
	}
}
