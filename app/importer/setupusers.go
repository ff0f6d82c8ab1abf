package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/importer/preset"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// Limits on the users of an archive. Its list of users may include the customers who use a portal.
const (
	maxOwners      = 10_000
	maxListedUsers = 100_000
)

// placeholderDomain is for users whose address is unknown. No mail reaches it (RFC 2606).
const placeholderDomain = "imported.invalid"

// A sourceUser is a user of the other system.
type sourceUser struct {
	key, name, email, login, active, title, department string

	file   string // that lists it, if any
	isNew  bool
	wanted bool // it is staff, or owns a record
	id     crm.RecordID
}

// A userPlan finds or creates a user for each owner.
type userPlan struct {
	users      []*sourceUser
	names      map[string]string      // by the text that identifies an owner; "" for an ID without a name
	owners     map[string]*sourceUser // by the same text
	hasUnknown bool                   // some owner is neither in the archive nor at the node
}

func newUserPlan() *userPlan {
	return &userPlan{names: map[string]string{}, owners: map[string]*sourceUser{}}
}

func tooManyUsersError(limit int) error {
	return &crm.Error{Code: crm.CodeTooLarge, Message: fmt.Sprintf("the archive has more than %d users; import it in parts", limit)}
}

func (p *userPlan) addListed(get func(string) string, file string, isStaff bool) error {
	if len(p.users) == maxListedUsers {
		return tooManyUsersError(maxListedUsers)
	}
	u := &sourceUser{key: retain(get("external_id")), email: retain(get("email")), login: retain(get("login")),
		active: retain(get("active")), title: retain(get("title")), department: retain(get("department")),
		file: file, wanted: isStaff}
	if u.name = cmp.Or(retain(get("name")), u.email, u.key); u.name != "" {
		p.users = append(p.users, u)
	}
	return nil
}

func (p *userPlan) addOwner(text, name string) error {
	if _, known := p.names[text]; known || text == "" || len(text) > maxSurveyText {
		return nil
	}
	if p.names[retain(text)] = retain(name); len(p.names) > maxOwners {
		return tooManyUsersError(maxOwners)
	}
	return nil
}

func isEmail(s string) bool {
	v, err := (&crm.Field{Kind: crm.Email}).ParseText(s)
	return err == nil && !v.IsNull()
}

// A userIndex finds users by key, email address and name.
type userIndex map[[2]string][]*sourceUser

func (x userIndex) add(u *sourceUser) {
	for _, k := range [][2]string{{"key", u.key}, {"email", crm.FoldCase(u.email)}, {"name", crm.FoldCase(u.name)}} {
		if k[1] != "" {
			x[k] = append(x[k], u)
		}
	}
}

func (x userIndex) byKey(key string) *sourceUser { return cmp.Or(x[[2]string{"key", key}]...) }

func (x userIndex) byEmail(email string) *sourceUser {
	return cmp.Or(x[[2]string{"email", crm.FoldCase(email)}]...)
}

// byName returns nil if several users have the name.
func (x userIndex) byName(name string) *sourceUser {
	if users := x[[2]string{"name", crm.FoldCase(name)}]; len(users) == 1 {
		return users[0]
	}
	return nil
}

