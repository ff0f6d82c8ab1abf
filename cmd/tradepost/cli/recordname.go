package cli

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/crm/field"
	"github.com/tradepost-crm/tradepost/crm/query"
)

// FindRecord returns the ID of the record that has ref as its ID or title. It fails if several have the title.
func FindRecord(ctx context.Context, cl *client.Client, entity, ref string) (string, error) {
	if _, err := crm.ParseRecordID(ref); err == nil {
		return ref, nil
	}
	_, e, err := FetchEntity(ctx, cl, entity)
	if err != nil {
		return "", err
	}
	if slices.Contains(e.Title, field.FirstName) && slices.Contains(e.Title, field.LastName) {
		return findPerson(ctx, cl, entity, ref)
	}
	name := field.Number
	if f := e.Field(name); f == nil || !f.Unique {
		name = strings.Join(e.Title, " ")
	}
	if f := e.Field(name); f == nil || f.Kind != crm.Text && f.Kind != crm.Email {
		return "", UsageError(ref, "not a record ID; run `tradepost record list %s` to find it", entity)
	}
	record, err := cl.Records().Lookup(ctx, entity, name, ref)
	return record.ID, err
}

// findPerson returns the ID of the only record whose first and last name together are name.
func findPerson(ctx context.Context, cl *client.Client, entity, name string) (string, error) {
	words := strings.Fields(name)
	conditions := []string{field.FirstName + " == " + strconv.Quote(name)}
	for i := range words {
		conditions = append(conditions, field.LastName+" == "+strconv.Quote(strings.Join(words[i:], " ")))
	}
	q := client.Query{Filter: strings.Join(conditions, " || ")}
	q.Fields = []string{field.FirstName, field.LastName}
	var ids []string
	for r, err := range cl.Records().List(ctx, entity, q) {
		if err != nil {
			return "", err
		}
		if slices.EqualFunc(words, strings.Fields(r.Text(field.FirstName)+" "+r.Text(field.LastName)), strings.EqualFold) {
			ids = append(ids, r.ID)
		}
	}
	if len(ids) != 1 {
		return "", UsageError(name, "%d records have this full name; pass an ID from `tradepost record list %s`", len(ids), entity)
	}
	return ids[0], nil
}

// ResolveNames replaces each of refs with the result of [FindRecord].
func ResolveNames(ctx context.Context, cl *client.Client, entity string, refs []string) (err error) {
	for i, ref := range refs {
		if refs[i], err = FindRecord(ctx, cl, entity, ref); err != nil {
			return err
		}
	}
	return nil
}

// FetchEntity returns the node's current schema and the named entity in it.
func FetchEntity(ctx context.Context, api *client.Client, name string) (*crm.Schema, *crm.Entity, error) {
	schema, err := api.Schema().Get(ctx)
	if err != nil {
		return nil, nil, err
	}
	if e := schema.Entity(name); e != nil {
		return schema, e, nil
	}
	return nil, nil, &crm.Error{Code: crm.CodeUnknownEntity, Item: name, Message: "no such entity" + query.Suggest(name, schema.EntityNames())}
}
