package backup

import (
	"bytes"
	"crypto/rand"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/tradepost-crm/tradepost/test/testport"
)

func credentialsFile(t *testing.T, secret string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "credentials")
	must(t, os.WriteFile(path, []byte("[default]\naws_access_key_id = tradepost\naws_secret_access_key = "+secret+"\n"), 0o600))
	return path
}

// startMinIO runs a server with one bucket until the test ends.
func startMinIO(t *testing.T) Settings {
	t.Helper()
	if testing.Short() {
		t.Skip("end-to-end: needs MinIO")
	}
	addr, dir, secret := testport.Reserve(t), t.TempDir(), rand.Text()
	server := exec.CommandContext(t.Context(), "minio", "server", "--quiet", "--address", addr, filepath.Join(dir, "data"))
	server.Env = []string{"HOME=" + dir, "MINIO_ROOT_USER=tradepost", "MINIO_ROOT_PASSWORD=" + secret, "MINIO_BROWSER=off", "MINIO_UPDATE=off",
		"MINIO_CI_CD=on"} // use small buffers and accept any disk
	var output bytes.Buffer
	server.Stdout, server.Stderr = &output, &output
	if err := server.Start(); err != nil {
		t.Skipf("no S3 server; conda-forge has minio-server: %v", err)
	}
	exited := make(chan struct{})
	go func() { server.Wait(); close(exited) }()
	t.Cleanup(func() { <-exited })
	settings := Settings{Target: "s3://backups/crm/eu?endpoint=http://" + addr, CredentialsFile: credentialsFile(t, secret)}
	target, err := Open(settings, loopback)
	must(t, err)
	for limit := time.After(time.Minute); !acceptsWrites(addr); {
		select {
		case <-exited:
			t.Skipf("the S3 server exited: %s", &output)
		case <-limit:
			t.Skip("the S3 server did not become ready")
		case <-time.After(100 * time.Millisecond):
		}
	}
	must(t, target.objects.(bucket).client.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{}))
	return settings
}

// acceptsWrites checks readiness without this package's client, so that a bug in it never causes a skip.
func acceptsWrites(addr string) bool {
	client := http.Client{Timeout: 5 * time.Second}
	resp, err := client.Get("http://" + addr + "/minio/health/cluster")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK && resp.Header.Get("X-Minio-Write-Quorum") != ""
}

func TestBucket(t *testing.T) {
	settings := startMinIO(t)
	t.Run("Lifecycle", func(t *testing.T) { testTargetLifecycle(t, settings) })
	t.Run("Multipart", func(t *testing.T) {
		s := newTestMaster(t, settings, "tp-large", 1)
		s.data = make([]byte, 17<<20) // a part is 16 MiB
		rand.Read(s.data)
		s.wantRestorable(t, s.backupAfter(t, 0).Manifest)
	})
	t.Run("Refusals", func(t *testing.T) {
		for want, bad := range map[string]Settings{
			"signature":      {Target: settings.Target, CredentialsFile: credentialsFile(t, "wrong")},
			"does not exist": {Target: strings.Replace(settings.Target, "backups", "other", 1), CredentialsFile: settings.CredentialsFile},
			"egress_allow":   settings,
		} {
			allowed := loopback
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
