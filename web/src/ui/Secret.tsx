import { i18n } from "@lingui/core";
import { Button, CopyButton, Group, Stack, Text, TextInput } from "@mantine/core";

// Secret displays a value that is shown only once, with a copy button.
export function Secret({ label, value, hint }: { label: string; value: string; hint?: string }) {
  return (
    <Stack gap="xs">
      <Group gap="xs" align="end" wrap="nowrap">
        <TextInput
          flex={1}
          label={label}
          value={value}
          readOnly
          autoComplete="off"
          spellCheck={false}
          onFocus={(e) => e.currentTarget.select()}
          styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
        />
        <CopyButton value={value}>
          {({ copied, copy }) => (
            <Button onClick={copy} variant={copied ? "light" : "filled"} aria-live="polite" data-autofocus>
              {copied ? i18n.t("Copied") : i18n.t("Copy")}
            </Button>
          )}
        </CopyButton>
      </Group>
      {hint && <Text size="sm">{hint}</Text>}
    </Stack>
  );
}
