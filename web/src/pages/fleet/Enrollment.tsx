import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMutation, useQueryClient } from "@tanstack/react-query";
import { api } from "../../api/client";
import type { FleetNode } from "../../api/fleet";
import { ErrorAlert } from "../../ui/ErrorAlert";

// Enrollment lets an admin approve a branch whose certificate has expired.
export function Enrollment({ node: { node, site }, code }: { node: FleetNode; code: string }) {
  const queryClient = useQueryClient();
  const approve = useMutation({
    mutationFn: () => api.post("/nodes/{node}/approve", { path: { node }, body: { code } }),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["fleet"] }),
  });
  return (
    <Alert color="yellow">
      <Text fw={700}>{i18n.t("{site} asks to reconnect", { site })}</Text>
      {i18n.t(
        "Its certificate expired while it was offline. Call the branch, and approve only if its sign-in page shows this code. Otherwise, its server may have been stolen.",
      )}
      <Group mt="xs">
        <Text size="xl" fw={700}>
          {code}
        </Text>
        <Button loading={approve.isPending} onClick={() => approve.mutate()}>
          {i18n.t("Approve")}
        </Button>
      </Group>
      <ErrorAlert error={approve.error} />
    </Alert>
  );
}
