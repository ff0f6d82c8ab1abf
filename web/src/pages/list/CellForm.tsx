import { i18n } from "@lingui/core";
import { Alert, Button, Group, Stack } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useState } from "react";
import { queries } from "../../api/hooks";
import { change, tokenOf } from "../../api/records";
import type { Field, Item } from "../../api/types";
import { useDraft } from "../../ui/draft";
import { fault, sent, type Typed, typedOf } from "../../ui/entry";
import { Input } from "../../ui/Input";
import { Compare } from "../record/Compare";
import { differs, isOvertaken } from "../record/editing";

interface Props {
  entity: string;
  field: Field;
  item: Item;
  onClose: () => void;
}

// CellForm changes one value of a list. What is typed is there again when the cell is opened after a
// reload, or after its row was out of view.
export function CellForm({ entity, field, item, onClose }: Props) {
  const draft = useDraft(`${entity}/${item.id}/cell/${field.name}`);
  const value = item[field.name];
  const begun = field.name in draft.typed;
  const typed = begun ? (draft.typed[field.name] ?? null) : typedOf(field, value);
  const before = begun ? draft.before[field.name] : value;
  const [tried, setTried] = useState(false);
  const [rested] = useDebouncedValue(begun && typed, 700); // nobody is told that half an address is none
  const wrong = fault(field, typed);
  const overtaken = isOvertaken(field, item, draft);
  const type = (to: Typed) => draft.type(field, to, tokenOf(item), value);
  const close = () => {
    draft.drop();
    onClose();
  };
  const save = useMutation({
    mutationFn: () => change(entity, item.id, tokenOf(item), { [field.name]: sent(field, typed) }),
    onSuccess: async () => {
      await queries.invalidateQueries({ queryKey: ["list", entity] });
      close();
    },
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    setTried(true);
    if (!differs(field, typed, before)) close();
    else if (wrong === "" && !overtaken) save.mutate();
  };
  return (
    <form onSubmit={submit} onKeyDownCapture={(event) => event.key === "Escape" && close()}>
      <Stack gap="xs">
        <Input
          field={field}
          typed={typed}
          was={value}
          onType={type}
          error={tried || rested === typed ? wrong : ""}
          focus
        />
        {overtaken && !save.isPending && (
          <Compare
            {...{ field, item, before }}
            mine={typed}
            onTake={close}
            onKeep={(both) => {
              if (both !== undefined) type(both);
              draft.see(field, value);
            }}
          />
        )}
        {save.error && <Alert color="red">{save.error.message}</Alert>}
        <Group gap="xs" justify="flex-end">
          <Button size="xs" variant="default" onClick={close}>
            {i18n.t("Cancel")}
          </Button>
          <Button size="xs" type="submit" loading={save.isPending} disabled={overtaken && !save.isPending}>
            {i18n.t("Save")}
          </Button>
        </Group>
      </Stack>
    </form>
  );
}
