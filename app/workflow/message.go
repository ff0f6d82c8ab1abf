package workflow

import (
	"cmp"
	"slices"

	"github.com/tradepost-crm/tradepost/app/queue"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/catalog"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/store"
)

// maxBodyBytes limits the text of all of a step's activities together, so that the step fits in one edit.
const maxBodyBytes = 16 << 10

// activityValues converts the values of an activity, by field name.
func activityValues(rd *store.Reader, named map[string]crm.Value) queue.Values {
	e, v := rd.Schema().EntityByID(catalog.Activity), queue.Values{}
	for name, value := range named {
		if f := e.Field(name); f != nil && !f.Retired {
			v[f.ID] = value
		}
	}
	return v
}

// activityDefaults dates an activity and links it to the record. If activities cannot link to that entity, it uses the
// record's account or lead.
func activityDefaults(s scope) (queue.Values, error) {
	named := map[string]crm.Value{field.At: crm.InstantValue(s.now)}
	if f := s.rd.Schema().EntityByID(catalog.Activity).Field(s.entity.Name); f != nil && f.Target == s.entity.Name {
		named[f.Name] = crm.LinkValue(s.record.ID)
		return activityValues(s.rd, named), nil
	}
	for name, e := range map[string]crm.EntityID{"account": catalog.Account, "lead": catalog.Lead} {
		root, err := s.rd.Record(e, s.record.Root)
		if err != nil {
			return nil, err
		}
		if root != nil && !root.Deleted {
			named[name] = crm.LinkValue(root.ID)
		}
	}
	return activityValues(s.rd, named), nil
}

// A message describes an activity that a step creates.
type message struct {
	kind, key     string // see effectID for the key
	subject, body mergeText
}

func (s *step) message(kind, key string) message {
	return message{kind: kind, key: key, subject: s.subject, body: s.body}
}

// labeled returns the step's subject after a label.
func (s *step) labeled(label string) mergeText {
	return slices.Concat(mergeText{{text: label + ": "}}, s.subject)
}

// add creates one of up to count activities, without the values that some of its readers may not see.
func (m message) add(x *execution, count int, named map[string]crm.Value) error {
	e := x.rd.Schema().EntityByID(catalog.Activity)
	named[field.Kind] = crm.ChoiceValue(m.kind)
	draft, err := draftOf(x, e, activityValues(x.rd, named))
	s, readerErr := x.forReaderOf(draft)
	subject, subjectErr := audienceOfCell(x.scope, cell{e, e.Field(field.Subject), draft}).render(s, m.subject)
	body, bodyErr := audienceOfCell(x.scope, cell{e, e.Field(field.Body), draft}).render(s, m.body)
	named[field.Subject], named[field.Body] = crm.TextValue(subjectLine(subject)), crm.TextValue(clip(body, maxBodyBytes/count))
	x.subject, x.body = subjectLine(subject), body // for a dry run
	x.req.Ops = append(x.req.Ops, x.createOp(e, effectID(x.run, x.step.path, m.key), activityValues(x.rd, named)))
	return cmp.Or(err, readerErr, subjectErr, bodyErr)
}

func notify(x *execution) (result string, err error) {
	if len(x.to) == 0 {
		return resultNoRecipient, nil
	}
	return "", mention(x, x.step.message("note", ""))
}

// mention adds a note that mentions the recipients. Those who cannot read another user's note get their own.
func mention(x *execution, m message) error {
	owner := func(r recipient) map[string]crm.Value {
		return map[string]crm.Value{field.Owner: crm.LinkValue(r.record.ID)}
	}
	shared := new(activityValues(x.rd, owner(x.to[0])).Op(crm.OpCreate, catalog.Activity, x.run)).Draft()
	shared.Territory = x.record.Territory
	mentions := map[recipient][]string{} // by the owner of the note
	for _, r := range x.to {
		noteOwner := r
		if ok, err := r.canRead(x.scope, shared); err != nil {
			return err
		} else if ok {
			noteOwner = x.to[0]
		}
		mentions[noteOwner] = append(mentions[noteOwner], r.record.ID.String())
	}
	for r, users := range mentions {
		note := owner(r)
		note[field.Mentions] = crm.ChoicesValue(users...)
		own := m
		own.key += r.record.ID.String()
		if err := own.add(x, len(mentions), note); err != nil {
			return err
		}
	}
	return nil
}

// setsDelivery reports whether op writes a draft or queues a message.
func setsDelivery(op crm.Op) bool {
	return op.Entity == catalog.Activity && !op.Draft().Value(catalog.ActivityDelivery).IsNull()
}

// renderFor returns the step's subject and body for the user of a Reader.
func renderFor(rd *store.Reader, s scope, st *step) (subject, body string, err error) {
	subject, err = audienceOfReader(rd).render(s, st.subject)
	body, bodyErr := audienceOfReader(rd).render(s, st.body)
	return subjectLine(subject), body, cmp.Or(err, bodyErr)
}
