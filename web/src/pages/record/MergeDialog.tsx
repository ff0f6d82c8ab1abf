import { i18n } from "@lingui/core";
import { Alert, Button, Modal, Radio, Stack, Table, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { queryClient, useItem } from "../../api/hooks";
import { mergeRecordInto } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { InputLink } from "../../ui/InputLink";
import { textOf } from "../../ui/Value";
import { isEditable } from "./editing";

interface Props {
  entity: Entity;
  item: Item;
  title: string;
  onClose: () => void;
}

// MergeDialog merges a duplicate into this record. The user selects which value to keep where the two
// differ.
export function MergeDialog({ entity, item, title, onClose }: Props) {
  const [selectedDuplicate, setSelectedDuplicate] = useState<{ id: string; title: string } | null>(null);
  const [fieldsFromDuplicate, setFieldsFromDuplicate] = useState<Set<string>>(new Set());
  const duplicate = useItem(entity.name, selectedDuplicate?.id ?? "").data;
  const mergeRecords = useMutation({
    mutationFn: (source: Item) => mergeRecordInto(entity.name, source, item, [...fieldsFromDuplicate]),
    onError: () => queryClient.invalidateQueries({ queryKey: ["item", entity.name] }),
    onSuccess: async () => {
      await queryClient.invalidateQueries({ queryKey: ["item", entity.name] });
      onClose();
    },
  });
  const formatValue = (record: Item, f: Field) => textOf(f, record[f.name]);
  const differingFields = duplicate
    ? entity.fields.filter(
        (f) =>
          isEditable(f) &&
          f.kind !== "choices" &&
          f.kind !== "encrypted" &&
          f.policy !== "strictest" &&
          (entity.name !== "case" || f.name !== "description") && // the server keeps both
          formatValue(duplicate, f) !== "" &&
          formatValue(item, f) !== "" &&
          formatValue(duplicate, f) !== formatValue(item, f),
      )
    : [];
  // The server enforces the full rule. This checks only what the two records show.
  const differs = (name: string) => differingFields.some((f) => f.name === name);
  const requesters = [item, duplicate].map((r) => String(r?.requester_email ?? "").toLowerCase());
  const isOtherCustomer =
    entity.name === "case" &&
    (item.contact && duplicate?.contact
      ? differs("contact")
      : differs("account") || differs("lead") || (differs("requester_email") && requesters[0] !== requesters[1]));
  const selectValueSource = (name: string, useDuplicate: boolean) => {
    const next = new Set(fieldsFromDuplicate);
    if (useDuplicate) next.add(name);
    else next.delete(name);
    setFieldsFromDuplicate(next);
  };
  return (
    <Modal opened onClose={onClose} size="xl" title={i18n.t("Merge another record into {title}", { title })}>
      <Stack>
        <InputLink
          label={i18n.t("Duplicate record")}
          name="other"
          target={entity.name}
          value={selectedDuplicate}
          onChange={(selection) => {
            setFieldsFromDuplicate(new Set());
            setSelectedDuplicate(selection);
          }}
          autoFocus
        />
        {selectedDuplicate?.id === item.id && (
          <Alert color="yellow">{i18n.t("A record cannot be merged with itself. Select a different record.")}</Alert>
        )}
        {isOtherCustomer && (
          <Alert color="yellow">
            {i18n.t(
              "These cases are from different people, who would see each other’s messages. Make one the parent case of the other instead.",
            )}
          </Alert>
        )}
        {duplicate && selectedDuplicate?.id !== item.id && !isOtherCustomer && (
          <>
            <Text size="sm">
              {i18n.t(
                "Records related to {other} will move to {title}, and empty fields will be filled in from the duplicate.",
                {
                  other: selectedDuplicate?.title,
                  title,
                },
              )}{" "}
              {differingFields.length > 0 && i18n.t("Select the values to keep:")}
            </Text>
            {differingFields.length > 0 && (
              <Table verticalSpacing={4}>
                <Table.Tbody>
                  {differingFields.map((f) => (
                    <Table.Tr key={f.name}>
                      <Table.Th scope="row">{f.label}</Table.Th>
                      {[item, duplicate].map((record, column) => (
                        <Table.Td key={record.id}>
                          <Radio
                            name={`merge-${f.name}`}
                            label={formatValue(record, f)}
                            aria-label={`${f.label}: ${formatValue(record, f)}`}
                            checked={fieldsFromDuplicate.has(f.name) === (column === 1)}
                            onChange={() => selectValueSource(f.name, column === 1)}
                          />
                        </Table.Td>
                      ))}
                    </Table.Tr>
                  ))}
                </Table.Tbody>
              </Table>
            )}
            <ErrorAlert error={mergeRecords.error} />
            <Button onClick={() => mergeRecords.mutate(duplicate)} loading={mergeRecords.isPending}>
              {i18n.t("Merge")}
            </Button>
            <Text size="sm" c="dimmed">
              {i18n.t("You can undo a merge from the recycle bin.")}
            </Text>
          </>
        )}
      </Stack>
    </Modal>
  );
}
