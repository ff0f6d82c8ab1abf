import { i18n } from "@lingui/core";
import {
  ActionIcon,
  Alert,
  Button,
  Checkbox,
  Fieldset,
  Group,
  MultiSelect,
  Select,
  SimpleGrid,
  Stack,
  TextInput,
} from "@mantine/core";
import type { Finding } from "../../api/imports";
import type { Entity, Schema } from "../../api/types";
import { pathOf, type Setup, targetsOf } from "./setup";

interface Props {
  schema: Schema;
  entity: Entity;
  setup: Setup;
  found: Finding;
  onChange: (setup: Setup) => void;
}

// Further asks what the columns do not say: what tells records apart, how dates are written, and
// values that all rows get.
export function Further({ schema, entity, setup, found, onChange }: Props) {
  const set = (part: Partial<Setup>) => onChange({ ...setup, ...part });
  const goes = found.columns.map((c) => pathOf(setup, c)).filter(Boolean);
  const fields = entity.fields.filter((f) => goes.some((p) => p.split(/[.+?]/).includes(f.name)));
  const money = fields.some((f) => f.money);
  const days = fields.some((f) => f.kind === "date" || f.kind === "instant");
  const links = fields.some((f) => f.kind === "link");
  const customer = ["account", "contact", "lead"].includes(entity.name);
  const holder = found.columns.find((c) => pathOf(setup, c) === found.key)?.header;
  return (
    <Stack>
      <SimpleGrid cols={{ base: 1, sm: 2, lg: 3 }}>
        <MultiSelect
          label={i18n.t("What tells the records apart?")}
          description={i18n.t("Columns such as a customer number. By them a row finds its record again.")}
          data={found.columns.map((c) => c.header)}
          value={setup.apart.length > 0 ? setup.apart : holder ? [holder] : []}
          onChange={(apart) => set({ apart })}
        />
        <Select
          label={i18n.t("What is done with the rows?")}
          description={i18n.t("A record is there already if what tells it apart is the same.")}
          data={[
            { value: "", label: i18n.t("Make new records, and change those that are there") },
            { value: "create", label: i18n.t("Only make new records") },
            { value: "update", label: i18n.t("Only change records that are there") },
          ]}
          value={setup.mode}
          allowDeselect={false}
          onChange={(mode) => set({ mode: mode ?? "" })}
        />
        {money && (
          <TextInput
            label={i18n.t("Currency")}
            description={i18n.t("Of amounts that name none.")}
            placeholder="EUR"
            maxLength={3}
            value={setup.currency}
            onChange={(e) => set({ currency: e.currentTarget.value.toUpperCase() })}
          />
        )}
        {days && (
          <Select
            label={i18n.t("How are dates written?")}
            description={
              found.dates_doubtful ? i18n.t("The file does not show it. Please look.") : i18n.t("As the file shows.")
            }
            data={[
              { value: "dmy", label: i18n.t("Day, month, year: 31/12/2026") },
              { value: "mdy", label: i18n.t("Month, day, year: 12/31/2026") },
              { value: "ymd", label: i18n.t("Year, month, day: 2026-12-31") },
            ]}
            value={setup.dates || found.dates || "dmy"}
            allowDeselect={false}
            onChange={(dates) => set({ dates: dates ?? "" })}
          />
        )}
        {fields.some((f) => f.kind === "decimal") && (
          <Select
            label={i18n.t("How are decimals written?")}
            description={i18n.t("As the file shows.")}
            data={[
              { value: "point", label: i18n.t("With a point: 1,265.50") },
              { value: "comma", label: i18n.t("With a comma: 1.265,50") },
            ]}
            value={setup.decimals || found.decimals || "point"}
            allowDeselect={false}
            onChange={(decimals) => set({ decimals: decimals ?? "" })}
          />
        )}
        {found.encoding && (
          <Select
            label={i18n.t("Letters of the file")}
            description={i18n.t("Choose another one if names look wrong.")}
            data={[
              { value: "windows-1252", label: i18n.t("Western Europe") },
              { value: "windows-1250", label: i18n.t("Central Europe") },
              { value: "windows-1251", label: i18n.t("Cyrillic") },
              { value: "windows-1253", label: i18n.t("Greek") },
              { value: "macintosh", label: i18n.t("Old Macintosh") },
            ]}
            value={setup.encoding || found.encoding}
            allowDeselect={false}
            onChange={(encoding) => set({ encoding: encoding ?? "" })}
          />
        )}
      </SimpleGrid>
      {!found.key && setup.apart.length === 0 && (
        <Alert color="orange">
          {i18n.t(
            "Nothing tells the records apart, so each row makes a new one. Choose a column if some may be there already.",
          )}
        </Alert>
      )}
      {links && (
        <Checkbox
          label={i18n.t("Make the records that rows name and that are not there yet, such as a contact’s company")}
          checked={setup.create}
          onChange={(e) => set({ create: e.currentTarget.checked })}
        />
      )}
      {customer && (
        <Checkbox
          label={i18n.t("Leave out customers that are there already under another number")}
          checked={setup.doubles}
          onChange={(e) => set({ doubles: e.currentTarget.checked })}
        />
      )}
      <Fieldset legend={i18n.t("The same for all rows")}>
        <Stack gap="xs">
          {setup.constants.map((constant, i) => {
            const put = (part: Partial<typeof constant>) =>
              set({ constants: setup.constants.with(i, { ...constant, ...part }) });
            const field = entity.fields.find((f) => f.name === constant.path);
            return (
              // biome-ignore lint/suspicious/noArrayIndexKey: their order does not change
              <Group key={i} align="flex-end" wrap="nowrap">
                <Select
                  aria-label={i18n.t("Field")}
                  data={targetsOf(schema, entity)
                    .filter((t) => !t.value.includes("+"))
                    .map(({ value, label }) => ({ value, label }))}
                  value={constant.path || null}
                  searchable
                  onChange={(path) => put({ path: path ?? "" })}
                />
                {field?.options?.length ? (
                  <Select
                    aria-label={i18n.t("Value")}
                    data={field.options.map((o) => ({ value: o.value, label: o.label ?? o.value }))}
                    value={constant.value || null}
                    onChange={(value) => put({ value: value ?? "" })}
                  />
                ) : (
                  <TextInput
                    aria-label={i18n.t("Value")}
                    value={constant.value}
                    onChange={(e) => put({ value: e.currentTarget.value })}
                  />
                )}
                <ActionIcon
                  variant="subtle"
                  size="lg"
                  aria-label={i18n.t("Remove")}
                  onClick={() => set({ constants: setup.constants.toSpliced(i, 1) })}
                >
                  ✕
                </ActionIcon>
              </Group>
            );
          })}
          <div>
            <Button
              size="xs"
              variant="default"
              onClick={() => set({ constants: [...setup.constants, { path: "", value: "" }] })}
            >
              {i18n.t("Add a value")}
            </Button>
          </div>
        </Stack>
      </Fieldset>
    </Stack>
  );
}
