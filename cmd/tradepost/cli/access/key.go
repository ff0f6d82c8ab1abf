package access

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/tradepost-crm/tradepost/client"
	"github.com/tradepost-crm/tradepost/client/api"
	"github.com/tradepost-crm/tradepost/cmd/tradepost/cli"
	"github.com/tradepost-crm/tradepost/crm"
)

func keyCommand(c *cli.Env) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{Use: "key", Short: "Manage the keys for encrypted fields, gossip and recovery"},
		keyStatus(c), keyRotate(c))
}

type keysOutput struct {
	SchemaVersion int `json:"schema_version"`
	api.KeyringStatus
	Gossip []api.GossipKey `json:"gossip"`
}

func printKeys(ctx context.Context, c *cli.Env, cl *client.Client, k api.KeyringStatus) error {
	gossip, err := cl.Gossip().Status(ctx)
	if err != nil {
		return err
	}
	return c.Print(keysOutput{cli.SchemaVersion, k, gossip.Keys}, func(w io.Writer) {
		if !k.Ready {
			fmt.Fprintln(w, "This node has no active keys, so it cannot write encrypted fields.")
		}
		if len(k.Roots) > 0 {
			g := cli.NewGrid("key", "active from", "state")
			for _, r := range k.Roots {
				state := "decrypt only"
				switch {
				case r.Current && r.Territories > 0:
					state = fmt.Sprintf("active in %d territories", r.Territories)
				case r.Current:
					state = "active"
				case r.Dropped:
					state = "dropped"
				case r.Orphaned:
					state = "decrypt only; the masters lack it"
				case r.From.After(c.Now()):
					state = "pending"
				}
				g.Add(fmt.Sprintf("%08x", r.ID), r.From.UTC().Format("2006-01-02 15:04 UTC"), state)
			}
			g.Render(w)
		}
		fmt.Fprintf(w, "Records with destroyed keys: %d\n", k.Destroyed)
		for _, key := range gossip.Keys {
			fmt.Fprintf(w, "Gossip key %v: %s\n", key.ID, key.State)
		}
		if key := k.RecoveryKey; key != nil {
			fmt.Fprintf(w, "Recovery key: created on %s, public key %s\n", key.CreatedAt.Format(time.DateOnly), key.PublicKey)
		}
	})
}

func keyStatus(c *cli.Env) *cobra.Command {
	return &cobra.Command{Use: "status", Short: "Show the encryption keys on this node", Args: cli.WantArgs(),
		Example: `  tradepost operator key status`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			k, err := api.Keys().Status(cmd.Context())
			if err != nil {
				return err
			}
			return printKeys(cmd.Context(), c, api, k)
		}}
}

func keyRotate(c *cli.Env) *cobra.Command {
	var keysLost, recoveryKey bool
	cmd := &cobra.Command{Use: "rotate", Short: "Rotate the keys and re-encrypt all values",
		Example: `  tradepost operator key rotate`,
		Long: `Generate new field encryption keys on a master. They become active after two minutes, when
all masters have them. A master then re-encrypts all values in the background. The old
keys are dropped after 90 days, unless a branch or a review item may still need them.
The gossip key is replaced too, as it is every month and whenever a node is removed.

With --recovery-key, replace only the key that restores backups, and print it once. The
masters then make a new backup. Earlier backups still need the old key.

A master that was restored without its keys refuses to rotate. If the keys are permanently
lost, pass --keys-lost to create new ones. Values under the lost keys stay unreadable.`,
		Args: cli.WantArgs(), RunE: func(cmd *cobra.Command, _ []string) error {
			api, err := c.Client()
			if err != nil {
				return err
			}
			if recoveryKey {
				return replaceRecoveryKey(cmd.Context(), c, api)
			}
			k, err := rotateKeys(cmd.Context(), api, keysLost)
			if err != nil {
				return err
			}
			return printKeys(cmd.Context(), c, api, k)
		}}
	cmd.Flags().BoolVar(&keysLost, cli.KeysLostFlag, false, "create keys although the master has none, because they are permanently lost")
	cmd.Flags().BoolVar(&recoveryKey, "recovery-key", false, "replace the recovery key instead, for example because it is lost")
	cmd.MarkFlagsMutuallyExclusive(cli.KeysLostFlag, "recovery-key")
	return cmd
}

func rotateKeys(ctx context.Context, cl *client.Client, keysLost bool) (api.KeyringStatus, error) {
	if keysLost {
		return cl.Keys().ReplaceLost(ctx)
	}
	k, err := cl.Keys().Rotate(ctx, 0)
	if err != nil {
		return k, err
	}
	if err := cl.Gossip().RotateKey(ctx); err != nil && crm.CodeOf(err) != crm.CodeGuard { // CodeGuard: a new key is pending already
		return k, fmt.Errorf("the field encryption keys were rotated, but not the gossip key: %w", err)
	}
	return k, nil
}

func replaceRecoveryKey(ctx context.Context, c *cli.Env, cl *client.Client) error {
	key, err := cl.Keys().ReplaceRecoveryKey(ctx)
	if err != nil {
		return err
	}
	c.Note("%s Earlier backups still need the old key.", cli.RecoveryKeyAdvice)
	return c.Print(cli.NewDetail(key), func(w io.Writer) { fmt.Fprintln(w, key.Secret) })
}
