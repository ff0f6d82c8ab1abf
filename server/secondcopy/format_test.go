package secondcopy

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// FuzzReadEdits puts the input at each layer of a file, because a fuzzer cannot guess checksums or signatures.
func FuzzReadEdits(f *testing.F) {
	const node = 2
	ca, key := must(auth.NewCA("acme", time.Now(), rand.Reader)), must(auth.NewKey())
	id := auth.Identity{Cluster: "acme", Role: auth.RoleReplica, Site: "lisbon", Node: node}
	cert := must(auth.NewNodeCert(must(ca.Sign(must(auth.NewCSR(key)), id, time.Now(), time.Hour)), key))
	s := must(newSealer(cert, ca.Cert))
	header := s.header(kindEdits)
	signed := func(data []byte) []byte { return slices.Concat(header, must(s.seal(kindEdits, mark{}, data))) }
	read := func(t testing.TB, file []byte) (edits []edit) {
		o, err := newOpener(bytes.NewReader(file), ca)
		if err == nil {
			err = eachEdit(o, func(e edit) error { edits = append(edits, e); return nil })
		}
		if err != nil && !errors.Is(err, errDamaged) && !errors.Is(err, errForged) {
			t.Fatalf("got %v, want a damaged or forged copy", err)
		}
		return edits
	}
	encode := func(n crm.NodeID, seqs ...crm.Seq) []byte {
		data := binary.AppendVarint(nil, -5)
		for _, seq := range seqs {
			op := crm.Op{Kind: crm.OpDelete, Entity: crm.EntityReview, Record: crm.RecordID{1}}
			raw := crm.AppendMutation(nil, &crm.Mutation{Node: n, Seq: seq, Actor: "ana", Ops: []crm.Op{op}})
			data = append(binary.AppendUvarint(data, uint64(len(raw))), raw...)
		}
		return data
	}
	valid := encode(node, 1, 2)
	if got := read(f, signed(valid)); len(got) != 2 {
		f.Fatalf("got %d edits of a valid file, want 2", len(got))
	}
	unsigned := signed(valid)[len(header)+8:]
	clear(unsigned[markSize+1:][:unsigned[markSize]])
	for _, seed := range [][]byte{nil, valid, valid[:9], encode(node, 2, 2), encode(node+1, 1), header, header[8:], unsigned} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, file := range [][]byte{data, encodeFrame(data), slices.Concat(header, data), slices.Concat(header, encodeFrame(data))} {
			if len(read(t, file)) > 0 {
				t.Fatal("got edits that the node did not sign")
			}
		}
		last := crm.Seq(0)
		for _, e := range read(t, signed(data)) {
			if e.Node != node || e.Seq <= last {
				t.Fatalf("got edit %d of node %d after edit %d", e.Seq, e.Node, last)
			}
			last = e.Seq
		}
	})
}
