import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMutation, useQueryClient } from "@tanstack/react-query";
import { api } from "../../api/client";
import type { FleetNode } from "../../api/fleet";
import { ErrorAlert } from "../../ui/ErrorAlert";

// Approval lets an admin approve a branch whose certificate has expired, or else its new URL.
export function Approval({ node: { node, site, enrollment, requested_url: url } }: { node: FleetNode }) {
  const code = enrollment?.code;
  const queryClient = useQueryClient();
  const approve = useMutation({
    mutationFn: () => api.post("/nodes/{node}/approve", { path: { node }, body: code ? { code } : { url } }),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["fleet"] }),
  });
  return (
    <Alert color="yellow">
      <Text fw={700}>
        {code ? i18n.t("{site} asks to reconnect", { site }) : i18n.t("{site} has a new address", { site })}
      </Text>
      {code
        ? i18n.t(
            "Its certificate expired while it was offline. Call the branch, and approve only if its sign-in page shows this code. Otherwise, its server may have been stolen.",
          )
        : i18n.t(
            "Until you approve it, its users may see certificate errors or be unable to connect. They will enter their passwords at this address, so call the branch first.",
          )}
      <Group mt="xs">
        <Text size="xl" fw={700}>
          {code ?? url}
        </Text>
        <Button loading={approve.isPending} onClick={() => approve.mutate()}>
          {i18n.t("Approve")}
        </Button>
      </Group>
      <ErrorAlert error={approve.error} />
    </Alert>
  );
}
