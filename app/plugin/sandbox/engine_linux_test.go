package sandbox

import (
	"bytes"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"
)

// The restriction cannot be lifted, so the test runs in a child process.
func TestFastestEngine_UnderMemoryDenyWriteExecute(t *testing.T) {
	const inChild = "TRADEPOST_TEST_MDWE"
	if os.Getenv(inChild) == "" {
		cmd := exec.Command(os.Args[0], "-test.v", "-test.run="+t.Name())
		cmd.Env = append(os.Environ(), inChild+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		} else if bytes.Contains(out, []byte("SKIP")) {
			t.Skipf("%s", out)
		}
		return
	}
	if err := unix.Prctl(unix.PR_SET_MDWE, unix.PR_MDWE_REFUSE_EXEC_GAIN, 0, 0, 0); err != nil {
		t.Skip("needs Linux 6.3: ", err)
	}
	if got := FastestEngine(); got != Interpreter {
		t.Errorf("got the %s", got)
	}
	TestCall_ReusesAnInstanceOnlyForTheSameActor(t)
}
