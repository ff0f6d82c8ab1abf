package recovery

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// A DrillRow compares a territory in a backup with what the restored master serves of it. A digest is
// the SHA-256 of the live records in hex, "" if there are none. Those of nodes and join tokens are left
// out, because a restore changes them on purpose.
type DrillRow struct {
	Territory string `json:"territory"`
	Records   int    `json:"records"` // in the backup
	Backup    string `json:"backup"`
	Restored  string `json:"restored"`
}

// Drill restores the backup into a scratch cluster of one master, has that elect itself and decide an
// edit, and compares every territory. The master has no port and calls nobody: a branch that met it
// would follow it. Errors are those of [Restore], and of code corrupt if a digest differs.
func (u *Unpacked) Drill(ctx context.Context, env config.Env) (rows []DrillRow, err error) {
	env = env.WithDefaults()
	s := config.Default()
	s.Dir = u.Dir
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil {
		return nil, err
	}
	if err := datadir.Remove(s.Path(datadir.ErasedFile)); err != nil { // erasing again may change records, and nobody is served here
		return nil, err
	}
	if _, err := Restore(ctx, s, u.Snapshot, env); err != nil {
		return nil, err
	}
	err = isolated(ctx, s, id, s.Dir, env, func(m *master.Master) error {
		if _, err := m.CreateToken(ctx, "admin", id.Site, auth.RoleMaster, time.Minute); err != nil {
			return fmt.Errorf("drill: the restored master decides no edit: %w", err)
		}
		_, err := m.Read(ctx, crm.Demand{Level: crm.Leader}, func(r *store.Reader) (err error) {
			rows, err = CompareSnapshot(u.Snapshot, r)
			return err
		})
		return err
	})
	return rows, err
}

// CompareSnapshot compares the records of a snapshot file with those of a reader.
func CompareSnapshot(snapshot string, r *store.Reader) (rows []DrillRow, err error) {
	want, err := digestsIn(snapshot)
	if err != nil {
		return nil, err
	}
	got, err := digestsOf(r.Schema(), r.Scan)
	if err != nil {
		return nil, err
	}
	either := maps.Clone(got)
	maps.Copy(either, want)
	for _, t := range slices.Sorted(maps.Keys(either)) {
		row := DrillRow{Territory: t, Records: want[t].records, Backup: want[t].String(), Restored: got[t].String()}
		if row.Backup != row.Restored {
			return nil, &crm.Error{Code: crm.CodeCorrupt, Op: "drill", Item: "territory " + t,
				Message: fmt.Sprintf("the backup has %d records with digest %.16s, the restored master %d with %.16s; keep the backup, and report this", row.Records, row.Backup, got[t].records, row.Restored)}
		}
		rows = append(rows, row)
	}
	return rows, nil
}

type recordDigest struct {
	sum     hash.Hash
	records int
}

func (d recordDigest) String() string {
	if d.sum == nil {
		return ""
	}
	return hex.EncodeToString(d.sum.Sum(nil))
}

func digestsIn(snapshot string) (out map[string]recordDigest, err error) {
	db, err := store.Open(snapshot, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer db.Close() // read-only: there is nothing to lose
	err = db.View(func(tx *store.Tx) error {
		out, err = digestsOf(tx.Schema(), func(e *crm.Entity) iter.Seq2[*crm.Record, error] { return tx.Scan(e.ID) })
		return err
	})
	return out, err
}

// digestsOf hashes the records themselves, by the code of their territory: the digests that a store
// keeps are copied by a restore, and would be equal whatever became of the records.
func digestsOf(schema *crm.Schema, scan func(*crm.Entity) iter.Seq2[*crm.Record, error]) (map[string]recordDigest, error) {
	codes := map[crm.TerritoryID]string{crm.Shared: "shared", crm.HeadOffice: "headoffice"}
	for rec, err := range scan(schema.EntityByID(crm.EntityTerritory)) {
		if err != nil {
			return nil, err
		}
		codes[crm.TerritoryID(rec.Value(crm.TerritoryNumber).Int())] = rec.Value(crm.TerritoryCode).Str()
	}
	out := map[string]recordDigest{}
	var b []byte
	for _, e := range schema.Entities {
		if e.ID == crm.EntityNode || e.ID == crm.EntityJoinToken {
			continue
		}
		for rec, err := range scan(e) {
			if err != nil {
				return nil, err
			}
			d := out[codes[rec.Territory]]
			if d.records++; d.sum == nil {
				d.sum = sha256.New()
			}
			b = crm.AppendRecord(append(binary.AppendUvarint(b[:0], uint64(e.ID)), rec.ID[:]...), rec)
			d.sum.Write(b)
			out[codes[rec.Territory]] = d
		}
	}
	return out, nil
}
