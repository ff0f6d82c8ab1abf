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

	"github.com/tradepost-crm/tradepost/app/privacy"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/fieldcrypt"
	"github.com/tradepost-crm/tradepost/master"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/server/datadir"
	"github.com/tradepost-crm/tradepost/store"
)

// A DrillRow compares one territory in a backup with the same territory on the restored master. A digest
// is the hex SHA-256 of the live records, or "" if there are none. Node and join token records are
// excluded, because a restore changes them deliberately.
type DrillRow struct {
	Territory      string `json:"territory"`
	Records        int    `json:"records"` // in the backup
	BackupDigest   string `json:"backup"`
	RestoredDigest string `json:"restored"`
}

// A DrillResult is the result of a drill that passed.
type DrillResult struct {
	Territories     []DrillRow `json:"territories"`
	DecryptedValues int        `json:"decrypted_values"`
}

// Drill restores the backup into a scratch cluster of one master, waits for it to become the leader and
// commit an edit, compares every territory, and decrypts every encrypted value with the backup's
// keys. The master has no network access, because a replica that connected to it would treat it as the
// restored cluster and switch to its timeline.
//
// Errors: those of [Restore], corrupt if a digest or a file differs, and backup_keys_missing or decryption_failed if a
// value cannot be decrypted.
func (u *UnpackedBackup) Drill(ctx context.Context, env config.Env) (result DrillResult, err error) {
	env = env.WithDefaults()
	s := config.Default()
	s.Dir = u.Dir
	id, err := datadir.ReadIdentity(s.Dir)
	if err != nil {
		return result, err
	}
	// Reapplying erasures could change the digests. Skipping them is safe because this master serves no users.
	if err := datadir.RemoveIfExists(s.Path(datadir.ErasedFile)); err != nil {
		return result, err
	}
	if err := u.VerifyFiles(ctx); err != nil { // not stored, so that a drill needs no space for them
		return result, err
	}
	if err := u.restoreAudit(s, id.Node); err != nil {
		return result, err
	}
	if _, err := Restore(ctx, s, u.Snapshot, env); err != nil {
		return result, err
	}
	err = runIsolated(ctx, s, id, s.Dir, env, func(m *master.Master) error {
		if _, err := m.CreateToken(ctx, "admin", id.Site, auth.RoleMaster, time.Minute); err != nil {
			return fmt.Errorf("drill: the restored master failed to commit an edit: %w", err)
		}
		_, err := m.Read(ctx, crm.Consistency{Level: crm.Leader}, func(r *store.Reader) (err error) {
			result.Territories, err = CompareSnapshot(u.Snapshot, r)
			return err
		})
		if err == nil {
			result.DecryptedValues, err = decryptAll(ctx, m, u.Keys)
		}
		return err
	})
	return result, err
}

// decryptAll decrypts all of the master's encrypted values, and returns their number.
func decryptAll(ctx context.Context, m *master.Master, ring *fieldcrypt.Ring) (int, error) {
	report, err := privacy.VerifyEncrypted(ctx, m.Read, ring)
	switch {
	case err != nil:
		return 0, err
	case len(report.Missing) > 0:
		return 0, missingKeysError("drill", report)
	case report.Corrupt > 0:
		return 0, &crm.Error{Code: fieldcrypt.CodeDecryptionFailed, Op: "drill", Item: report.FirstCorrupt,
			Message: fmt.Sprintf("the encrypted value is corrupt (%d in total); "+
				"run `tradepost node check` on a master, enter the values again, and create a new backup",
				report.Corrupt)}
	}
	return report.Decrypted, nil
}

// CompareSnapshot compares the records of a snapshot file with those of a reader.
func CompareSnapshot(snapshot string, r *store.Reader) (rows []DrillRow, err error) {
	want, err := snapshotDigests(snapshot)
	if err != nil {
		return nil, err
	}
	got, err := digestsOf(r.Schema(), r.Scan)
	if err != nil {
		return nil, err
	}
	territories := maps.Clone(got)
	maps.Copy(territories, want)
	for _, t := range slices.Sorted(maps.Keys(territories)) {
		row := DrillRow{Territory: t, Records: want[t].records, BackupDigest: want[t].String(), RestoredDigest: got[t].String()}
		if row.BackupDigest != row.RestoredDigest {
			return nil, &crm.Error{Code: crm.CodeCorrupt, Op: "drill", Item: "territory " + t,
				Message: fmt.Sprintf("the backup has %d records with digest %.16s, "+
					"but the restored master has %d with digest %.16s; keep the backup and report this as a bug",
					row.Records, row.BackupDigest, got[t].records, row.RestoredDigest)}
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

func snapshotDigests(snapshot string) (out map[string]recordDigest, err error) {
	db, err := store.Open(snapshot, store.Options{ReadOnly: true})
	if err != nil {
		return nil, err
	}
	defer db.Close() // read-only, so a close error loses nothing
	err = db.View(func(tx *store.Tx) error {
		out, err = digestsOf(tx.Schema(), func(e *crm.Entity) iter.Seq2[*crm.Record, error] { return tx.Scan(e.ID) })
		return err
	})
	return out, err
}

// digestsOf hashes the records, grouped by territory code. It does not use the store's own digests,
// because a restore copies them and they would match even if the records differed.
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
