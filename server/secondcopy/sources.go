package secondcopy

import (
	"encoding/binary"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/replica"
)

// An editSource is a replica's journal, including the synced edits that restored masters may need again.
type editSource struct{ history replica.History }

func (s editSource) span() (span, error) {
	version := s.history.Version()
	start, end, err := s.history.Span()
	return span{uint64(start), uint64(end), version}, err
}

func (s editSource) continues(m mark) (bool, error) { return s.history.Includes(crm.Seq(m.n), m.hash) }

func (s editSource) after(n uint64) cursor {
	return func() ([]byte, mark, error) {
		entries, err := s.history.After(crm.Seq(n), chunkSize/4)
		if err != nil || len(entries) == 0 {
			return nil, mark{}, err
		}
		backdating := replica.Backdating(entries[0])
		data := binary.AppendVarint(nil, (s.history.ClockOffset() - backdating).Milliseconds())
		for i, e := range entries {
			if replica.Backdating(e) != backdating {
				entries = entries[:i]
				break
			}
			data = append(binary.AppendUvarint(data, uint64(len(e.Bytes))), e.Bytes...)
		}
		last := entries[len(entries)-1]
		n = uint64(last.Seq)
		return data, mark{n, last.Chain}, nil
	}
}

// An auditSource is the part of a replica's audit log that the masters lack, or may lack after a restore.
type auditSource struct{ log *audit.Log }

func (s auditSource) span() (span, error) {
	return span{start: uint64(s.log.ResendableFrom()), end: uint64(s.log.Size())}, nil
}

func (s auditSource) continues(m mark) (bool, error) {
	if m.n == 0 {
		return true, nil
	}
	head, err := s.log.HeadAt(int64(m.n))
	if crm.CodeOf(err) == crm.CodeCorrupt { // the copy may have the damaged entries
		return false, nil
	}
	expired := head.Size > int64(m.n) && int64(m.n) <= s.log.Sent()
	return expired || crm.ChainHash(head.Root[:]) == m.hash, err
}

func (s auditSource) after(n uint64) cursor {
	r := s.log.NewReader(int64(n))
	return func() ([]byte, mark, error) {
		excerpt, err := r.Next()
		if crm.CodeOf(err) == crm.CodeCorrupt { // the reader continues with the next segment
			excerpt, err = r.Next()
		}
		if err != nil || excerpt.Start == excerpt.End {
			return nil, mark{}, err
		}
		return excerpt.Data, mark{uint64(excerpt.End), crm.ChainHash(excerpt.Root[:])}, nil
	}
}
