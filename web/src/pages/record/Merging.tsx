import { i18n } from "@lingui/core";
import { Alert, Button, Modal, Radio, Stack, Table, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { queries, useItem } from "../../api/hooks";
import { merge } from "../../api/records";
import type { Entity, Field, Item } from "../../api/types";
import { InputLink } from "../../ui/InputLink";
import { textOf } from "../../ui/Value";
import { mayEdit } from "./editing";

interface Props {
  entity: Entity;
  item: Item;
  title: string;
  onClose: () => void;
}

// Merging makes this record and another one of the same customer, which was entered twice, this one.
// Where the two differ somebody chooses.
export function Merging({ entity, item, title, onClose }: Props) {
  const [other, setOther] = useState<{ id: string; title: string } | null>(null);
  const [taken, setTaken] = useState<Set<string>>(new Set());
  const found = useItem(entity.name, other?.id ?? "").data;
  const join = useMutation({
    mutationFn: () => merge(entity.name, other?.id ?? "", item.id, [...taken]),
    onSuccess: async () => {
      await queries.invalidateQueries({ queryKey: ["item", entity.name] });
      onClose();
    },
  });
  const value = (of: Item, f: Field) => textOf(f, of[f.name]);
  const differing = found
    ? entity.fields.filter(
        (f) =>
          mayEdit(f) &&
          f.kind !== "choices" &&
          f.kind !== "sealed" &&
          value(found, f) !== "" &&
          value(item, f) !== "" &&
          value(found, f) !== value(item, f),
      )
    : [];
  const choose = (name: string, theirs: boolean) => {
    const next = new Set(taken);
    if (theirs) next.add(name);
    else next.delete(name);
    setTaken(next);
  };
  return (
    <Modal opened onClose={onClose} size="xl" title={i18n.t("Merge another record into {title}", { title })}>
      <Stack>
        <InputLink
          label={i18n.t("Which one is the same?")}
          name="other"
          target={entity.name}
          typed={other}
          onType={(chosen) => {
            setTaken(new Set());
            setOther(chosen);
          }}
          autoFocus
        />
        {other?.id === item.id && (
          <Alert color="yellow">{i18n.t("This is the same record. Choose another one.")}</Alert>
        )}
        {found && other?.id !== item.id && (
          <>
            <Text size="sm">
              {i18n.t("All that belongs to {other} will belong to {title}, and what is empty here is filled in.", {
                other: other?.title,
                title,
              })}{" "}
              {differing.length > 0 && i18n.t("Where they differ, choose:")}
            </Text>
            {differing.length > 0 && (
              <Table verticalSpacing={4}>
                <Table.Tbody>
                  {differing.map((f) => (
                    <Table.Tr key={f.name}>
                      <Table.Th scope="row">{f.label}</Table.Th>
                      {[item, found].map((of, theirs) => (
                        <Table.Td key={of.id}>
                          <Radio
                            name={`merge-${f.name}`}
                            label={value(of, f)}
                            aria-label={`${f.label}: ${value(of, f)}`}
                            checked={taken.has(f.name) === (theirs === 1)}
                            onChange={() => choose(f.name, theirs === 1)}
                          />
                        </Table.Td>
                      ))}
                    </Table.Tr>
                  ))}
                </Table.Tbody>
              </Table>
            )}
            {join.error && <Alert color="red">{join.error.message}</Alert>}
            <Button onClick={() => join.mutate()} loading={join.isPending}>
              {i18n.t("Merge them")}
            </Button>
            <Text size="sm" c="dimmed">
              {i18n.t("This can be undone from the recycle bin.")}
            </Text>
          </>
        )}
      </Stack>
    </Modal>
  );
}
