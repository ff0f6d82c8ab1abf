package replica

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// A slowLog blocks while handling one particular message.
type slowLog struct {
	slog.Handler
	message string
	delay   time.Duration
}

func (l slowLog) Enabled(context.Context, slog.Level) bool { return true }

func (l slowLog) Handle(_ context.Context, r slog.Record) error {
	if r.Message == l.message {
		time.Sleep(l.delay)
	}
	return nil
}

// The handshake's timeout counts only the time spent waiting for the upstream, so a slow node still connects.
func TestSession_LocalDelayIsNoHandshakeTimeout(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		dialed := 0
		b := start(t, m, t.TempDir(), func(c *Config) {
			c.DialTimeout = 5 * time.Second
			c.Logger = slog.New(slowLog{slog.DiscardHandler, "session with a master", c.DialTimeout + time.Second})
			c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
				if dialed++; dialed > 1 {
					return nil, errors.New("network is unreachable")
				}
				return m.dial(ctx, addr)
			}
		})
		time.Sleep(time.Minute)
		synctest.Wait()
		b.want(b.Status().Connected, true)
	})
}

// If staged data of an incomplete catch-up is corrupt, the catch-up restarts and the base is kept.
func TestCatchUp_ADamagedPartIsFetchedAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		m := newScriptedMaster(t)
		m.edit(account("first", text(accTerritory, "north")))
		b := start(t, m, t.TempDir(), func(c *Config) { c.PartItems = 20 })
		m.disconnect()
		createAccounts(m, 200)
		m.set(func() { m.down, m.partItems, m.stopAfterParts = false, 20, 3 })
		time.Sleep(time.Minute)
		synctest.Wait()
		m.disconnect()
		synctest.Wait()
		if b.Status().StagedRev == 0 {
			t.Fatal("nothing was staged from the interrupted catch-up")
		}
		b.corrupt("base.db", "stage", bitFlip{0, -1})
		cursor := b.Status().Cursor
		m.set(func() { m.down, m.stopAfterParts = false, 0 })
		b.run(m)
		time.Sleep(time.Minute)
		synctest.Wait()
		s := b.Status()
		b.want([]any{s.DiscardedCorruptRecords, s.Corruption, cursor > 0}, []any{1, "", true})
		b.want(b.field("bulk 199", accName), "bulk 199")
		b.wantSameAs(m)
		b.wantConsistent()
	})
}
