import { i18n } from "@lingui/core";
import { Alert, Button, Group, Skeleton, Text, Title } from "@mantine/core";
import { useDisclosure, useMediaQuery } from "@mantine/hooks";
import { Link, useParams } from "@tanstack/react-router";
import { Suspense, useMemo } from "react";
import { useEntity, useSchema } from "../../api/hooks";
import { useRows } from "../../api/lists";
import type { Entity, Schema } from "../../api/types";
import { Deferred } from "../../ui/Deferred";
import { fieldsOf, pathsOf } from "../../ui/filter/paths";
import { allOf, searchFilter } from "../../ui/filter/text";
import { pluralOf } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { ColumnsMenu } from "./ColumnsMenu";
import { fieldsByName, moveBefore, useColumnPreferences } from "./columns";
import { EmptyList, ListError } from "./EmptyList";
import { ExportMenu } from "./ExportMenu";
import classes from "./list.module.css";
import { useListParams } from "./params";
import { QuickSearch } from "./QuickSearch";
import { RecordCards } from "./RecordCards";
import { RecordTable } from "./RecordTable";
import { SelectionBar } from "./SelectionBar";
import { useSelection } from "./selection";
import { toggleSort } from "./sort";
import { ViewsMenu } from "./ViewsMenu";
import { ViewTypeSelect } from "./ViewTypeSelect";

// Less common views are loaded on demand.
const MapView = lazy(() => import("./map/MapView"));
const Board = lazy(() => import("./Board").then((m) => ({ default: m.Board })));
const RecycleBin = lazy(() => import("../recyclebin/RecycleBin").then((m) => ({ default: m.RecycleBin })));
const TotalsView = lazy(() => import("./TotalsView").then((m) => ({ default: m.TotalsView })));
const FilterPanel = lazy(() => import("../../ui/filter/FilterPanel").then((m) => ({ default: m.FilterPanel })));

export function ListPage() {
  const { entity: name = "" } = useParams({ strict: false });
  const schema = useSchema();
  const entity = useEntity(name);
  if (entity && schema.data) return <List key={name} schema={schema.data} entity={entity} />;
  if (schema.isPending) return <Skeleton height={400} />;
  if (schema.error) return <Alert color="red">{schema.error.message}</Alert>;
  return (
    <Alert color="red" title={i18n.t("List “{name}” not found", { name })}>
      {i18n.t("Select another list from the menu, or ask an administrator for access.")}
    </Alert>
  );
}

