package syncserver

import "testing"

func TestCountFitting_FillsSubmission(t *testing.T) {
	var mutations [][]byte
	for i := range 66 {
		mutations = append(mutations, make([]byte, 1000*i))
	}
	for rest := mutations; len(rest) > 0; {
		n, size := countFitting(rest), 0
		for _, m := range rest[:n] {
			size += len(m) + MutationOverhead
		}
		if size > MaxSubmissionBytes || n == 0 {
			t.Errorf("got %d mutations totaling %d bytes, want at least 1 within MaxSubmissionBytes", n, size)
		}
		if n < len(rest) && size+len(rest[n])+MutationOverhead <= MaxSubmissionBytes {
			t.Errorf("submission of %d bytes omits a %d-byte mutation that fits", size, len(rest[n]))
		}
		rest = rest[n:]
	}
	if n := countFitting([][]byte{make([]byte, MaxSubmissionBytes)}); n != 1 {
		t.Errorf("oversized mutation: got count %d, want 1", n)
	}
}
