package fleet

import (
	"slices"
	"time"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/app/fleet/rollout"
	"github.com/tradepost-crm/tradepost/crm"
	"github.com/tradepost-crm/tradepost/store"
)

// Validators returns the checks that this package applies to every edit.
func Validators() []app.Validator { return []app.Validator{validateSiteRemoval, validateSiteLanguage} }

// validateSiteRemoval refuses to delete a site during a rollout, whose later steps may need it.
// The masters check all other references to the site when they decide the edit.
func validateSiteRemoval(rd *store.Reader, req *crm.Request, _ time.Time) error {
	if !slices.ContainsFunc(req.Ops, func(op crm.Op) bool { return op.Entity == crm.EntitySite && op.Kind == crm.OpDelete }) {
		return nil
	}
	state, err := rollout.Read(rd)
	if err != nil || !state.State.Active() {
		return err
	}
	return &crm.Error{
		Code:    crm.CodeGuard,
		Item:    "site",
		Message: "a site cannot be removed during a rollout; wait for it to finish, or run `tradepost plan abort`",
	}
}
