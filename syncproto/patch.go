package syncproto

import (
	"bytes"
	"fmt"
)

// zstd saves almost nothing on a small frame that is flushed alone, although most of its bytes equal those at
// the same offsets in the previous frame of its kind. A Conn therefore sends a small frame as a patch of that
// frame, its base, if the patch is shorter:
//
//	patch  kind + patchFlag <1> ‖ run ‖ run ‖ …
//	run    copied <4 bits> ‖ new <4 bits> ‖ new bytes
//
// A run copies bytes from the same offsets of the base, and then appends the new bytes.
const (
	patchFlag = 0x80
	maxRun    = 15
	// maxPatchedFrame is the size of the largest frame that can be a base or be patched, in bytes. zstd does better
	// on larger frames.
	maxPatchedFrame = 192
)

// patchBases holds the last small frame of each kind in one direction of a connection. The frames are never
// modified, so a copy of the array is a snapshot.
type patchBases [len(kindNames)][]byte

// shrink returns the shorter of an encoded frame and its patch, and records the frame as a base.
func (p *patchBases) shrink(frame []byte) []byte {
	if len(frame) > maxPatchedFrame {
		return frame
	}
	patch := makePatch(p[frame[0]], frame)
	p[frame[0]] = bytes.Clone(frame)
	if len(patch) < len(frame) {
		return patch
	}
	return frame
}

// expand is the inverse of shrink. b must not be empty.
func (p *patchBases) expand(b []byte) (frame []byte, err error) {
	frame, kind := b, b[0]&^patchFlag
	if int(kind) >= len(p) {
		return frame, nil // DecodeFrame reports the unknown kind
	}
	if b[0]&patchFlag != 0 {
		if frame, err = applyPatch(p[kind], b); err != nil {
			return nil, err
		}
	}
	if len(frame) <= maxPatchedFrame {
		p[kind] = bytes.Clone(frame) // the receiver owns the frame's slices
	}
	return frame, nil
}

func makePatch(base, frame []byte) []byte {
	same := func(i int) bool { return i < len(base) && i < len(frame) && base[i] == frame[i] }
	patch := append(make([]byte, 0, len(frame)), frame[0]|patchFlag)
	for i := 1; i < len(frame); {
		start := i
		for i-start < maxRun && same(i) {
			i++
		}
		firstNew := i
		for i-firstNew < maxRun && i < len(frame) && !(same(i) && same(i+1)) { // a new run for one equal byte saves nothing
			i++
		}
		patch = append(append(patch, byte((firstNew-start)<<4|(i-firstNew))), frame[firstNew:i]...)
	}
	return patch
}

func applyPatch(base, patch []byte) ([]byte, error) {
	frame := append(make([]byte, 0, maxPatchedFrame), patch[0]&^patchFlag)
	for runs := patch[1:]; len(runs) > 0; {
		copied, added := int(runs[0]>>4), int(runs[0]&maxRun)
		end := len(frame) + copied
		if copied > 0 && end > len(base) || added >= len(runs) || end+added > maxPatchedFrame {
			return nil, badFrame("receive frame", "patch", fmt.Sprintf("the run at offset %d is out of bounds", len(frame)), nil)
		}
		if copied > 0 {
			frame = append(frame, base[len(frame):end]...)
		}
		frame, runs = append(frame, runs[1:1+added]...), runs[1+added:]
	}
	return frame, nil
}
