package syncproto

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tradepost-crm/tradepost/crm"
)

func TestPatch_RoundTrip(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var sent, received patchBases
	patched := 0
	for range 5000 {
		frame := make([]byte, 1+rng.IntN(maxPatchedFrame+20))
		for range rng.IntN(len(frame)) {
			frame[rng.IntN(len(frame))] = byte(rng.IntN(4))
		}
		frame[0] = byte(KindBatch) + byte(rng.IntN(2))
		wire := slices.Clone(sent.shrink(frame))
		if len(wire) < len(frame) {
			patched++
		}
		got, err := received.expand(wire)
		if err != nil || !bytes.Equal(got, frame) || len(wire) > len(frame) {
			t.Fatalf("%x was sent as %x and received as %x, %v", frame, wire, got, err)
		}
		clear(frame) // neither side may keep the caller's bytes
		clear(got)
	}
	if patched < 1000 {
		t.Errorf("only %d frames were patched", patched)
	}
}

func TestPatch_RefusesRunsOutOfBounds(t *testing.T) {
	const kind = byte(KindBatch) | patchFlag
	for name, patch := range map[string][]byte{
		"no base":         {byte(KindPush) | patchFlag, 0x10},
		"beyond the base": {kind, 0x30},
		"truncated":       {kind, 0x02, 7},
		"too large":       append([]byte{kind}, bytes.Repeat([]byte{0x01, 7}, maxPatchedFrame)...),
	} {
		bases := patchBases{KindBatch: {byte(KindBatch), 1, 2}}
		if frame, err := bases.expand(patch); crm.CodeOf(err) != CodeFrame {
			t.Errorf("%s: got %x, %v, want code %s", name, frame, err, CodeFrame)
		}
	}
}

func TestConn_RefusedGroupIsNoPatchBase(t *testing.T) {
	c := NewConn(new(bytes.Buffer))
	want := Heartbeat{ID: 1, T1: 1_760_000_000_123}
	if err := c.Send(&want, &Heartbeat{T1: -1}); crm.CodeOf(err) != CodeFrame {
		t.Fatalf("Send of an invalid frame: got %v, want code %s", err, CodeFrame)
	}
	mustSend(t, c, &want)
	if got, err := c.Receive(); err != nil || *got.(*Heartbeat) != want {
		t.Errorf("Receive = %+v, %v, want %+v", got, err, want)
	}
}
