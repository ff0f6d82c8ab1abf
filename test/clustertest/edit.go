package clustertest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/derive"
	"github.com/tradepost-crm/tradepost/store"
)

// opKinds maps the edit verbs to op kinds.
var opKinds = map[string]crm.OpKind{"create": crm.OpCreate, "edit": crm.OpPatch, "delete": crm.OpDelete, "restore": crm.OpRestore}

// edit returns the command for a verb that commits one op: create|edit|delete|restore NODE RECORD
// [as=USER] [field=value …].
func edit(verb string) func(*scriptEnv, context.Context, []string) error {
	return func(env *scriptEnv, ctx context.Context, args []string) error {
		return env.commit(ctx, args[0], slices.Concat([]string{verb}, args[1:]))
	}
}

// mutate commits several ops as one mutation: NODE op ; op ; …
func mutate(env *scriptEnv, ctx context.Context, args []string) error {
	var opWords [][]string
	for _, word := range args[1:] {
		if len(opWords) == 0 || word == ";" {
			opWords = append(opWords, nil)
		}
		if word != ";" {
			opWords[len(opWords)-1] = append(opWords[len(opWords)-1], word)
		}
	}
	return env.commit(ctx, args[0], opWords...)
}

// merge merges one record into another: NODE SOURCE TARGET [field=value …].
func merge(env *scriptEnv, ctx context.Context, args []string) error {
	var opWords [][]string
	if len(args) > 3 {
		opWords = append(opWords, slices.Concat([]string{"edit", args[2]}, args[3:]))
	}
	return env.commit(ctx, args[0], append(opWords, []string{"merge", args[1], args[2]})...)
}

// commit builds the ops from the node's current state, commits them and prints the result.
func (env *scriptEnv) commit(ctx context.Context, name string, opWords ...[]string) error {
	receipt, err := env.save(ctx, name, nil, opWords...)
	if err != nil {
		return err
	}
	if o := receipt.Outcome; o != nil {
		env.printf("%s%s", o.Kind, env.codeSuffix(*o))
		return nil
	}
	env.printf("saved local")
	return nil
}

// save is like commit but prints nothing. If inspect is not nil, it is called with the state that the
// author sees.
func (env *scriptEnv) save(ctx context.Context, name string, inspect func(*store.Reader) error, opWords ...[]string) (receipt crm.Receipt, err error) {
	m, err := env.node(ctx, name)
	if err != nil {
		return receipt, err
	}
	api, err := m.API()
	if err != nil {
		return receipt, err
	}
	req := crm.Request{Intent: "script." + opWords[0][0]}
	err = env.read(ctx, m.Name, func(r *store.Reader) (err error) {
		if req.Actor, err = actorAt(r, m.Site); err != nil {
			return err
		}
		for _, words := range opWords {
			ops, err := env.parseOps(r, m.Name, words)
			if err != nil {
				return err
			}
			req.Ops = append(req.Ops, ops...)
		}
		if inspect != nil {
			return inspect(r)
		}
		return nil
	})
	if err != nil {
		return receipt, err
	}
	receipt, err = api.Commit(ctx, req)
	if err == nil || receipt.Outcome != nil {
		env.edits[m.Name] = append(env.edits[m.Name], receipt.Seq)
	}
	return receipt, err
}

// actorAt returns the actor for edits at a site. This is the user clerk@SITE if the script has created it,
// and otherwise a non-user actor with the permissions of the node.
func actorAt(r *store.Reader, site string) (string, error) {
	if e := r.Schema().Entity("user"); e != nil {
		_, ok, err := r.Lookup(e, e.Field("email"), crm.EmailValue("clerk@"+site))
		if ok || err != nil {
			return "clerk@" + site, err
		}
	}
	return "clerk in " + site, nil
}

func (env *scriptEnv) codeSuffix(o crm.Outcome) string {
	if o.Code == "" {
		return ""
	}
	return env.withAliases(fmt.Sprintf(" (%s)", o.Code))
}

