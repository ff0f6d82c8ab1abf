package channel

import (
	"github.com/tradepost-crm/tradepost/app"
	"github.com/tradepost-crm/tradepost/internal/audit"
)

// Refuse tells administrators that a channel, such as "email", did not accept some input. source names the mailbox,
// phone line or form. cause must not contain personal data, because an erasure does not reach it.
func Refuse(c *app.Call, channel, source string, cause error) {
	env, problem := c.App.Env(), app.ErrorOf(cause)
	if env.Audit == nil {
		return
	}
	err := env.Audit.Add(audit.Entry{Time: c.App.Now(), Actor: app.ClusterActor, Kind: app.KindAction, Action: channel + ".refuse",
		Outcome: string(problem.Code), Reason: Clip(source+": "+problem.Message, 500)})
	if err != nil {
		env.Logger.Warn("failed to log a refusal", "channel", channel, "error", err)
	}
}
