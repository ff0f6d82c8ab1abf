package channel

import (
	"cmp"
	"context"

	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/client/api"
)

// Refuse tells administrators that a channel, such as "email", did not accept some input; see [app.App.RecordRefusal].
// source names the mailbox, phone line or form, and must not be chosen by the sender. cause must not contain personal
// data, because an erasure does not reach it. Refuse is cheap enough to call for each request of a flood.
func Refuse(c *app.Call, channel, source string, cause error) {
	refuse(c, channel, source, cause, true)
}

// RefuseQuietly is like Refuse, but raises no alert. It is for input that needs no action, such as spam.
func RefuseQuietly(c *app.Call, channel, source string, cause error) {
	refuse(c, channel, source, cause, false)
}

func refuse(c *app.Call, channel, source string, cause error, alert bool) {
	problem := app.ErrorOf(cause)
	c.App.RecordRefusal(channel, Clip(source, 255), problem.Code, Clip(cmp.Or(problem.Message, "internal error; see the node's log"), 400), alert)
}

// Refusals returns what this node has refused since it started, latest first.
func Refusals(_ context.Context, c *app.Call, _ app.None) (api.Items[api.ChannelRefusal], error) {
	return api.Items[api.ChannelRefusal]{Items: c.App.Refusals()}, nil
}
