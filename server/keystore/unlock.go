package keystore

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/identity"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/internal/audit"
	"github.com/tradepost-crm/tradepost/internal/fscrypt"
)

// Codes of node problems.
const (
	CodeLocked   crm.Code = "keys_locked"    // someone must unlock the keys
	CodeNotSaved crm.Code = "keys_not_saved" // the sealed keys are out of date
)

var (
	errWrongPassword = &crm.Error{Code: crm.CodeUnauthorized, Op: "unlock",
		Message: "incorrect email address or password, or this user is not a manager of this site"}
	errWrongKey = &crm.Error{Code: fscrypt.CodeInvalidKey, Op: "unlock",
		Message: "wrong unlock key: check the order of its groups, and the lock ID"}
	errTooManyAttempts = &crm.Error{Code: identity.CodeTooManyAttempts, Op: "unlock",
		Message: "too many failed attempts: wait 15 seconds and try again"}
)

// Unlock unlocks the keys and the encrypted directory for the client at an IP address, and audits the attempt. It does
// nothing if neither is locked. A refusal has code unauthorized, unlock_key_invalid or too_many_attempts.
func (s *Store) Unlock(ctx context.Context, address string, in api.UnlockRequest) (err error) {
	if !s.Status().Locked {
		return nil
	}
	allowed := func(key string) bool { return s.throttle.Take(key, s.env.Now()) == 0 }
	method, email := "password", strings.TrimSpace(in.Email)
	if in.UnlockKey != "" {
		method, email = "unlock key", ""
	}
	isUsers := func(slot passwordSlot) bool { return slot.Login == loginOf(slot.User, email) }
	if !allowed(identity.Subnet(address)) || in.UnlockKey == "" && !allowed(loginOf(crm.RecordID{}, email)) {
		if allowed("audit") { // only a sample, so that anonymous clients cannot fill the audit log
			_, slot := s.findSlot(isUsers)
			s.record(method+" from "+address, slot.User, email, errTooManyAttempts)
		}
		return errTooManyAttempts
	}
	s.Refresh(ctx)
	f, slot := s.findSlot(isUsers)
	if in.UnlockKey != "" {
		err = s.unlockWithKey(in.UnlockKey)
	} else {
		err = s.unlockWithPassword(ctx, f, slot, in.Password)
	}
	if s.record(method+" from "+address, slot.User, email, err); err == nil {
		s.Refresh(ctx)
	}
	return err
}

// UnlockAtSignIn unlocks the keys if they are sealed for the user's password, which the caller has verified.
func (s *Store) UnlockAtSignIn(ctx context.Context, user identity.User, password string) {
	f, slot := s.findSlot(func(slot passwordSlot) bool { return slot.User == user.ID })
	if s.Locked() && slot.Hash != "" {
		s.record("password at sign-in", user.ID, user.Email, s.unlockWithPassword(ctx, f, slot, password))
	}
}

// findSlot returns the zero slot if none matches.
func (s *Store) findSlot(match func(passwordSlot) bool) (*file, passwordSlot) {
	if f := s.file.Load(); f != nil {
		if i := slices.IndexFunc(f.Passwords, match); i >= 0 {
			return f, f.Passwords[i]
		}
	}
	return nil, passwordSlot{}
}

// unlockWithPassword takes as long for the zero slot as for a real one.
func (s *Store) unlockWithPassword(ctx context.Context, f *file, slot passwordSlot, password string) error {
	privateKey, err := s.env.Passwords.PrivateKey(ctx, password, slot.Hash)
	if err != nil {
		return err
	}
	if privateKey == nil {
		return errWrongPassword
	}
	fileKey, err := unwrap(privateKey, slot.FileKey)
	if err != nil {
		return s.corrupt(err)
	}
	return s.install(f, fileKey)
}

