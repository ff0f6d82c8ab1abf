import { i18n } from "@lingui/core";
import { Button, Group, Stack } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { ErrorAlert } from "../ErrorAlert";
import { FormDialog } from "./FormDialog";

interface Props {
  title: string;
  label: string; // of the button that runs the action
  color?: string; // of that button
  action: () => Promise<unknown>;
  width?: number; // pixels
  onClose: () => void;
  children: ReactNode;
}

// ActionDialog asks for confirmation or input, and runs an action. It closes on success, and otherwise shows the error.
export function ActionDialog({ title, label, action, color, width, onClose, children }: Props) {
  const run = useMutation({ mutationFn: () => action(), onSuccess: () => onClose() });
  return (
    <FormDialog title={title} width={width} onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault();
          run.mutate();
        }}
      >
        <Stack>
          {children}
          <ErrorAlert error={run.error} />
          <Group justify="flex-end" gap="xs">
            <Button variant="default" disabled={run.isPending} onClick={onClose}>
              {i18n.t("Cancel")}
            </Button>
            <Button type="submit" color={color} loading={run.isPending}>
              {label}
            </Button>
          </Group>
        </Stack>
      </form>
    </FormDialog>
  );
}
