package importer

import "context"

func planVendorExport(_ context.Context, a *Archive, _ Env) (*Import, *setup, error) {
	return nil, nil, usageError(a.Name(), "the archive is not an export of a known system")
}
