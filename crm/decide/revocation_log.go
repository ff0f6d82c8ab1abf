package decide

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/revocation"
)

// A revocationLog maintains the revocation records of one decision. Each is written in the same revision as the change
// that it describes, so a node that has seen the change can prove it.
type revocationLog struct {
	*decider
	key      revocation.Key
	enforced []string // what the decision has revoked again, for the alert
	optedOut bool     // the decision has repeated an opt-out
}

// logRevocations signs the revocations that the mutation makes, and updates those that it lifts. An edit from before a
// restore first loses what was revoked without its author's knowledge.
func logRevocations(d *decider) error {
	l := revocationLog{decider: d, key: d.env.Business.RevocationKey()}
	predatesRestore := !d.env.AtMaster && len(d.env.Lineage.Forks) > 0 && d.m.Timeline != d.env.Lineage.Timeline
	if !predatesRestore && l.key == nil {
		return nil
	}
	for before, after := range (&Draft{d}).Changes() {
		e := d.Schema().EntityByID(after.Entity)
		if e == nil || !revocation.Affects(e, before, after) {
			continue
		}
		if predatesRestore {
			if err := l.enforceUnseen(before == nil, after); err != nil {
				return err
			}
		}
		if l.key != nil {
			if err := cmp.Or(l.lift(e, before, after), l.add(e, before, after)); err != nil {
				return err
			}
		}
	}
	return l.finish()
}

// finish completes the revocations that the decision has repeated.
func (l *revocationLog) finish() error {
	l.alert()
	if !l.optedOut {
		return nil
	}
	return l.env.Business.DeriveFromOptOuts(&Draft{l.decider})
}

func (l *revocationLog) lift(e *crm.Entity, before, after *crm.Record) error {
	if before == nil {
		return nil
	}
	subject := after.ID
	if revocation.IsBlockEntity(e) {
		subject = l.key.BlockSubject(after.ID)
	}
	known, err := revocation.About(l.View, subject)
	for _, v := range known {
		if v.Entity == e.ID && (v.Block != nil || v.Forbids(e, after) || after.Deleted && v.ChangesEmail(e)) {
			err = cmp.Or(err, l.save(v.Allowing(e, after)))
		}
	}
	return err
}

func (l *revocationLog) add(e *crm.Entity, before, after *crm.Record) error {
	made := revocation.Between(l.Schema(), before, after)
	// An imported list can be too long to send to every branch, and can be imported again.
	if revocation.IsBlockEntity(e) && !(&Draft{l.decider}).IsImport() {
		var err error
		if made, err = l.key.Block(e, after); err != nil {
			return err
		}
	}
	if len(made) > 0 && l.isReplacedAuthenticator(after) {
		// A restore loses the new authenticator app, and the password alone must not sign the user in. deleteAgain
		// removes the passwords in the backup; these statements remove one that a branch resends.
		credentials, err := l.credentialsOf(after.Value(crm.CredentialUser).Str())
		if err != nil {
			return err
		}
		for _, r := range credentials {
			if r.Value(crm.CredentialKind).Str() == "password" && !crm.IsCredentialCopy(r) {
				made = append(made, revocation.Revocation{Term: revocation.Term{Entity: r.Entity, Record: r.ID}})
			}
		}
	}
	for _, v := range made {
		if v.Timeline, v.Rev = l.env.Lineage.Timeline, l.env.Rev; !l.env.AtMaster {
			v.Branch = l.m.Node
		}
		if err := l.save(v); err != nil {
			return err
		}
	}
	return nil
}

func (l *revocationLog) isReplacedAuthenticator(deleted *crm.Record) bool {
	isAuthenticator := func(r *crm.Record) bool {
		return r.Entity == crm.EntityCredential && r.Value(crm.CredentialKind).Str() == "totp"
	}
	return isAuthenticator(deleted) &&
		slices.ContainsFunc(l.written, func(r *crm.Record) bool { return isAuthenticator(r) && !r.Deleted })
}

func (l *revocationLog) credentialsOf(user string) ([]*crm.Record, error) {
	return (&credentialPlacer{decider: l.decider}).credentialsOf(user)
}

func (l *revocationLog) save(v revocation.Revocation) error {
	statement, err := l.key.Sign(v)
	if err != nil {
		return err
	}
	_, err = l.putShared(crm.EntityRevocation, v.ID(), []crm.Input{
		{Field: crm.RevocationStatement, Value: crm.TextValue(statement)},
		{Field: crm.RevocationSubjects, Value: v.Subjects()},
	})
	return err
}

// putShared sets derived values in a record of the shared territory, which it creates or restores if necessary.
func (l *revocationLog) putShared(e crm.EntityID, id crm.RecordID, cells []crm.Input) (*crm.Record, error) {
	old, err := l.record(e, id)
	if err != nil {
		return nil, err
	}
	r := l.edit(cmp.Or(old, &crm.Record{Entity: e, ID: id, Territory: crm.Shared}))
	if old == nil {
		l.originals[len(l.originals)-1] = nil
		l.setDerived(r, crm.FieldCreatedAt, crm.InstantMillis(l.env.HLC.Millis()))
	}
	if old == nil || old.Deleted {
		r.Deleted, r.Entered = false, l.env.Rev
	}
	for _, c := range cells {
		l.setDerived(r, c.Field, c.Value)
	}
	return r, nil
}
