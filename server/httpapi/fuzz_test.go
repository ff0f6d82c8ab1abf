package httpapi

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
)

// HostileInputs is the path of an optional corpus of hostile inputs outside the repository.
const HostileInputs = "../../../shared/data/abuse"

// parseObject rejects input that encoding/json would reject or alter, and returns all other input
// unchanged.
func FuzzParseObject(f *testing.F) {
	seeds := []string{
		`{}`, `{"a":1}`, ` { "a" : [ {"b":null} , "x\n" ] , "c" : -1.5e3 } `,
		`{"a":"\ud83d\ude00"}`, `{"a":"\ud83d"}`, `{"a":"\ude00"}`,
		`{"a":1,"A":2}`, `[]`, `{"":{}}`, `{"a":"\\u"}`,
	}
	for _, seed := range seeds {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		members, err := parseObject(body)
		if err != nil {
			if code := crm.CodeOf(err); code != crm.CodeInvalid {
				t.Fatalf("%q: got code %s, want invalid", body, code)
			}
			return
		}
		var want map[string]json.RawMessage
		if err := json.Unmarshal(body, &want); err != nil {
			t.Fatalf("%q is accepted, but encoding/json rejects it: %v", body, err)
		}
		if len(want) != len(members) {
			t.Fatalf("%q: %d members, want %d", body, len(members), len(want))
		}
		for _, m := range members {
			if !bytes.Equal(m.raw, want[m.name]) {
				t.Fatalf("%q: %s is %q, want %q", body, m.name, m.raw, want[m.name])
			}
		}
	})
}

func FuzzHeaders(f *testing.F) {
	for _, seed := range []string{"", "local", "bounded;max=5s", "session", "1.2.3.4", `W/"1.2"`, "*", "leader"} {
		f.Add(seed, seed, seed)
	}
	f.Fuzz(func(t *testing.T, level, session, match string) {
		h := http.Header{api.HeaderConsistency: {level}, api.HeaderSession: {session}, "If-Match": {match}}
		if consistency, err := parseConsistency(h); err == nil {
			encoded := http.Header{}
			api.SetConsistency(encoded, consistency)
			parsed, err := parseConsistency(encoded)
			if consistency.Level == crm.Local {
				consistency.Session = crm.SessionToken{}
			}
			if err != nil || parsed != consistency && consistency.Level != crm.Session {
				t.Fatalf("%v round-trips to %v, %v", consistency, parsed, err)
			}
		} else if crm.CodeOf(err) != crm.CodeInvalid {
			t.Fatal(err)
		}
		if token, err := parseIfMatch(match); err == nil && token != nil {
			if parsed, err := crm.ParseVersion(token.String()); err != nil || parsed != *token {
				t.Fatalf("%v round-trips to %v, %v", token, parsed, err)
			}
		}
	})
}

// In the JSON test suite, n_ files must be rejected, y_ files that hold an object must be accepted, and
// nothing may panic.
func TestJSONSuite(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(HostileInputs, "json", "test_parsing", "*.json"))
	if err != nil {
		t.Fatal(err)
	}
	if len(files) == 0 {
		t.Skip("the corpus of hostile inputs is not installed")
	}
	for _, file := range files {
		body, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		_, got := parseObject(body)
		name := filepath.Base(file)
		var object map[string]any
		mustAccept := strings.HasPrefix(name, "y_") && json.Unmarshal(body, &object) == nil && object != nil && !strings.Contains(name, "duplicated")
		if strings.HasPrefix(name, "n_") && got == nil || mustAccept && got != nil {
			t.Errorf("%s: wrongly accepted or rejected: error = %v", name, got)
		}
	}
}
