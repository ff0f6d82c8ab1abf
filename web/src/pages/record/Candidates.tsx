import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack, Text } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { api } from "../../api/client";
import { queryClient, useItem } from "../../api/hooks";
import { etagOf, type Fields, updateRecord } from "../../api/records";
import { useSidebar } from "../../api/sidebar";
import type { Api, Item, RecordRef } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { RecordChip } from "../../ui/RecordChip";

// Candidates lets the user say who sent an activity or opened a case, if the address or number does not tell.
export function Candidates({ entity, item }: { entity: string; item: Item }) {
  const { id } = item;
  const canEdit = useSidebar(entity, id).can_edit;
  const candidates = useQuery({
    queryKey: ["item", entity, id, "candidates"],
    queryFn: ({ signal }) => api.get("/sender-candidates", { query: { entity, record: id }, signal }),
    enabled: !item.contact && !item.lead,
  });
  const link = useMutation({
    mutationFn: (fields: Fields) => updateRecord(entity, id, etagOf(item), fields),
    onSuccess: () => {
      queryClient.invalidateQueries({ queryKey: ["list"] });
      return queryClient.invalidateQueries({ queryKey: ["item", entity, id] });
    },
  });
  if (item.contact || item.lead || !candidates.data?.items.length) return <ErrorAlert error={candidates.error} />;
  return (
    <Alert color="gray" role="group" flex="none" title={i18n.t("Who is this customer?")}>
      <Stack gap="xs">
        <Text size="sm">{i18n.t("These records have the same email address or phone number.")}</Text>
        {candidates.data.items.map((hit) => (
          <Candidate key={hit.id} hit={hit} disabled={!canEdit || link.isPending} onSelect={link.mutate} />
        ))}
        <ErrorAlert error={link.error} />
      </Stack>
    </Alert>
  );
}

function Candidate(props: { hit: Api["SearchHit"]; disabled: boolean; onSelect: (fields: Fields) => void }) {
  const { entity, id, title } = props.hit;
  const account = useItem("contact", entity === "contact" ? id : "").data?.account as RecordRef | undefined;
  return (
    <Group gap="sm">
      <Button
        size="compact-sm"
        variant="default"
        aria-label={i18n.t("Select {title}", { title })}
        disabled={props.disabled}
        onClick={() => props.onSelect({ account: null, [entity]: id })} // the server sets a person's account
      >
        {i18n.t("Select")}
      </Button>
      <RecordChip entity={entity} id={id} title={title} />
      {account && <RecordChip {...account} entity="account" />}
    </Group>
  );
}
