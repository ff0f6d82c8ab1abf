package cli

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/webcert"
)

func processWithService(dir string) *Process {
	return &Process{ServiceDir: dir, ReadFile: os.ReadFile, LookupEnv: func(string) (string, bool) { return "", false },
		Now: time.Now, Open: func(name string) (File, error) { return os.Open(name) }}
}

func TestClient_TrustsTheLocalCAOnlyWithTheLocalToken(t *testing.T) {
	remote, dir := httptest.NewTLSServer(http.NotFoundHandler()), t.TempDir()
	defer remote.Close()
	for file, want := range map[string]bool{dir + "/admin.token": true, t.TempDir() + "/admin.token": false} {
		err := errors.Join(webcert.SaveCA(dir, remote.Certificate().Raw), os.WriteFile(file, []byte("secret"), 0o600))
		cl, clientErr := (&Env{Process: processWithService(dir), Addr: remote.URL, TokenFile: file}).Client()
		if err != nil || clientErr != nil {
			t.Fatal(err, clientErr)
		}
		resp, err := cl.HTTP.Get(remote.URL)
		if err == nil {
			resp.Body.Close()
		}
		if (err == nil) != want {
			t.Errorf("with %s: got %v, want trust: %t", file, err, want)
		}
	}
}

func TestClient_RootFollowsNoLinkOfTheServiceUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	for name, content := range map[string]string{"admin.token": "secret", config.FileName: "city: Oslo"} {
		dir, secret := t.TempDir(), t.TempDir()+"/secret"
		err := errors.Join(os.WriteFile(secret, []byte(content), 0o600), os.Symlink(secret, dir+"/"+name))
		if err = errors.Join(err, os.Chown(dir, 4242, 4242)); err != nil {
			t.Fatal(err)
		}
		cl, err := (&Env{Process: processWithService(dir)}).Client()
		if (err != nil) != (name == config.FileName) || err == nil && cl.Token != "" {
			t.Errorf("with a link as %s: %+v, %v", name, cl, err)
		}
	}
}