// plan gives each wanted user an ID, and adds the new ones to the setup. They have no role and no way to sign in.
// earlier has the settings that the job may have created before it was interrupted.
func (p *userPlan) plan(rd *store.Reader, d *planDraft, system *preset.Preset, earlier []api.PlannedSetting) {
	e, local := rd.FullSchema().EntityByID(catalog.User), userIndex{}
	emails := map[crm.RecordID]string{}
	for rec, err := range rd.Scan(e) {
		if d.fail(err); err != nil {
			return
		}
		row := e.Row(rec)
		emails[rec.ID] = row.Text(field.Email)
		local.add(&sourceUser{key: row.Text(field.ExternalID), name: row.Text(field.Name), email: row.Text(field.Email), id: rec.ID})
	}
	slices.SortStableFunc(p.users, func(a, b *sourceUser) int { return b.claim(local) - a.claim(local) })
	listed := p.matchOwners(local, system)
	p.users = slices.DeleteFunc(p.users, func(u *sourceUser) bool { return !u.wanted })
	if len(p.users) > maxOwners {
		d.fail(tooManyUsersError(maxOwners))
		return
	}
	for _, u := range p.users {
		id, exists := d.findSetting(rd, e.ID, crm.ImportedID("user", system.Name, cmp.Or(u.key, crm.FoldCase(u.name))))
		if same := local.byKey(u.key); same != nil && !exists {
			id, exists = same.id, true
		}
		if !exists && listed.byName(u.name) == u { // an earlier export may have had only the name
			if named, ok := d.findSetting(rd, e.ID, crm.ImportedID("user", system.Name, crm.FoldCase(u.name))); ok {
				id, exists = named, true
			}
		}
		for _, subject := range []string{u.name, u.name + " " + u.key} {
			d.settle("user_email", subject, cmp.Or(emails[id], u.email))
		}
		if u.id = id; exists {
			u.isNew = slices.Contains(earlier, api.PlannedSetting{Kind: "user", Name: u.name, Detail: emails[id]})
			continue
		}
		if first := listed.byEmail(u.email); !isEmail(u.email) || !strings.EqualFold(first.name, u.name) {
			u.email = u.askEmail(d, local, listed)
		}
		if same := local.byEmail(u.email); same != nil {
			if u.id = same.id; same.key == "" && u.key != "" && !same.isNew {
				same.key = u.key
				d.fail(d.setup.addUserKey(rd, same))
			}
			continue
		}
		if slices.ContainsFunc(d.setup.records, func(r setupRecord) bool { return r.op.Record == id }) { // a repeated row
			continue
		}
		u.isNew = true
		local.add(u)
		d.addRecord(api.PlannedSetting{Kind: "user", Name: u.name, Detail: u.email}, e, id, map[string]string{
			"external_id": u.key, "name": u.name, "email": u.email, "active": u.active, "title": u.title, "department": u.department})
	}
}

func (s *setup) addUserKey(rd *store.Reader, u *sourceUser) error {
	rec, err := rd.Record(catalog.User, u.id)
	if rec == nil || rd.Restricted() {
		return err
	}
	key := rd.Schema().EntityByID(catalog.User).Input(field.ExternalID, crm.TextValue(u.key))
	op := crm.Op{Kind: crm.OpPatch, Entity: catalog.User, Record: u.id, BaseVersion: rd.Version(rec), Cells: []crm.Input{key}}
	s.userKeys = append(s.userKeys, op)
	return nil
}

// claim ranks the users who share an email address. The highest keeps it.
func (u *sourceUser) claim(local userIndex) (rank int) {
	existing := local.byEmail(u.email)
	active, _ := (&crm.Field{Kind: crm.Bool}).ParseText(u.active) // addRecord reports an invalid value
	mailbox, _, _ := strings.Cut(crm.FoldText(u.email), "@")
	isNamed := slices.ContainsFunc(strings.Fields(crm.FoldText(u.name)), func(word string) bool { return strings.Contains(mailbox, word) })
	for _, holds := range []bool{existing != nil && strings.EqualFold(existing.name, u.name), u.wanted,
		strings.EqualFold(u.login, u.email), active.IsNull() || active.Bool(), isNamed} {
		if rank *= 2; holds {
			rank++
		}
	}
	return rank
}

// matchOwners sets p.owners, adds the owners who have only a name to p.users, and returns the index of p.users.
func (p *userPlan) matchOwners(local userIndex, system *preset.Preset) userIndex {
	listed := userIndex{}
	for _, u := range p.users {
		listed.add(u)
	}
	var keys, names []string // keys come first, so that a name can refer to their users
	for _, text := range slices.Sorted(maps.Keys(p.names)) {
		if text == p.names[text] {
			names = append(names, text)
		} else {
			keys = append(keys, text)
		}
	}
	for _, text := range append(keys, names...) {
		unlisted := &sourceUser{name: p.names[text]}
		if system.InactiveUser != nil && system.InactiveUser.MatchString(text) {
			unlisted.name, unlisted.active = cmp.Or(system.InactiveUser.ReplaceAllString(text, ""), text), "false"
		}
		u := cmp.Or(listed.byKey(text), listed.byEmail(unlisted.name))
		if text == p.names[text] {
			u = cmp.Or(u, listed.byName(unlisted.name))
		} else {
			unlisted.key = text
		}
		if u == nil && unlisted.name == "" {
			p.hasUnknown = p.hasUnknown || local.byKey(text) == nil
			continue
		}
		if u == nil {
			if u = unlisted; isEmail(u.name) {
				u.email = u.name
			}
			p.users = append(p.users, u)
			listed.add(u)
		}
		u.wanted, p.owners[text] = true, u
	}
	return listed
}