function List({ schema, entity }: { schema: Schema; entity: Entity }) {
  const [params, updateParams] = useListParams();
  const [columnPreferences, setColumnPreferences] = useColumnPreferences(entity.name);
  const isNarrowScreen = useMediaQuery("(max-width: 48em)", undefined, { getInitialValueInEffect: false });
  const [filterOpen, filterPanel] = useDisclosure();
  const [recycleBinOpen, recycleBin] = useDisclosure();
  const availableFields = useMemo(() => fieldsOf(entity), [entity]);
  const visibleFieldNames = params.fields || columnPreferences.fields || (entity.effective_layout.list ?? []).join(",");
  const fields = useMemo(
    () => fieldsByName(availableFields, visibleFieldNames.split(",")),
    [availableFields, visibleFieldNames],
  );
  const boardField = availableFields.find((f) => f.name === params.board && f.kind === "choice");
  const mapField = availableFields.find((f) => f.name === params.board && f.kind === "address");
  const totalsField = availableFields.find((f) => f.name === params.sums);
  const filter = allOf(params.filter, searchFilter(entity, params.q));
  const queryFields = [...fields.map((f) => f.name), ...entity.title, ...(boardField ? [boardField.name] : [])];
  const query = { entity: entity.name, filter, sort: params.sort, fields: [...new Set(queryFields)].join(",") };
  const { first: records, count, counted, rows } = useRows(query);
  const selection = useSelection(rows.items, filter, records.isPlaceholderData);
  const setVisibleFields = (fields: string[]) => {
    if (params.fields) updateParams({ fields: fields.join(",") }, true);
    else setColumnPreferences({ ...columnPreferences, fields: fields.join(",") });
  };
  const showAll = () => updateParams({ filter: "", q: "", sort: "", view: "" });
  const listProps = { entity, fields, rows };
  return (
    <div className={classes.page}>
      <Group justify="space-between" wrap="nowrap">
        <Group gap="sm" align="baseline">
          <Title order={1}>{pluralOf(entity)}</Title>
          <Text c="dimmed" size="sm" role="status">
            {count !== undefined && i18n.t("{count, plural, one {# record} other {# records}}", { count })}
          </Text>
        </Group>
        <Button
          renderRoot={(props) => <Link to="/$entity/$id" params={{ entity: entity.name, id: "new" }} {...props} />}
        >
          {i18n.t("New")}
        </Button>
      </Group>
      <Group gap="xs">
        <ViewsMenu
          entity={entity}
          params={params}
          fields={fields.map((f) => f.name).join(",")}
          onChange={updateParams}
        />
        <QuickSearch text={params.q} onChange={(q) => updateParams({ q }, true)} />
        <Button
          size="xs"
          variant={params.filter ? "light" : "default"}
          aria-expanded={filterOpen}
          onClick={filterPanel.toggle}
        >
          {params.filter ? i18n.t("Filter (active)") : i18n.t("Filter")}
        </Button>
        <ColumnsMenu
          availableFields={availableFields}
          visibleNames={fields.map((f) => f.name)}
          onChange={setVisibleFields}
          onReset={() => {
            setColumnPreferences({});
            updateParams({ fields: "" }, true);
          }}
        />
        <ViewTypeSelect fields={availableFields} params={params} onChange={updateParams} />
        <ExportMenu
          query={{ entity: entity.name, filter, sort: params.sort, fields: fields.map((f) => f.name).join(",") }}
          name={pluralOf(entity)}
          selected={selection.everything ? [] : [...selection.selected.keys()]}
        />
        <Button size="xs" variant="default" onClick={recycleBin.open}>
          {i18n.t("Recycle bin")}
        </Button>
      </Group>
      {recycleBinOpen && (
        <Suspense>
          <RecycleBin entity={entity.name} onClose={recycleBin.close} />
        </Suspense>
      )}
      {filterOpen && (
        <Suspense>
          <FilterPanel
            entity={entity.name}
            fields={pathsOf(schema, entity)}
            filter={params.filter}
            error={params.filter && records.error ? records.error.message : undefined}
            onChange={(filter, replace) => updateParams({ filter }, replace)}
          />
        </Suspense>
      )}
      <SelectionBar entity={entity} filter={filter} selection={selection} count={counted ? count : undefined} />
      {records.error ? (
        <ListError error={records.error} onRetry={() => records.refetch()} onReset={showAll} />
      ) : records.isPending ? (
        <Skeleton className={classes.scroll} />
      ) : rows.items.size === 0 ? (
        <EmptyList entity={entity} filtered={filter !== ""} onShowAll={showAll} />
      ) : mapField ? (
        <Suspense fallback={<Skeleton className={classes.scroll} />}>
          <MapView entity={entity} field={mapField} filter={filter} />
        </Suspense>
      ) : totalsField ? (
        <Suspense fallback={<Skeleton className={classes.scroll} />}>
          <TotalsView
            {...{ entity, fields, filter }}
            groupField={totalsField}
            onOpen={(condition) => updateParams({ filter: allOf(params.filter, condition), sums: "" })}
          />
        </Suspense>
      ) : boardField ? (
        <Suspense fallback={<Skeleton className={classes.scroll} />}>
          <Deferred fallback={<Skeleton className={classes.scroll} />}>
            <Board
              entity={entity}
              groupField={boardField}
              fields={fields}
              items={[...rows.items.values()]}
              query={query}
            />
          </Deferred>
        </Suspense>
      ) : isNarrowScreen ? (
        <RecordCards {...listProps} />
      ) : (
        <Deferred fallback={<Skeleton className={classes.scroll} />}>
          <RecordTable
            {...listProps}
            selection={selection}
            sort={params.sort}
            onSort={(name, keepOthers) => updateParams({ sort: toggleSort(params.sort, name, keepOthers) })}
            widths={columnPreferences.widths ?? {}}
            onWidth={(name, width) =>
              setColumnPreferences({ ...columnPreferences, widths: { ...columnPreferences.widths, [name]: width } })
            }
            onMove={(name, before) =>
              setVisibleFields(
                moveBefore(
                  fields.map((f) => f.name),
                  name,
                  before,
                ),
              )
            }
          />
        </Deferred>
      )}
    </div>
  );
}
