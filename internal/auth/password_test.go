package auth

import (
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tradepost-crm/tradepost/internal/concurrency"
)

func TestCheckPassword(t *testing.T) {
	for password, wantErr := range map[string]string{
		"gravel umbrella sonata":         "",
		"ŝlosilo gxardeno 雨 печь":        "",
		"839201746582":                   "",
		strings.Repeat("é8", 250):        "too common",
		"elevenchars":                    "11 characters",
		"日本語日本語日本語日本":                    "11 characters",
		strings.Repeat("long ", 101):     "at most",
		"Password1234":                   "too common",
		"!!liverpool2027":                "too common",
		"qwertyqwerty":                   "too common",
		"aaaaaaaaaaaaaaaa":               "too common",
		"the Tradepost password of mine": "tradepost",
		"who is Mirabelle anyway":        "mirabelle",
		"lisbon.sales and more":          "lisbon",
		"bad \xff bytes in here":         "not valid UTF-8",
	} {
		err := ValidateNewPassword(password, "Mirabelle Li", "lisbon.sales@crm.example")
		if (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
			t.Errorf("%q: got %v, want %q", password, err, wantErr)
		}
		if err != nil {
			wantCode(t, err, CodePasswordWeak)
		}
	}
}

func TestPasswords(t *testing.T) {
	p := NewPasswords(1)
	hash, err := p.Hash(t.Context(), "gravel umbrella sonate\u0301")
	if err != nil || !strings.HasPrefix(hash, "$argon2id-x25519$v=19$m=47104,t=2,p=1$") {
		t.Fatalf("%q, %v", hash, err)
	}
	old := hashPassword("gravel umbrella sonata", 8<<10, 1)
	for _, c := range []struct {
		name, password, hash string
		ok, weak             bool
	}{
		{"correct", "gravel umbrella sonate\u0301", hash, true, false},
		{"different Unicode normalization", "gravel umbrella sonat\u00e9", hash, true, false},
		{"wrong", "gravel umbrella sonate", hash, false, false},
		{"no hash", "gravel umbrella sonata", "", false, false},
		{"weaker parameters", "gravel umbrella sonata", old, true, true},
	} {
		ok, weak, err := p.Check(t.Context(), c.password, c.hash)
		if ok != c.ok || weak != c.weak || err != nil {
			t.Errorf("%s: got %v, weak %v, %v", c.name, ok, weak, err)
		}
	}
	if other, _ := p.Hash(t.Context(), "gravel umbrella sonate\u0301"); other == hash {
		t.Error("two hashes have the same salt")
	}
}

func TestPasswords_SharesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPasswords(2)
		shares := map[string]*Passwords{"a": p.Share(nil), "b": p.Share(nil), "c": p.Share(nil)}
		started, finish := make(chan string, 10), make(chan struct{})
		var wg sync.WaitGroup
		for _, name := range []string{"a", "a", "a", "b", "c"} {
			wg.Go(func() {
				_ = shares[name].withTurn(t.Context(), func() {
					started <- name
					<-finish
				})
			})
			synctest.Wait()
		}
		if len(started) != 2 {
			t.Errorf("%d hashes run at once, want 2", len(started))
		}
		finish <- struct{}{}
		if got := <-started + <-started + <-started; got != "abc" {
			t.Errorf("the hashes started in the order %s, want abc", got)
		}
		close(finish)
		wg.Wait()
	})
}

func TestPasswords_ShareIsChargedOnlyForItsHashes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := NewPasswords(1)
		share := p.Share(concurrency.NewBudget(100 * time.Millisecond))
		delayOf := func(hash time.Duration) time.Duration {
			start := time.Now()
			_ = share.withTurn(t.Context(), func() { <-time.After(hash) })
			return time.Since(start) - hash
		}
		for range 3 {
			p.slots <- struct{}{}
			time.AfterFunc(time.Second, func() { <-p.slots })
			if got := delayOf(0); got != time.Second {
				t.Errorf("waited %s for a slot that was busy for 1s", got)
			}
		}
		if delayOf(time.Second)+delayOf(time.Second) != 0 || delayOf(0) == 0 {
			t.Error("want a delay only after two hashes of one second")
		}
	})
}

func TestPasswords_ShareKeepsTheHeapBelowItsGoal(t *testing.T) {
	const size = argonMemory << 10
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	defer runtime.KeepAlive(make([]byte, 2*size)) // the live data of a host
	runtime.GC()
	share := NewPasswords(1).Share(nil)
	for i := range 8 {
		_ = share.withTurn(t.Context(), func() {
			if _, used, goal := heapSizes(); used+size > goal {
				t.Errorf("hash %d grows the heap to %d MiB, past its goal of %d MiB", i, (used+size)>>20, goal>>20)
			}
			runtime.KeepAlive(make([]byte, size))
		})
	}
}

// Hashes come from records written by other nodes, so no hash may crash this node or exhaust its
// resources.
func FuzzParseHash(f *testing.F) {
	f.Add(hashPassword("x", 64, 1))
	f.Add("$argon2id-x25519$v=19$m=4294967295,t=4294967295,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA")
	f.Add("$argon2id-x25519$v=19$m=0,t=0,p=0$$")
	f.Fuzz(func(t *testing.T, text string) {
		h, err := parseHash(text)
		if err == nil && (h.memory > 4*argonMemory || h.time > 4*argonTime || h.time == 0 || len(h.key) != argonKeySize) {
			t.Errorf("%q was accepted as %+v", text, h)
		}
	})
}

func BenchmarkPasswords_Hash(b *testing.B) {
	p := NewPasswords(1)
	for b.Loop() {
		if _, err := p.Hash(b.Context(), "gravel umbrella sonata"); err != nil {
			b.Fatal(err)
		}
	}
}
