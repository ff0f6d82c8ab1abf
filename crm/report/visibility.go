package report

import (
	"slices"

	"github.com/tradepost-crm/tradepost/crm"
)

// Visibility records which rows of Tables a user may see, by entity and row. It lists only the entities to
// which the user has partial access. Within those, unmarked rows are hidden.
type Visibility map[crm.EntityID][]bool

// SetVisible records whether a record that was added with Put is visible.
func (ts *Tables) SetVisible(visibility Visibility, e crm.EntityID, id crm.RecordID, ok bool) {
	t := ts.tables[e]
	if row, known := t.rows[id]; known {
		visibility[e] = extend(visibility[e], len(t.ids))
		visibility[e][row] = ok
	}
}

// VisibleOnly returns a view of the Tables restricted to the visible records, for reports on the entity
// primary. The view is valid until the next Put or Delete. Building it takes a few nanoseconds per record.
func (ts *Tables) VisibleOnly(visibility Visibility, primary crm.EntityID) *Tables {
	out := *ts
	out.tables = make(map[crm.EntityID]*table, len(ts.tables))
	for e, t := range ts.tables {
		if visible, limited := visibility[e]; limited || e == primary {
			t = t.visibleOnly(visible, limited)
		}
		out.tables[e] = t
	}
	t := out.tables[primary]
	for i, c := range t.columns {
		if c.kind != links || c.target.entity == nil {
			continue
		}
		if visible, limited := visibility[c.target.entity.ID]; limited {
			restricted := *c
			restricted.visible = slices.Clone(c.links)
			for row, target := range restricted.visible {
				if int(target) >= len(visible) || !visible[target] {
					restricted.visible[row] = 0
				}
			}
			t.columns[i] = &restricted
		}
	}
	return &out
}

// visibleOnly returns a shallow copy of t. If limited is set, only the rows marked in visible are live.
func (t *table) visibleOnly(visible []bool, limited bool) *table {
	out := &table{entity: t.entity, needed: t.needed, rows: t.rows, ids: t.ids, live: t.live, liveCount: t.liveCount, columns: slices.Clone(t.columns)}
	if !limited {
		return out
	}
	out.live, out.liveCount = make([]bool, len(t.live)), 0
	for row, live := range t.live[:min(len(t.live), len(visible))] {
		if live && visible[row] {
			out.live[row] = true
			out.liveCount++
		}
	}
	return out
}
