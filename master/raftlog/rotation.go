package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	walfs "github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// finishRotation completes a segment rotation that a crash interrupted in the raft-wal log in dir, which
// must not be open. raft-wal seals a full segment in one write and registers its successor in another.
// After a crash in between, v0.4.2 tries to append to the sealed segment and rejects every entry. The
// repair is a single metadata write, so it is crash-safe.
func finishRotation(dir string) (err error) {
	var meta metadb.BoltMetaDB
	state, err := meta.Load(dir)
	if err != nil {
		return fmt.Errorf("read the segments of raft log %s: %w", dir, err)
	}
	defer func() { err = errors.Join(err, meta.Close()) }()
	n := len(state.Segments)
	if n == 0 || !state.Segments[n-1].SealTime.IsZero() {
		return nil
	}
	tail := state.Segments[n-1]
	w, err := segment.NewFiler(dir, walfs.New()).RecoverTail(tail)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // raft-wal creates a segment file that is registered but missing
	}
	if err != nil {
		return fmt.Errorf("read the last segment of raft log %s: %w", dir, err)
	}
	sealed, indexStart, sealErr := w.Sealed()
	last := w.LastIndex()
	if err := errors.Join(sealErr, w.Close()); err != nil || !sealed {
		return err
	}
	now := time.Now()
	tail.SealTime, tail.MaxIndex, tail.IndexStart = now, last, indexStart
	state.Segments = append(state.Segments[:n-1], tail, types.SegmentInfo{
		ID: state.NextSegmentID, BaseIndex: last + 1, MinIndex: last + 1,
		Codec: tail.Codec, SizeLimit: tail.SizeLimit, CreateTime: now,
	})
	state.NextSegmentID++
	return meta.CommitState(state)
}
