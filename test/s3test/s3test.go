// Package s3test runs a MinIO server for a test.
package s3test

import (
	"bytes"
	"crypto/rand"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/tradepost-crm/tradepost/internal/egress"
	"github.com/tradepost-crm/tradepost/test/testport"
)

// Loopback is the network of a Server.
var Loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}

// A Server is a MinIO process with one bucket, named crm.
type Server struct {
	CredentialsFile string
	Stop            func() // kills the process and waits for it

	t                 *testing.T
	addr, dir, secret string
}

// New runs a server until the test ends. It skips the test under -short, or if MinIO is not installed.
func New(t *testing.T) *Server {
	t.Helper()
	if testing.Short() {
		t.Skip("end-to-end: needs MinIO")
	}
	if _, err := exec.LookPath("minio"); err != nil {
		t.Skipf("no S3 server; conda-forge has minio-server: %v", err)
	}
	s := &Server{t: t, addr: testport.Reserve(t), dir: t.TempDir(), secret: rand.Text(), Stop: func() {}}
	s.CredentialsFile = CredentialsFile(t, s.secret)
	t.Cleanup(func() { s.Stop() })
	s.Start()
	client, err := minio.New(s.addr, &minio.Options{Creds: credentials.NewStaticV4("tradepost", s.secret, "")})
	if err == nil {
		err = client.MakeBucket(t.Context(), "crm", minio.MakeBucketOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// URL returns the location of a prefix in the bucket.
func (s *Server) URL(prefix string) string {
	return "s3://crm/" + prefix + "?endpoint=http://" + s.addr
}

// Start starts a stopped server with its earlier address and data, and waits until it is ready.
func (s *Server) Start() {
	s.t.Helper()
	cmd := exec.Command("minio", "server", "--quiet", "--address", s.addr, filepath.Join(s.dir, "data"))
	cmd.Env = []string{"HOME=" + s.dir, "MINIO_ROOT_USER=tradepost", "MINIO_ROOT_PASSWORD=" + s.secret,
		"MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CI_CD=on"} // the last: use small buffers and accept any disk
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	s.Stop = func() { _ = cmd.Process.Kill(); <-exited }
	for limit := time.After(time.Minute); !s.acceptsWrites(); {
		select {
		case <-exited:
			s.t.Fatalf("the S3 server exited: %s", &output)
		case <-limit:
			s.t.Fatal("the S3 server did not become ready")
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (s *Server) acceptsWrites() bool {
	resp, err := egress.Client(Loopback).Get("http://" + s.addr + "/minio/health/cluster")
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	return resp.StatusCode == http.StatusOK && resp.Header.Get("X-Minio-Write-Quorum") != ""
}

// CredentialsFile returns the path of a new credentials file with the server's user and the given secret.
func CredentialsFile(t *testing.T, secret string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "credentials")
	content := "[default]\naws_access_key_id = tradepost\naws_secret_access_key = " + secret + "\n"
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