// askEmail asks for the address of a user who has none of their own. It proposes that of the one user with the same name,
// or else a placeholder.
func (u *sourceUser) askEmail(d *planDraft, local, listed userIndex) string {
	q := api.ImportQuestion{Kind: "user_email", Subject: u.name}
	mailbox := strings.ReplaceAll(nameOf(u.name), "_", ".")
	q.Answer = mailbox + "@" + placeholderDomain
	for n := 2; local.byEmail(q.Answer) != nil; n++ {
		q.Answer = fmt.Sprintf("%s.%d@%s", mailbox, n, placeholderDomain)
	}
	if same := local.byName(u.name); listed.byName(u.name) == nil {
		q.Subject = strings.TrimSpace(u.name + " " + u.key)
	} else if same != nil {
		q.Answer = same.email
	}
	q.Text = "What is the email address of " + q.Subject + "?"
	email := d.ask(q)
	if !isEmail(email) {
		d.fail(usageError(questionID(q.Kind, q.Subject), "%q is not an email address", crm.Clip(email)))
	}
	return email
}

// existing returns the IDs of the owners, without those that the caller could not create.
func (p *userPlan) existing(ctx context.Context, node Node) (map[string]crm.RecordID, error) {
	ids := map[string]crm.RecordID{}
	_, err := node.Read(ctx, app.Local, func(rd *store.Reader) error {
		for text, u := range p.owners {
			if rec, err := rd.Record(catalog.User, u.id); err != nil {
				return err
			} else if rec != nil {
				ids[text] = u.id
			}
		}
		return nil
	})
	return ids, err
}

const unusedUserSkipReason = "the user is not staff and owns nothing, or you may not create users"

// A userList is the [Step] for a file of users. It only reports what the setup did with them.
type userList struct {
	*source
	users []*sourceUser
}

func (p *userPlan) step(s *source) PlannedStep {
	open := func(context.Context, *crm.Schema) (Step, error) { return userList{s, p.users}, nil }
	return PlannedStep{File: s.file.Name, Entity: s.entity.Name, Rows: s.rows, Open: open}
}

func (l userList) FailedRowFormat() FailedRowFormat { return FailedRowFormat{} }

func (l userList) Reconciliation() api.Reconciliation {
	r := api.Reconciliation{File: l.file.Name, Entity: l.entity.Name, Read: l.rows}
	for i, h := range l.header {
		if l.filled[i] > 0 && !slices.ContainsFunc(l.uses, func(u *ruleUse) bool { return slices.Contains(u.Columns, i) }) {
			r.NotKept = append(r.NotKept, api.DroppedColumn{Header: h, Rows: l.filled[i]})
		}
	}
	return r
}

func (l userList) Run(ctx context.Context, run Run) error {
	if run.From > 0 || run.Retry != nil {
		return nil
	}
	var results Results
	_, err := run.Node.Read(ctx, app.Local, func(rd *store.Reader) error {
		for _, u := range l.users {
			switch rec, err := rd.Record(catalog.User, u.id); {
			case err != nil:
				return err
			case rec == nil || u.file != l.file.Name:
			case u.isNew:
				results.Created++
			default:
				results.Unchanged++
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	results.Skipped = l.rows - results.Rows()
	results.Problems = slices.Repeat([]Problem{{Subject: unusedUserSkipReason}}, results.Skipped)
	return run.OnBatchDone(1, results)
}
