package crm_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/tradepost-crm/tradepost/crm"
)

func genVersion() *rapid.Generator[crm.Version] {
	return rapid.Custom(func(t *rapid.T) crm.Version {
		out := crm.Version{Timeline: rapid.Uint32Min(1).Draw(t, "timeline"), Rev: crm.Rev(rapid.Uint64Max(1<<63-1).Draw(t, "rev"))}
		if rapid.Bool().Draw(t, "pending") {
			out.Node, out.Seq = crm.NodeID(rapid.Uint32Min(1).Draw(t, "node")), crm.Seq(rapid.Uint64Range(1, 1<<63-1).Draw(t, "seq"))
			out.Incarnation = crm.Incarnation(rapid.Uint32().Draw(t, "incarnation"))
			for range rapid.IntRange(0, 3).Draw(t, "values") {
				out.Shown += fmt.Sprintf("-%d.%d", rapid.Uint16().Draw(t, "field"), rapid.Uint64Range(1, 1<<63-1).Draw(t, "by"))
			}
		}
		return out
	})
}

func TestVersion_RoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := genVersion().Draw(t, "token")
		if got, err := crm.ParseVersion(want.String()); err != nil || got != want {
			t.Fatalf("%+v formats as %s and parses as %+v, %v", want, want, got, err)
		}
	})
}

func TestVersion_String(t *testing.T) {
	for want, version := range map[string]crm.Version{
		"z-0":                {Timeline: 35},
		"1z141z3-1204":       {Timeline: 1<<32 - 1, Rev: 1204},
		"10-1204-3.7":        {Timeline: 36, Rev: 1204, Node: 3, Seq: 7},
		"10-1204-3.2.7":      {Timeline: 36, Rev: 1204, Node: 3, Incarnation: 2, Seq: 7},
		"10-1204-3.2.7-33.5": {Timeline: 36, Rev: 1204, Node: 3, Incarnation: 2, Seq: 7, Shown: "-33.5"},
		"1204.7":             {Rev: 1204, Node: 3, Seq: 7}, // no timeline
		"0.0":                {},
		"1-12-4294967295.9":  {Timeline: 1, Rev: 12, Node: 1<<32 - 1, Seq: 9},
	} {
		if got := version.String(); got != want {
			t.Errorf("%+v formats as %s, want %s", version, got, want)
		}
	}
}

func TestVersion_RejectsNonCanonicalForms(t *testing.T) {
	nonCanonical := []string{
		"", "-", "1", "1-", "-1", "0-5", "01-5", "1-05", "A-5", "1-5-", "1-5-3", "1-5-3.", "1-5-.7", "1-5-0.7",
		"1-5-3.0", "1-5-03.7", "1-5-3.07", "1-5-3.0.7", "1-5-3.1.7.1", "1-5-3.4294967296.7", "1-5-3.1.0",
		"1-5-3.7-1", "1-5-3.7-", "1-5-3.7-33.7-", "1-5-3.7-33.07", "1-5-3.7-65536.7", "+1-5", "1-+5", " 1-5", "1-5 ",
		"1z141z4-5", "1-9223372036854775808", "1-5-4294967296.7", "1_0-5", "W/\"1-5\"",
	}
	for _, s := range nonCanonical {
		if got, err := crm.ParseVersion(s); crm.CodeOf(err) != crm.CodeInvalid {
			t.Errorf("%q parses as %+v, %v", s, got, err)
		}
	}
}

func TestVersion_RequiresTimeline(t *testing.T) {
	const want = "such as 1z141z3-1204; fetch the record again and use its current version"
	for _, s := range []string{"1204.7", "0.0", "nonsense", "1204.x"} {
		if _, err := crm.ParseVersion(s); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q in it", s, err, want)
		}
	}
}

func FuzzParseVersion(f *testing.F) {
	for _, seed := range []string{"1204.7", "10-1204", "1z141z3-1204-3.7", "1z141z3-1204-3.2.7", "1z141z3-1204-3.2.7-33.7-35.5", "0-0"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if version, err := crm.ParseVersion(s); err == nil && version.String() != s {
			t.Fatalf("%q and %q parse as the same version", s, version)
		}
	})
}
