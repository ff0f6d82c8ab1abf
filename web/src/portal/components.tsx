import { i18n } from "@lingui/core";
import { Alert, Anchor, Button, Stack, Table, Text, Title } from "@mantine/core";
import { type ReactNode, useState } from "react";
import { errorMessage, type Item, type ListQuery, type PortalError, useRecord, useRecords } from "./api";
import { formatMoney, formatNumber, moneyOf } from "./format";
import { linkProps } from "./navigation";

// pageSize is the number of records that "Show more" adds.
const pageSize = 30;

// FailureAlert shows the error of a request, if there is one.
export const FailureAlert = ({ failure }: { failure?: PortalError }) =>
  failure && <Alert color="red">{errorMessage(failure)}</Alert>;

interface RecordListProps {
  entity: string;
  query: ListQuery;
  title: string;
  emptyText: string; // text for an empty list
  basePath: string;
  row: (item: Item) => [left: ReactNode, right: ReactNode];
}

// RecordList shows records as links to their pages.
export function RecordList({ entity, query, title, emptyText, basePath, row }: RecordListProps) {
  const [limit, setLimit] = useState(pageSize);
  const { data, failure } = useRecords(entity, { ...query, limit });
  return (
    <Stack gap="xs" mt="lg">
      <Title order={1} size="h2">
        {title}
      </Title>
      <FailureAlert failure={failure} />
      {data?.items.length === 0 && <Text py="md">{emptyText}</Text>}
      <div>
        {data?.items.map((item) => {
          const [left, right] = row(item);
          return (
            <a key={item.id} className="row" {...linkProps(`${basePath}/${item.id}`)}>
              <span>{left}</span>
              <Text component="span" ta="right">
                {right}
              </Text>
            </a>
          );
        })}
      </div>
      {data?.next && (
        <Button variant="default" onClick={() => setLimit(limit + pageSize)}>
          {i18n.t("Show more")}
        </Button>
      )}
    </Stack>
  );
}

// RecordView loads a record and shows its page or an error.
export function RecordView({
  entity,
  id,
  back,
  children,
}: {
  entity: string;
  id: string;
  back: [string, string];
  children: (item: Item) => ReactNode;
}) {
  const { data, failure } = useRecord(entity, id);
  return (
    <Stack mt="lg">
      <Anchor {...linkProps(back[0])} underline="always" className="no-print" w="fit-content">
        {back[1]}
      </Anchor>
      {failure && !data && <FailureAlert failure={failure} />}
      {data && children(data)}
    </Stack>
  );
}

// PropertyTable shows labels and values, omitting empty values.
export function PropertyTable({ rows }: { rows: [label: string, value: string][] }) {
  return (
    <Table withRowBorders={false} verticalSpacing={4} layout="auto">
      <Table.Tbody>
        {rows
          .filter(([, value]) => value)
          .map(([label, value]) => (
            <Table.Tr key={label}>
              <Table.Th scope="row" fw={400} w="40%">
                {label}
              </Table.Th>
              <Table.Td>{value}</Table.Td>
            </Table.Tr>
          ))}
      </Table.Tbody>
    </Table>
  );
}

// LineItems shows the line items and totals of a document.
export function LineItems({ entity, document }: { entity: string; document: Item }) {
  const query = { filter: `${entity}=="${document.id}"`, sort: "line_number", expand: "product" };
  const { data } = useRecords(`${entity}_line`, query);
  if (!data) return null;
  const charges: [string, unknown][] = [
    [i18n.t("Shipping"), document.freight],
    [document.tax_included ? i18n.t("Included tax") : i18n.t("Tax"), document.tax_amount],
  ];
  return (
    <Table>
      <Table.Thead>
        <Table.Tr>
          <Table.Th scope="col">{i18n.t("Item")}</Table.Th>
          <Table.Th scope="col" ta="right">
            {i18n.t("Quantity")}
          </Table.Th>
          <Table.Th scope="col" ta="right">
            {i18n.t("Amount")}
          </Table.Th>
        </Table.Tr>
      </Table.Thead>
      <Table.Tbody>
        {data.items.map((line) => (
          <Table.Tr key={line.id}>
            <Table.Td>{String(line.description ?? (line.product as { title?: string })?.title ?? "")}</Table.Td>
            <Table.Td ta="right">{formatNumber(line.quantity)}</Table.Td>
            <Table.Td ta="right">{formatMoney(line.amount)}</Table.Td>
          </Table.Tr>
        ))}
      </Table.Tbody>
      <Table.Tfoot>
        {charges
          .filter(([, value]) => Number(moneyOf(value).amount) !== 0)
          .map(([label, value]) => (
            <Table.Tr key={label}>
              <Table.Td colSpan={2}>{label}</Table.Td>
              <Table.Td ta="right">{formatMoney(value)}</Table.Td>
            </Table.Tr>
          ))}
        <Table.Tr>
          <Table.Th scope="row" colSpan={2}>
            {i18n.t("Total")}
          </Table.Th>
          <Table.Td ta="right" fw={700}>
            {formatMoney(document.total)}
          </Table.Td>
        </Table.Tr>
      </Table.Tfoot>
    </Table>
  );
}