func (s *Store) unlockWithKey(text string) error {
	key, err := fscrypt.ParseKey(text)
	if err != nil {
		return err
	}
	privateKey, err := privateKeyOf(key[:])
	if err != nil {
		return err
	}
	var result error = errWrongKey
	if dir := s.lockedDir(); dir != nil { // it must open even if the file is lost
		result = dir.Unlock(key)
	}
	if f := s.file.Load(); f != nil && f.UnlockKey != nil {
		if fileKey, err := unwrap(privateKey, f.UnlockKey.FileKey); err == nil {
			return s.install(f, fileKey)
		}
	}
	return result
}

// MarkDisclosed makes the node replace the unlock key of its encrypted directory, if it has one, because a user can
// see the lock ID and ask for that key. Call it before the node runs.
func (s *Store) MarkDisclosed() {
	dir, err := fscrypt.Find(s.dir, writePrivate)
	if dir != nil {
		err = dir.MarkDisclosed()
	}
	if err != nil { // a full disk must not keep the node locked
		s.env.Logger.Warn("failed to schedule the rotation of the disk key", "error", err)
	}
}

func (s *Store) unlockWithTPM() {
	f := s.file.Load()
	if f == nil || f.TPM == nil || s.tpm == "" {
		return
	}
	fileKey, err := s.tpm.Unseal(f.TPM)
	if err == nil {
		err = s.install(f, fileKey)
	}
	if failedBefore := s.tpmFailed.Swap(err != nil); err == nil || !failedBefore {
		s.record("TPM", crm.RecordID{}, "", err)
	}
}

// RetryTPM tries a TPM that has failed again. If it works now, it unlocks the keys, or the next Save uses it.
func (s *Store) RetryTPM() {
	if !s.tpmFailed.Load() {
		return
	}
	if s.Locked() {
		s.unlockWithTPM()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := s.tpm.Seal([]byte{0}); err == nil {
		s.saved = version{}
	}
}

// install loads the keys of f, and unlocks the encrypted directory.
func (s *Store) install(f *file, fileKey []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	c, err := f.decrypt(fileKey)
	if err == nil && s.Locked() {
		err = errors.Join(s.Gossip.Restore(c.Gossip), s.Fields.Restore(c.Fields))
	}
	if err != nil {
		return s.corrupt(err)
	}
	s.locked.Store(false)
	if dir := s.lockedDir(); dir != nil {
		return dir.UnlockWithDirectoryKey(c.Directory)
	}
	return nil
}

func (s *Store) corrupt(err error) error {
	const message = "the sealed keys are damaged; connect this node to head office to replace them"
	return &crm.Error{Code: crm.CodeCorrupt, Op: "unlock", Item: s.path, Message: message, Err: err}
}

// maxUnaudited limits the failed attempts that wait in memory for the audit log.
const maxUnaudited = 10_000

// record logs and audits an attempt. A failed one has no actor, but names the user, if there is one.
func (s *Store) record(method string, user crm.RecordID, email string, err error) {
	entry := audit.Entry{Time: s.env.Now(), Actor: email, Kind: app.KindSession, Action: "keys.unlock", Reason: method}
	if !user.IsZero() {
		entry.Records = []audit.Record{{Entity: "user", ID: user}}
	}
	if err == nil {
		s.env.Logger.Info("unlocked the keys", "method", method)
	} else {
		entry.Actor, entry.Outcome = "", string(crm.CodeOf(err))
		s.env.Logger.Warn("failed to unlock the keys", "method", method, "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil || len(s.unaudited) < maxUnaudited {
		s.unaudited = append(s.unaudited, entry)
	}
	s.flushAudit()
}

// SetAudit writes past and future attempts to log, which cannot be opened before an encrypted directory is unlocked.
// now is the node's clock, which stays plausible while the system clock is wrong.
func (s *Store) SetAudit(log *audit.Log, now func() time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, entry := range s.unaudited {
		s.unaudited[i].Reason += ", while starting, at " + entry.Time.UTC().Format(time.RFC3339)
	}
	s.audit = func(entry audit.Entry) error {
		entry.Time = now()
		return log.Add(entry)
	}
	s.flushAudit()
}

func (s *Store) flushAudit() {
	for s.audit != nil && len(s.unaudited) > 0 && s.audit(s.unaudited[0]) == nil {
		s.unaudited = s.unaudited[1:]
	}
}
