package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// An EditID numbers the edits of a script, starting at 1. It is encoded in the mutation's actor and so
// stays with every value that the edit sets. A Seq would not do, because it can change after a disk
// rollback.
type EditID int

// Actor returns the edit's actor, which is unique to the edit.
func (e EditID) Actor() string { return fmt.Sprintf("clerk-%d", e) }

// Canary returns a marker text that only this edit writes, so that its data can be found in a node's
// files.
func (e EditID) Canary() string { return fmt.Sprintf("%s%d%s", canaryBegin, e, canaryEnd) }

const canaryBegin, canaryEnd = "qz7~", "~7zq"

// editOfActor returns the edit of an actor, or 0 if the actor does not belong to a script edit.
func editOfActor(actor string) EditID {
	n, ok := strings.CutPrefix(actor, "clerk-")
	e, err := strconv.Atoi(n)
	if !ok || err != nil {
		return 0
	}
	return EditID(e)
}

// An Edit is a change that a user submitted to a node.
type Edit struct {
	ID             EditID
	At             time.Duration
	Node           crm.NodeID
	Disk           DiskID
	NodeTimeline   uint64  // timeline that the branch was in; 0 at a master
	NodeRev        crm.Rev // latest revision that the branch had; 0 at a master
	Operation      string  // the verb and entity of the first op, such as "ship order"
	Undoes         EditID  // the edit that it reverts; 0 if it is not an undo
	Ops            []crm.Op
	Guards         []crm.Guard
	Screens        map[store.RecordKey]Screen // what the author saw of each record
	Acked          bool                       // the author received the local acknowledgment or the outcome
	OpeningsBefore int                        // length of History.Openings when a branch acknowledged it; orders events of the same instant
	Seq            crm.Seq                    // the sequence number at the time of the acknowledgment
	RefusalCode    crm.Code                   // why it was not acknowledged
	Exemption      *Exemption                 // why the edit may lack an outcome; nil if it must have one
	Numbers        []string                   // document numbers that the node assigned
	Forged         bool                       // submitted by an impersonator of the node
}

// A DiskID identifies one disk of a node: the original, a clone, or either of them after a rollback.
type DiskID struct {
	Node      crm.NodeID
	Copy      int // number of the clone; 0 for the original disk
	Rollbacks int // number of rollbacks
}

// A Screen is what a user saw of a record at some time: its version, its values and their stamps.
type Screen struct {
	At      time.Duration
	Version crm.Version
	Stamps  map[crm.FieldID]crm.Stamp
	Values  map[crm.FieldID]crm.Value
	Elems   map[crm.FieldID]map[string]crm.Stamp // stamps of set elements
	Deleted bool
}

// screenOf returns the screen that displays r.
func screenOf(r *crm.Record, version crm.Version, at time.Duration) Screen {
	s := Screen{At: at, Version: version, Stamps: map[crm.FieldID]crm.Stamp{}, Values: map[crm.FieldID]crm.Value{},
		Elems: map[crm.FieldID]map[string]crm.Stamp{}, Deleted: r.Deleted}
	for _, c := range r.Cells {
		s.Stamps[c.Field], s.Values[c.Field] = c.Stamp, c.Value
		for i, elem := range c.Value.Set() {
			if s.Elems[c.Field] == nil {
				s.Elems[c.Field] = map[string]crm.Stamp{}
			}
			s.Elems[c.Field][elem] = c.Elems[i]
		}
	}
	return s
}

// sameAuthor reports whether two stamps come from the same edit. Each script edit has its own actor.
func sameAuthor(a, b crm.Stamp) bool { return a.Actor == b.Actor && a.Node == b.Node }
