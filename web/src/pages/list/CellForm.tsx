import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { queries } from "../../api/hooks";
import { change, tokenOf } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { fault, sent, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";

interface Props {
  entity: string;
  field: Field;
  item: Item;
  onClose: () => void;
}

// CellForm changes one value of a list.
export function CellForm({ entity, field, item, onClose }: Props) {
  const [typed, setTyped] = useState(() => typedOf(field, item[field.name]));
  const [tried, setTried] = useState(false);
  const wrong = fault(field, typed);
  const save = useMutation({
    mutationFn: () => change(entity, item.id, tokenOf(item), { [field.name]: sent(field, typed) }),
    onSuccess: async () => {
      await queries.invalidateQueries({ queryKey: ["list", entity] });
      onClose();
    },
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    setTried(true);
    if (wrong === "") save.mutate();
  };
  return (
    <form onSubmit={submit}>
      <Stack gap="xs">
        <Input field={field} typed={typed} was={item[field.name]} onType={setTyped} error={tried ? wrong : ""} focus />
        {save.error && <Alert color="red">{save.error.message}</Alert>}
        <Group gap="xs" justify="flex-end">
          <Button size="xs" variant="default" onClick={onClose}>
            {i18n.t("Cancel")}
          </Button>
          <Button size="xs" type="submit" loading={save.isPending}>
            {i18n.t("Save")}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
