package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

const (
	crashMarkerFile = "crash-markers" // file name in the master's directory
	maxCrashMarkers = 64
	crashMarkerSize = 4 + 8 + 16 + 1 + 4
)

// crashMarkers persists the mutations whose dry run crashed this master. The file has one in-flight slot,
// followed by 64 slots for past crashes. Each slot holds these big-endian fields, with sizes in bytes:
//
//	node 4 ‖ seq 8 ‖ chain hash after the mutation 16 ‖ crashes 1 ‖ crc32c 4
//
// The in-flight slot is written before a dry run and cleared afterward. It is not synced: the kernel keeps
// the write if the process crashes, and a power failure should not count as a crash caused by the edit.
// Torn or empty slots are ignored. crashMarkers is not safe for concurrent use.
type crashMarkers struct {
	file    *os.File
	markers []crashMarker // oldest first
}

// A crashMarker identifies a mutation and counts the crashes during its dry run.
type crashMarker struct {
	node      crm.NodeID
	seq       crm.Seq
	chainHash crm.ChainHash
	crashes   uint8
}

// sameMutation reports whether both markers identify the same mutation.
func (m crashMarker) sameMutation(other crashMarker) bool {
	return m.node == other.node && m.seq == other.seq && m.chainHash == other.chainHash
}

func (m crashMarker) append(b []byte) []byte {
	start := len(b)
	b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(b, uint32(m.node)), uint64(m.seq))
	b = append(append(b, m.chainHash[:]...), m.crashes)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[start:], castagnoli))
}

// readCrashMarker decodes crashMarkerSize bytes and reports whether they hold a valid marker.
func readCrashMarker(b []byte) (s crashMarker, ok bool) {
	s = crashMarker{node: crm.NodeID(binary.BigEndian.Uint32(b)), seq: crm.Seq(binary.BigEndian.Uint64(b[4:])), crashes: b[28]}
	copy(s.chainHash[:], b[12:])
	return s, s.node != 0 && crc32.Checksum(b[:29], castagnoli) == binary.BigEndian.Uint32(b[29:])
}

// openCrashMarkers opens or creates the file, and counts a crash for the mutation that was in flight when
// the last process ended.
func openCrashMarkers(dir string) (*crashMarkers, error) {
	f, err := os.OpenFile(filepath.Join(dir, crashMarkerFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	s := &crashMarkers{file: f}
	if err := s.load(); err != nil {
		return nil, errors.Join(fmt.Errorf("read %s: %w", f.Name(), err), f.Close())
	}
	return s, nil
}

func (c *crashMarkers) load() error {
	b := make([]byte, (1+maxCrashMarkers)*crashMarkerSize)
	if _, err := c.file.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	for offset := crashMarkerSize; offset < len(b); offset += crashMarkerSize {
		if marker, ok := readCrashMarker(b[offset : offset+crashMarkerSize]); ok {
			c.markers = append(c.markers, marker)
		}
	}
	if last, ok := readCrashMarker(b[:crashMarkerSize]); ok {
		c.recordCrash(last)
	}
	return c.write()
}

// recordCrash counts one more crash for the marker's mutation. If the list is full, the oldest marker is
// dropped.
func (c *crashMarkers) recordCrash(marker crashMarker) {
	marker.crashes = c.crashes(marker)
	c.markers = slices.DeleteFunc(c.markers, marker.sameMutation)
	marker.crashes = min(marker.crashes, 254) + 1
	c.markers = append(c.markers, marker)
	c.markers = c.markers[max(0, len(c.markers)-maxCrashMarkers):]
}

func (c *crashMarkers) write() error {
	b := make([]byte, crashMarkerSize, (1+maxCrashMarkers)*crashMarkerSize)
	for _, marker := range c.markers {
		b = marker.append(b)
	}
	if _, err := c.file.WriteAt(b[:cap(b)], 0); err != nil {
		return err
	}
	return c.file.Sync()
}

// crashes returns how often the dry run of the marker's mutation has crashed this master.
func (c *crashMarkers) crashes(marker crashMarker) uint8 {
	for _, other := range c.markers {
		if other.sameMutation(marker) {
			return other.crashes
		}
	}
	return 0
}

// setInFlight writes marker to the in-flight slot.
func (c *crashMarkers) setInFlight(marker crashMarker) error {
	_, err := c.file.WriteAt(marker.append(nil), 0)
	return err
}

// clearInFlight clears the in-flight slot.
func (c *crashMarkers) clearInFlight() error {
	_, err := c.file.WriteAt(make([]byte, crashMarkerSize), 0)
	return err
}

func (c *crashMarkers) close() error { return c.file.Close() }
