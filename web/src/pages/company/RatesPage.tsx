import { i18n } from "@lingui/core";
import { Alert, Button, Card, Fieldset, Group, Select, SimpleGrid, Stack, Text, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useMemo, useState } from "react";
import { fetchPage } from "../../api/client";
import { queryClient, useCompanyCurrency, useEntity } from "../../api/hooks";
import { createRecord, etagOf, updateRecord } from "../../api/records";
import type { Field } from "../../api/types";
import { isoDate } from "../../ui/dates";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { HeadOfficeNotice, useIsMaster } from "../../ui/HeadOffice";
import { Input } from "../../ui/Input";
import { parseNumber } from "../../ui/inputValue";
import { fieldsNamed } from "../../ui/labels";
import { AnchorLink } from "../../ui/links";
import { PageHeader, Panel, RowsSkeleton } from "../../ui/Panel";
import { Row, Rows } from "../../ui/Rows";
import { textOf } from "../../ui/Value";
import { currencyOptions } from "./options";

// RatesPage enters exchange rates against the company's currency, and lists the latest ones.
export function RatesPage() {
  const entity = useEntity("exchange_rate");
  const base = useCompanyCurrency();
  const { data, error } = useQuery({
    queryKey: ["list", "exchange_rate", "latest"],
    queryFn: ({ signal }) => fetchPage("exchange_rate", { sort: "-valid_from,currency" }, signal),
  });
  const [dateField, rateField] = entity ? fieldsNamed(entity, ["valid_from", "rate"]) : [];
  if (!dateField || !rateField) return error ? <ErrorAlert error={error} /> : <RowsSkeleton />;
  return (
    <Stack maw={720} gap="sm">
      <PageHeader title={i18n.t("Exchange rates")} />
      <Text size="sm">
        {i18n.t("A rate applies from its date until the next rate.")}{" "}
        {i18n.t("Prices and totals use the rate of the record’s date. Filters, sorting, and rules use today’s rate.")}
      </Text>
      <HeadOfficeNotice reason="" />
      {base ? (
        <RateForm base={base} dateField={dateField} />
      ) : (
        <Alert>{i18n.t("First choose your currency under Settings > Company.")}</Alert>
      )}
      <ErrorAlert error={error} />
      {data && data.items.length > 0 && (
        <Panel
          title={i18n.t("Latest rates")}
          actions={
            <AnchorLink to="/$entity" params={{ entity: "exchange_rate" }} size="sm" lh="1.5rem">
              {i18n.t("View all")}
            </AnchorLink>
          }
        >
          <Rows>
            {data.items.map((r) => (
              <Row
                key={r.id}
                to={`/exchange_rate/${r.id}`}
                title={`1 ${r.base} = ${textOf(rateField, r.rate)} ${r.currency}`}
                end={textOf(dateField, r.valid_from)}
              />
            ))}
          </Rows>
        </Panel>
      )}
    </Stack>
  );
}

// saveRate creates the rate of a currency pair and day, or corrects it.
async function saveRate(base: string, currency: string, day: string, rate: string) {
  const filter = `base == "${base}" && currency == "${currency}" && valid_from == date("${day}")`;
  const [old] = day ? (await fetchPage("exchange_rate", { filter })).items : [];
  if (old) await updateRecord("exchange_rate", old.id, etagOf(old), { rate });
  else await createRecord("exchange_rate", { base, currency, valid_from: day || null, rate });
  await queryClient.invalidateQueries({ queryKey: ["list"] }); // any list or total may depend on the rate
}

function RateForm({ base, dateField }: { base: string; dateField: Field }) {
  const isMaster = useIsMaster();
  const currencies = useMemo(() => currencyOptions().filter((o) => o.value !== base), [base]);
  const [currency, setCurrency] = useState<string | null>(null);
  const [rate, setRate] = useState("");
  const [day, setDay] = useState(() => isoDate(new Date()));
  const save = useMutation({
    mutationFn: () => saveRate(base, currency ?? "", day, parseNumber(rate) ?? rate),
    onSuccess: () => setRate(""),
  });
  return (
    <Card
      withBorder
      component="form"
      onSubmit={(event) => {
        event.preventDefault();
        save.mutate();
      }}
    >
      <Fieldset variant="unstyled" disabled={!isMaster}>
        <Stack>
          <SimpleGrid cols={{ base: 1, sm: 3 }}>
            <Select
              required
              searchable
              allowDeselect={false}
              label={i18n.t("Currency")}
              data={currencies}
              value={currency}
              onChange={setCurrency}
            />
            <TextInput
              required
              inputMode="decimal"
              autoComplete="off"
              label={i18n.t("Rate")}
              description={`1 ${base} = ${rate || "…"} ${currency ?? ""}`}
              inputWrapperOrder={["label", "input", "description"]}
              value={rate}
              onChange={(e) => setRate(e.currentTarget.value)}
            />
            <Input field={dateField} value={day} onChange={(value) => setDay(String(value ?? ""))} />
          </SimpleGrid>
          <ErrorAlert error={save.error} />
          <Group>
            <Button type="submit" loading={save.isPending}>
              {i18n.t("Save rate")}
            </Button>
            <Text role="status" size="sm">
              {save.isSuccess && !rate && i18n.t("Saved")}
            </Text>
          </Group>
        </Stack>
      </Fieldset>
    </Card>
  );
}
