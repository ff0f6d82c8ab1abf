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
		"MINIO_CI_CD=on"} // small buffers, and any disk
	var said bytes.Buffer
	server.Stdout, server.Stderr = &said, &said
	if err := server.Start(); err != nil {
		t.Skipf("no S3 server; conda-forge has minio-server: %v", err)
	}
	ended := make(chan struct{})
	go func() { server.Wait(); close(ended) }()
	t.Cleanup(func() { <-ended })
	at := Settings{Target: "s3://backups/crm/eu?endpoint=http://" + addr, CredentialsFile: credentialsFile(t, secret)}
	target, err := Open(at, loopback)
	must(t, err)
	for limit := time.After(time.Minute); !takesWrites(addr); {
		select {
		case <-ended:
			t.Skipf("the S3 server does not run here: %s", &said)
		case <-limit:
			t.Skip("the S3 server does not get ready here")
		case <-time.After(100 * time.Millisecond):
		}
	}
	must(t, target.objects.(bucket).client.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{}))
	return at
}

// takesWrites asks without our client, so that a fault of ours is never a reason to skip.
func takesWrites(addr string) bool {
	client := http.Client{Timeout: 5 * time.Second}
	answer, err := client.Get("http://" + addr + "/minio/health/cluster")
	if err != nil {
		return false
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK && answer.Header.Get("X-Minio-Write-Quorum") != ""
}

func TestBucket(t *testing.T) {
	at := startMinIO(t)
	t.Run("Life", func(t *testing.T) { lifeOfATarget(t, at) })
	t.Run("Multipart", func(t *testing.T) {
		s := newSource(t, at, "tp-large", 1)
		s.data = make([]byte, 17<<20) // a part is 16 MiB
		rand.Read(s.data)
		s.comesBack(t, s.after(t, 0).Manifest)
	})
	t.Run("Refusals", func(t *testing.T) {
		for want, bad := range map[string]Settings{
			"signature":      {Target: at.Target, CredentialsFile: credentialsFile(t, "wrong")},
			"does not exist": {Target: strings.Replace(at.Target, "backups", "other", 1), CredentialsFile: at.CredentialsFile},
			"egress_allow":   at,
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