// parseOps builds the ops for "verb RECORD [as=USER] field=value …".
func (env *scriptEnv) parseOps(r *store.Reader, node string, words []string) ([]crm.Op, error) {
	if words[0] == "merge" {
		return env.mergeOps(r, node, words[1], words[2])
	}
	if len(words) < 2 || opKinds[words[0]] == 0 {
		return nil, fmt.Errorf("invalid edit %q: want create, edit, delete or restore and a record", strings.Join(words, " "))
	}
	name := words[1]
	e, err := env.entity(r, name)
	if err != nil {
		return nil, err
	}
	op := crm.Op{Kind: opKinds[words[0]], Entity: e.ID, Record: env.id(name)}
	user, fields := "", words[2:]
	if len(fields) > 0 && strings.HasPrefix(fields[0], "as=") {
		user, fields = fields[0], fields[1:]
	}
	if op.Kind != crm.OpCreate {
		if op.BaseVersion, err = env.seenVersion(r, node, name, user); err != nil {
			return nil, err
		}
	}
	ops, err := env.fieldOps(e, op, fields)
	if err == nil && op.Kind == crm.OpCreate {
		if id, ok := derive.FixedID(e, ops[0].Cells); ok {
			env.ids[name], ops[0].Record = id, id
		}
	}
	return ops, err
}

func (env *scriptEnv) mergeOps(r *store.Reader, node, source, target string) ([]crm.Op, error) {
	e, err := env.entity(r, source)
	if err != nil {
		return nil, err
	}
	seenVersion, err := env.seenVersion(r, node, source, "")
	return []crm.Op{crm.MergeOp(e.ID, env.id(source), env.id(target), seenVersion)}, err
}

// seenVersion returns the record version on the user's open page, or the node's current version if user is
// empty.
func (env *scriptEnv) seenVersion(r *store.Reader, node, name, user string) (crm.Version, error) {
	if user != "" {
		version, ok := env.openPages[user+" "+node+" "+name]
		if !ok {
			return version, fmt.Errorf("%s has not opened %s at %s", user, name, node)
		}
		return version, nil
	}
	e, err := env.entity(r, name)
	if err != nil {
		return crm.Version{}, err
	}
	rec, err := r.Record(e.ID, env.id(name))
	if rec == nil || err != nil {
		return crm.Version{}, err
	}
	return r.Version(rec), nil
}

// openPage saves the current record version as the user's open page: NODE RECORD as=USER.
func openPage(env *scriptEnv, ctx context.Context, args []string) error {
	return env.read(ctx, args[0], func(r *store.Reader) (err error) {
		env.openPages[args[2]+" "+args[0]+" "+args[1]], err = env.seenVersion(r, args[0], args[1], "")
		return err
	})
}

func (env *scriptEnv) entity(r *store.Reader, name string) (*crm.Entity, error) {
	entity, _, ok := strings.Cut(name, "/")
	if e := r.Schema().Entity(entity); ok && e != nil {
		return e, nil
	}
	return nil, fmt.Errorf("invalid record name %q: want entity/alias", name)
}

// fieldOps builds one op for all field=value words, and one for each field+=value or field-=value.
func (env *scriptEnv) fieldOps(e *crm.Entity, op crm.Op, words []string) ([]crm.Op, error) {
	var deltas []crm.Op
	for _, word := range words {
		name, text, ok := strings.Cut(word, "=")
		fieldName := strings.TrimRight(name, "+-")
		f := e.Field(fieldName)
		if !ok || f == nil {
			return nil, fmt.Errorf("%q does not set a field of %s", word, e.Name)
		}
		v, err := env.parseValue(f, text)
		if err != nil {
			return nil, err
		}
		if fieldName == name {
			op.Cells = append(op.Cells, crm.Input{Field: f.ID, Value: v})
			continue
		}
		delta := op
		delta.Cells = []crm.Input{{Field: f.ID, Value: v}}
		switch {
		case f.Kind != crm.Choices:
			delta.Kind = crm.OpCounterAdd
		case strings.HasSuffix(name, "+"):
			delta.Kind = crm.OpSetAdd
		default:
			delta.Kind = crm.OpSetRemove
		}
		deltas = append(deltas, delta)
	}
	if len(op.Cells) > 0 || len(deltas) == 0 {
		deltas = append([]crm.Op{op}, deltas...)
	}
	return deltas, nil
}

// parseValue parses a field value. A link is given as an alias.
func (env *scriptEnv) parseValue(f *crm.Field, text string) (crm.Value, error) {
	if f.Kind == crm.Link && text != "" {
		if !strings.Contains(text, "/") {
			text = f.Target + "/" + text
		}
		return crm.LinkValue(env.id(text)), nil
	}
	return f.ParseText(text)
}
