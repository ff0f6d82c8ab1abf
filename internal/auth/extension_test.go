package auth

import (
	"strings"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/digits"
)

// anchoredTimer returns the timer of a signed lease for nodes 4 and 5, at the given age.
func anchoredTimer(t *testing.T, ca *CA, age time.Duration) LeaseTimer {
	t.Helper()
	l := Lease{Number: 1, SignedAt: epoch, Anchors: map[crm.NodeID][]byte{}}
	var err error
	for _, n := range []crm.NodeID{4, 5} {
		if l.Anchors[n], err = ca.LeaseAnchor(LeaseID{Node: n, SignedAt: epoch}); err != nil {
			t.Fatal(err)
		}
	}
	if l, err = ReadLease(mustLease(t, mustNodeCert(t, ca, RoleMaster, 1), l), ca.Cert); err != nil {
		t.Fatal(err)
	}
	return LeaseTimer{Lease: l, Age: age}
}

func mustCode(t *testing.T, ca *CA, id LeaseID, days int, age time.Duration) string {
	t.Helper()
	code, _, err := ca.ExtensionCode(id, days, epoch.Add(age))
	if err != nil {
		t.Fatal(err)
	}
	return code
}

func TestLeaseTimer_Extend(t *testing.T) {
	const age = 30*day + time.Hour
	ca, id := mustCA(t, cluster), LeaseID{Node: 4, SignedAt: epoch}
	timer, code := anchoredTimer(t, ca, age), mustCode(t, ca, id, 7, age)
	refuse := func(name, code string, want crm.Code, text string) {
		t.Helper()
		before := timer.Extended
		err := timer.Extend(4, "lisbon", code, epoch.Add(timer.Age))
		if crm.CodeOf(err) != want || !strings.Contains(err.Error(), text) || timer.Extended != before {
			t.Errorf("%s: got %v and an extension to %s, want %s with %q", name, err, timer.Extended, want, text)
		}
	}
	refuse("empty", "", CodeExtensionInvalid, "5 groups of 6")
	refuse("another node", mustCode(t, ca, LeaseID{Node: 5, SignedAt: epoch}, 7, age), CodeExtensionInvalid, id.String())
	refuse("another lease", mustCode(t, ca, LeaseID{Node: 4, SignedAt: epoch.Add(time.Second)}, 7, age), CodeExtensionInvalid, "not issued")
	refuse("another CA", mustCode(t, mustCA(t, cluster), id, 7, age), CodeExtensionInvalid, "not issued")
	refuse("the anchor", digits.Format(timer.Anchors[4]), CodeExtensionInvalid, "not issued")
	refuse("expired", mustCode(t, ca, id, 1, 29*day), CodeExtensionUsed, "expired")
	for i, c := range []byte(code) {
		for wrong := byte('0'); c != '-' && wrong <= '9'; wrong++ {
			if wrong != c {
				refuse("a wrong digit", code[:i]+string(wrong)+code[i+1:], CodeExtensionInvalid, "group "+string(rune('1'+i/7)))
			}
		}
	}

	if err := timer.Extend(4, "lisbon", code, epoch.Add(timer.Age)); err != nil {
		t.Fatal(err)
	}
	refuse("replayed", code, CodeExtensionUsed, "already used")
	refuse("shorter", mustCode(t, ca, id, 6, age), CodeExtensionUsed, "already lasts")
	for age, want := range map[time.Duration]LeaseState{38*day - 1: LeaseExpiring, 38 * day: LeaseReadOnly, 68*day - 1: LeaseReadOnly, 68 * day: LeaseLocked} {
		timer.Age = age
		if got, _ := timer.State("lisbon"); got != want {
			t.Errorf("at age %s the node is %s, want %s", age, got, want)
		}
	}
	later := epoch.Add(40 * day)
	if err := timer.Renew(Lease{Number: 2, SignedAt: later}, "lisbon", later, later); err != nil || timer.Extended != 0 {
		t.Errorf("after a new lease: %v, extension to %s", err, timer.Extended)
	}
	refuse("after a new lease", code, CodeExtensionInvalid, "not issued")
}

