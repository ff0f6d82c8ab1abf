import { i18n } from "@lingui/core";
import { Alert, Button, Group, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import { queryClient, useEntity } from "../../api/hooks";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { choiceLabel } from "../../ui/labels";
import { formatMoney } from "../../ui/Value";

// WinOffer offers to win the opportunity of an accepted quote, for as long as it is open.
export function WinOffer({ quote }: { quote: string }) {
  const path = { id: quote };
  const stageField = useEntity("opportunity")?.fields.find((f) => f.name === "stage");
  const { data: offer, error } = useQuery({
    queryKey: ["list", "opportunity", "win", quote],
    queryFn: ({ signal }) => api.get("/quote/{id}/win", { path, signal }),
    meta: { dependsOn: ["quote"] },
  });
  const win = useMutation({
    mutationFn: () => api.post("/quote/{id}/win", { path }),
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["list", "opportunity"] }),
  });
  if (!offer?.opportunity || !stageField) return <ErrorAlert error={error} />;
  const name = offer.opportunity.title;
  const stage = choiceLabel(stageField, offer.stage ?? "");
  return (
    <Alert color="green" role="status" title={i18n.t("The quote is accepted, but its opportunity is still open")}>
      <Group justify="space-between">
        <Text size="sm">
          {offer.amount
            ? i18n.t("Move {name} to {stage} with an amount of {amount}?", {
                name,
                stage,
                amount: formatMoney(offer.amount),
              })
            : i18n.t("Move {name} to {stage}?", { name, stage })}
        </Text>
        <Button loading={win.isPending} onClick={() => win.mutate()}>
          {i18n.t("Mark as won")}
        </Button>
      </Group>
      <ErrorAlert error={win.error} />
    </Alert>
  );
}
