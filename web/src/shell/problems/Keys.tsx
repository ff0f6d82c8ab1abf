import { i18n } from "@lingui/core";
import { Button, Stack, Text } from "@mantine/core";
import type { NodeProblem } from "../../api/types";

// KeysLocked says what does not work until the branch's keys are unlocked, and who can unlock them.
export function KeysLocked({ problem }: { problem: NodeProblem }) {
  return (
    <Stack gap="xs" align="flex-start">
      <Text size="sm">
        {problem.params?.managers === "none"
          ? i18n.t(
              "The server has restarted. Encrypted fields and authenticator app codes work again when it reconnects. If you need them sooner, ask head office for an unlock key.",
            )
          : i18n.t(
              "The server has restarted. Encrypted fields, such as tax IDs and card digits, are locked until a manager of this site enters their password. You can continue with other work.",
            )}
      </Text>
      <Button component="a" href="/signin/unlock" variant="default" size="xs">
        {i18n.t("Unlock this branch")}
      </Button>
    </Stack>
  );
}

// KeysNotSaved warns that the branch is not prepared for an offline restart.
export const KeysNotSaved = () =>
  i18n.t("The server cannot save its keys, so encrypted fields may not work after a restart. Tell head office.");
