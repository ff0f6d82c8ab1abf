package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/atomicfile"
	"github.com/tradepost-crm/tradepost/internal/auth"
	"github.com/tradepost-crm/tradepost/internal/blob/s3blob"
	"github.com/tradepost-crm/tradepost/master/fsm"
	"github.com/tradepost-crm/tradepost/server/config"
	"github.com/tradepost-crm/tradepost/store"
)

// A master's files are replaced atomically, even if the process or the machine crashes.
//
// The new files are built in StagingDir, which is renamed to CommittedDir when they are complete. Until
// then the old files are valid. After that, the next process to open the node moves the new files into
// place. This takes several steps because the old files are kept; the state of the directory shows which
// steps remain.
const (
	StagingDir   = "restoring"
	CommittedDir = "restored"
	swapFile     = "exchange.json" // in CommittedDir; contains a Swap
)

// A Swap is the replacement of a master's files by a restore or promotion.
type Swap struct {
	Restored                      // PreviousDir is relative to the data directory until the swap is finished
	BackupSHA256 string           `json:"backup,omitempty"` // SHA-256 of the backup's database; "" for a promotion
	Bucket       *s3blob.Settings `json:"bucket,omitempty"` // where the file content was restored to; nil if it stays where it is
}

// Result returns the result of the restore or promotion, or the zero value if sw is nil.
func (sw *Swap) Result() Restored {
	if sw == nil {
		return Restored{}
	}
	return sw.Restored
}

// Apply durably marks the files in StagingDir as the node's current files.
func (sw *Swap) Apply(s config.Settings, env config.Env) error {
	sw.PreviousDir = "before-" + env.Now().UTC().Format("20060102-150405")
	for PathExists(s.Path(sw.PreviousDir)) {
		sw.PreviousDir += "+"
	}
	data, err := json.Marshal(sw)
	if err != nil {
		return err
	}
	if err := atomicfile.Write(s.Path(StagingDir, swapFile), data, 0o600); err != nil {
		return err
	}
	if err := errors.Join(ChownToDirOwner(s, StagingDir), atomicfile.SyncDir(s.Path(StagingDir, "raft"))); err != nil {
		return err
	}
	return errors.Join(os.Rename(s.Path(StagingDir), s.Path(CommittedDir)), atomicfile.SyncDir(s.Dir))
}

// Steps returns the remaining steps of the swap that was committed in s.Dir, in order. If the process
// stops after any step, the next call returns the rest. The node's identity files are kept.
func (sw *Swap) Steps(s config.Settings) (steps []func() error) {
	step := func(do func() error) { steps = append(steps, do) }
	addRename := func(from, to string) { step(func() error { return os.Rename(from, to) }) }
	step(func() error {
		return errors.Join(os.MkdirAll(s.Path(sw.PreviousDir), 0o700), ChownToDirOwner(s, sw.PreviousDir))
	})
	segments := store.LogPaths("master.db")
	// The restored files have no equivalent of these, so they are only moved aside.
	for _, name := range []string{"quarantined", "incoming.db", segments[0], segments[1]} {
		if PathExists(s.Path(name)) {
			addRename(s.Path(name), s.Path(sw.PreviousDir, name))
		}
	}
	for _, name := range []string{"raft", "master.db"} {
		if !PathExists(s.Path(CommittedDir, name)) {
			continue // already moved into place
		}
		if PathExists(s.Path(name)) {
			addRename(s.Path(name), s.Path(sw.PreviousDir, name))
		}
		addRename(s.Path(CommittedDir, name), s.Path(name))
	}
	if PathExists(s.Path(CommittedDir, BlobsDir)) { // the content that only the previous database needs
		addRename(s.Path(CommittedDir, BlobsDir), s.Path(sw.PreviousDir, BlobsDir))
	}
	if sw.Bucket != nil {
		step(func() error {
			return errors.Join(RemoveIfExists(s.Path(BucketFile)), SaveBucket(s.Dir, *sw.Bucket), ChownExisting(s.Dir, BucketFile))
		})
	}
	step(func() error {
		return errors.Join(atomicfile.SyncDir(s.Path(sw.PreviousDir)), atomicfile.SyncDir(s.Dir))
	})
	step(func() error { return clearBootstrap(s) })
	step(func() error { return os.Rename(s.Path(CommittedDir), s.Path(StagingDir)) })
	step(func() error { return errors.Join(os.RemoveAll(s.Path(StagingDir)), atomicfile.SyncDir(s.Dir)) })
	return steps
}

// clearBootstrap records that the node has an existing cluster and must not bootstrap a new one.
func clearBootstrap(s config.Settings) error {
	id, err := ReadIdentity(s.Dir)
	if err != nil || !id.Bootstrap {
		return err
	}
	id.Bootstrap = false
	return errors.Join(WriteIdentity(s.Dir, id), ChownToDirOwner(s, "node.json"))
}

// FinishSwap moves the files of a committed restore or promotion into place. It returns nil if no swap is
// pending.
func FinishSwap(s config.Settings) (*Swap, error) {
	if !PathExists(s.Path(CommittedDir)) {
		return nil, nil
	}
	sw := new(Swap)
	data, err := os.ReadFile(s.Path(CommittedDir, swapFile))
	if err == nil {
		err = json.Unmarshal(data, sw)
	}
	if err != nil {
		return nil, fmt.Errorf("read the restore metadata in %s: %w", s.Path(CommittedDir), err)
	}
	for _, step := range sw.Steps(s) {
		if err := step(); err != nil {
			return nil, fmt.Errorf("move the restored files in %s into place: %w; repeat the command to continue", s.Dir, err)
		}
	}
	sw.PreviousDir = s.Path(sw.PreviousDir)
	// The removal succeeds only if the directory is empty, meaning that there were no previous files.
	if os.Remove(sw.PreviousDir) == nil {
		sw.PreviousDir = ""
	}
	return sw, nil
}

// Acquire returns the identity of the node in s.Dir. For a master, it also locks the directory until
// release is called, and finishes or discards an interrupted restore or promotion.
func Acquire(s config.Settings, env config.Env) (id Identity, release func(), err error) {
	if id, err = ReadIdentity(s.Dir); err != nil || id.Role != auth.RoleMaster {
		return id, func() {}, err
	}
	if release, err = Lock("open node", s.Dir); err != nil {
		return id, nil, err
	}
	sw, err := FinishSwap(s)
	if err == nil {
		err = os.RemoveAll(s.Path(StagingDir))
	}
	if err != nil {
		release()
		return id, nil, err
	}
	if sw != nil {
		id.Bootstrap = false
		env.Logger.Warn("finished an interrupted restore or promotion; this is now the only master",
			"timeline", sw.Timeline, "previous_timeline", sw.Parent, "rev", sw.Rev,
			"removed", sw.Removed, "old_files", sw.PreviousDir)
	}
	return id, release, nil
}

// Restored is the result of a restore or a promotion.
type Restored struct {
	fsm.Restored
	CreatedAt    time.Time      `json:"created_at,omitzero"`     // when the backup was created; zero for a promotion
	ErasedAgain  int            `json:"erased_again"`            // number of persons who were erased after the backup, and now again
	Files        int            `json:"files"`                   // number of files whose content was restored
	MissingFiles []crm.RecordID `json:"missing_files,omitempty"` // the records whose content is missing or corrupt in the backup
	AuditError   string         `json:"audit_error,omitempty"`   // why some audit entries were not restored
	PreviousDir  string         `json:"previous_dir,omitempty"`  // where the previous files were moved; "" if there were none
}
