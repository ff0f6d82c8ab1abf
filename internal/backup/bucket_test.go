package backup

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/tradepost-crm/tradepost/test/s3test"
)

func TestBucket(t *testing.T) {
	server := s3test.New(t)
	settings := Settings{Target: server.URL("backups/eu"), CredentialsFile: server.CredentialsFile}
	t.Run("Lifecycle", func(t *testing.T) { testTargetLifecycle(t, settings) })
	t.Run("Files", func(t *testing.T) { testFiles(t, settings) })
	t.Run("Multipart", func(t *testing.T) {
		s := newTestMaster(t, settings, "tp-large", 1)
		s.data = make([]byte, 17<<20) // a part is 16 MiB
		rand.Read(s.data)
		s.wantRestorable(t, s.backupAfter(t, 0).Manifest)
	})
	t.Run("Refusals", func(t *testing.T) {
		for want, bad := range map[string]Settings{
			"signature":      {Target: settings.Target, CredentialsFile: s3test.CredentialsFile(t, "wrong")},
			"does not exist": {Target: strings.Replace(settings.Target, "crm", "other", 1), CredentialsFile: settings.CredentialsFile},
			"egress_allow":   settings,
		} {
			allowed := s3test.Loopback
			if want == "egress_allow" {
				allowed = nil
			}
			target, err := Open(bad, allowed)
			must(t, err)
			if _, err := target.Inventory(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	})
}