func TestExtensionCode_Limits(t *testing.T) {
	ca, id := mustCA(t, cluster), LeaseID{Node: 4, SignedAt: epoch}
	for _, c := range []struct {
		days int
		age  time.Duration
	}{{0, day}, {-1, day}, {31, day}, {7, -time.Hour}, {11, 80 * day}, {1, 90 * day}} {
		if code, _, err := ca.ExtensionCode(id, c.days, epoch.Add(c.age)); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("%d days at age %s: got %q, %v", c.days, c.age, code, err)
		}
	}
	timer := anchoredTimer(t, ca, 80*day)
	if err := timer.Extend(4, "lisbon", mustCode(t, ca, id, 10, 80*day), epoch); err != nil || timer.Extended != 90*day {
		t.Errorf("the longest extension: %v, to %s", err, timer.Extended)
	}
	if _, err := ParseLeaseID(id.String(), 5); crm.CodeOf(err) != crm.CodeInvalid {
		t.Errorf("the lease ID of another node: %v", err)
	}
}

func TestLease_AnchorsFitInRecord(t *testing.T) {
	l := Lease{SignedAt: epoch, Anchors: map[crm.NodeID][]byte{}}
	for n := range crm.NodeID(MaxLeaseAnchors) {
		l.Anchors[1000+n] = make([]byte, len(chainLink{}))
	}
	if size := len(mustLease(t, mustNodeCert(t, mustCA(t, cluster), RoleMaster, 1), l)); size > crm.MaxText-4096 {
		t.Errorf("a lease of %d bytes leaves no room for the sites' terms", size)
	}
}

// A locked node whose lease file was deleted reads the lease from the masters' node records again.
func TestLeaseTimer_ExpiredFirstLeaseLocks(t *testing.T) {
	var timer LeaseTimer
	err := timer.Renew(Lease{Number: 1, SignedAt: epoch}, "lisbon", epoch.Add(61*day), time.Time{})
	if got, _ := timer.State("lisbon"); got != LeaseLocked {
		t.Errorf("the node is %s (%v), want locked", got, err)
	}
}

func TestLeaseTimer_CodeCorrectsClockJump(t *testing.T) {
	ca, now := mustCA(t, cluster), epoch.Add(10*day)
	timer := anchoredTimer(t, ca, 10*day)
	timer.UpdatedAt = now
	jump := func(years int) {
		timer.Advance(now.AddDate(years, 0, 100), time.Time{})
		timer.Advance(now, time.Time{})
	}
	issue := func(days int) string {
		id, err := ParseLeaseID(timer.ID(4, now).String(), 4)
		if err != nil {
			t.Fatal(err)
		}
		return mustCode(t, ca, id, days, 10*day)
	}
	enter := func(name, code string, want crm.Code, age time.Duration) {
		t.Helper()
		err := timer.Extend(4, "lisbon", code, epoch) // with the clock set back
		if (err == nil) != (want == "") || err != nil && crm.CodeOf(err) != want || timer.Age != age {
			t.Errorf("%s: got %v and age %v, want %q and %v", name, err, timer.Age, want, age)
		}
	}
	old := issue(30)
	jump(0)
	enter("from before the jump", old, CodeExtensionUsed, 110*day)
	enter("with an added correction", old+digits.Format([]byte{0, 100}), CodeExtensionInvalid, 110*day)
	first, spare := issue(7), issue(30)
	enter("new", first, "", 10*day)
	jump(0)
	enter("used", first, CodeExtensionUsed, 110*day)
	enter("for the previous jump", spare, CodeExtensionUsed, 110*day)
	jump(7000)
	enter("after the far future", issue(7), "", 10*day)

	for range 20 * 24 * 60 {
		timer.Advance(timer.UpdatedAt.Add(time.Minute), time.Time{})
	}
	enter("for an overstated age", mustCode(t, ca, LeaseID{4, epoch, 9000}, 1, 30*day), "", 20*day)
	if timer.Advance(epoch, epoch); timer.Age != 20*day {
		t.Errorf("an upstream with a slow clock reduced 20 days of uptime to %v", timer.Age)
	}
}
