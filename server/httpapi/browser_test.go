package httpapi_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// A browser is a headless Chromium, controlled through the DevTools protocol over a pipe.
type browser struct {
	tb            testing.TB
	in            *os.File
	out           *bufio.Reader
	lastCommandID int
	session       string // DevTools session of the page
}

// newBrowser starts Chromium with one page. Hosts under tradepost.example resolve to loopback.
func newBrowser(t *testing.T) *browser {
	t.Helper()
	if testing.Short() {
		t.Skip("end-to-end: needs Chromium")
	}
	path, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("chromium not found in PATH: ", err)
	}
	childIn, in, err := os.Pipe()
	must(t, err)
	out, childOut, err := os.Pipe()
	must(t, err)
	cmd := exec.Command(path, "--headless=new", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
		"--no-first-run", "--remote-debugging-pipe", "--ignore-certificate-errors",
		"--host-resolver-rules=MAP *.tradepost.example 127.0.0.1", "--user-data-dir="+t.TempDir(), "about:blank")
	cmd.ExtraFiles = []*os.File{childIn, childOut}
	must(t, cmd.Start())
	must(t, childIn.Close())
	must(t, childOut.Close())
	must(t, out.SetReadDeadline(time.Now().Add(3*time.Minute)))
	b := &browser{tb: t, in: in, out: bufio.NewReader(out)}
	t.Cleanup(func() {
		b.session = ""
		b.call("Browser.close", nil, nil)
		_ = cmd.Wait() // it may exit with an error status after Browser.close
		must(t, in.Close())
		must(t, out.Close())
	})
	var target struct{ TargetID, SessionID string }
	b.call("Target.createTarget", map[string]any{"url": "about:blank"}, &target)
	b.call("Target.attachToTarget", map[string]any{"targetId": target.TargetID, "flatten": true}, &target)
	b.session = target.SessionID
	return b
}

// call sends one command and waits for its response.
func (b *browser) call(method string, params, result any) {
	b.tb.Helper()
	if errMessage := b.try(method, params, result); errMessage != "" {
		b.tb.Fatalf("%s: %s", method, errMessage)
	}
}

// try is like call, but returns the browser's error message instead of failing the test.
func (b *browser) try(method string, params, result any) string {
	b.tb.Helper()
	b.lastCommandID++
	request := map[string]any{"id": b.lastCommandID, "method": method}
	if params != nil {
		request["params"] = params
	}
	if b.session != "" {
		request["sessionId"] = b.session
	}
	text, err := json.Marshal(request)
	must(b.tb, err)
	_, err = b.in.Write(append(text, 0))
	must(b.tb, err)
	for {
		line, err := b.out.ReadBytes(0)
		if err != nil {
			b.tb.Fatalf("%s: no response from the browser: %v", method, err)
		}
		var response struct {
			ID     int
			Result json.RawMessage
			Error  struct{ Message string }
		}
		must(b.tb, json.Unmarshal(line[:len(line)-1], &response))
		if response.ID != b.lastCommandID {
			continue // an event, not the response to this command
		}
		if response.Error.Message == "" && result != nil {
			must(b.tb, json.Unmarshal(response.Result, result))
		}
		return response.Error.Message
	}
}

// waitUntil waits until a JavaScript condition is true on the page, even across navigations.
func (b *browser) waitUntil(condition string) {
	b.tb.Helper()
	wait := fmt.Sprintf(`new Promise((done) => { `+
		`const look = () => { try { if (%s) return done("yes"); } catch {} setTimeout(look, 20); }; `+
		`setTimeout(() => done(document.body?.innerText ?? ""), 60000); look(); })`,
		condition)
	for range 10 {
		var got struct{ Result struct{ Value string } }
		errMessage := b.try("Runtime.evaluate", map[string]any{"expression": wait, "awaitPromise": true}, &got)
		if errMessage == "" && got.Result.Value == "yes" {
			return
		}
		navigated := strings.Contains(errMessage, "context") || strings.Contains(errMessage, "navigated") ||
			strings.Contains(errMessage, "collected")
		if !navigated {
			b.tb.Fatalf("condition not met: %s: %s\n%s", condition, errMessage, got.Result.Value)
		}
	}
	b.tb.Fatalf("too many navigations while waiting for %s", condition)
}

// eval runs JavaScript on the page.
func (b *browser) eval(script string) {
	b.tb.Helper()
	var got struct {
		ExceptionDetails *struct{ Exception struct{ Description string } }
	}
	b.call("Runtime.evaluate", map[string]any{"expression": script, "userGesture": true}, &got)
	if got.ExceptionDetails != nil {
		b.tb.Fatalf("%s: %s", script, got.ExceptionDetails.Exception.Description)
	}
}

// open navigates to url.
func (b *browser) open(url string) {
	b.tb.Helper()
	var got struct{ ErrorText string }
	b.call("Page.navigate", map[string]any{"url": url}, &got)
	if got.ErrorText != "" {
		b.tb.Fatalf("%s: %s", url, got.ErrorText)
	}
}
