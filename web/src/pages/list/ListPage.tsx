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
import { all, finding } from "../../ui/filter/text";
import { pluralOf } from "../../ui/labels";
import { lazy } from "../../ui/lazy";
import { ChosenBar } from "./ChosenBar";
import { ColumnsMenu } from "./ColumnsMenu";
import { moved, named, useColumns } from "./columns";
import { ExportMenu } from "./ExportMenu";
import classes from "./list.module.css";
import { useLook } from "./look";
import { Nothing, Trouble } from "./Nothing";
import { QuickSearch } from "./QuickSearch";
import { RecordCards } from "./RecordCards";
import { RecordTable } from "./RecordTable";
import { ShownAs } from "./ShownAs";
import { useSelection } from "./selection";
import { turned } from "./sort";
import { ViewsMenu } from "./ViewsMenu";

// What not everybody opens is read when it is wanted.
const Places = lazy(() => import("./map/Places"));
const Board = lazy(() => import("./Board").then((m) => ({ default: m.Board })));
const Bin = lazy(() => import("../bin/Bin").then((m) => ({ default: m.Bin })));
const Groups = lazy(() => import("./Groups").then((m) => ({ default: m.Groups })));
const FilterPanel = lazy(() => import("../../ui/filter/FilterPanel").then((m) => ({ default: m.FilterPanel })));

export function ListPage() {
  const { entity: name = "" } = useParams({ strict: false });
  const schema = useSchema();
  const entity = useEntity(name);
  if (entity && schema.data) return <List key={name} schema={schema.data} entity={entity} />;
  if (schema.isPending) return <Skeleton height={400} />;
  return (
    <Alert color="red" title={i18n.t("There is no list “{name}”", { name })}>
      {schema.error?.message ?? i18n.t("Choose another one in the menu, or ask who may show it to you.")}
    </Alert>
  );
}

function List({ schema, entity }: { schema: Schema; entity: Entity }) {
  const [look, change] = useLook();
  const [columns, setColumns] = useColumns(entity.name);
  const narrow = useMediaQuery("(max-width: 48em)", undefined, { getInitialValueInEffect: false });
  const [filtering, filterPanel] = useDisclosure();
  const [binOpen, bin] = useDisclosure();
  const possible = useMemo(() => fieldsOf(entity), [entity]);
  const names = look.fields || columns.fields || (entity.shown.list ?? []).join(",");
  const fields = useMemo(() => named(possible, names.split(",")), [possible, names]);
  const by = possible.find((f) => f.name === look.board && f.kind === "choice");
  const where = possible.find((f) => f.name === look.board && f.kind === "address");
  const summed = possible.find((f) => f.name === look.sums);
  const filter = all(look.filter, finding(entity, look.q));
  const needed = [...fields.map((f) => f.name), ...entity.title, ...(by ? [by.name] : [])];
  const asked = { entity: entity.name, filter, sort: look.sort, fields: [...new Set(needed)].join(",") };
  const { first: records, count, counted, rows } = useRows(asked);
  const selection = useSelection(rows.items, filter, records.isPlaceholderData);
  const show = (fields: string[]) => {
    if (look.fields) change({ fields: fields.join(",") }, true);
    else setColumns({ ...columns, fields: fields.join(",") });
  };
  const showAll = () => change({ filter: "", q: "", sort: "", view: "" });
  const shown = { entity, fields, rows };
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
        <ViewsMenu entity={entity} look={look} fields={fields.map((f) => f.name).join(",")} onChange={change} />
        <QuickSearch text={look.q} onChange={(q) => change({ q }, true)} />
        <Button
          size="xs"
          variant={look.filter ? "light" : "default"}
          aria-expanded={filtering}
          onClick={filterPanel.toggle}
        >
          {look.filter ? i18n.t("Filter: on") : i18n.t("Filter")}
        </Button>
        <ColumnsMenu
          all={possible}
          shown={fields.map((f) => f.name)}
          onChange={show}
          onReset={() => {
            setColumns({});
            change({ fields: "" }, true);
          }}
        />
        <ShownAs fields={possible} look={look} onChange={change} />
        <ExportMenu
          asked={{ entity: entity.name, filter, sort: look.sort, fields: fields.map((f) => f.name).join(",") }}
          name={pluralOf(entity)}
          chosen={selection.everything ? [] : [...selection.chosen.keys()]}
        />
        <Button size="xs" variant="default" onClick={bin.open}>
          {i18n.t("Recycle bin")}
        </Button>
      </Group>
      {binOpen && (
        <Suspense>
          <Bin entity={entity.name} onClose={bin.close} />
        </Suspense>
      )}
      {filtering && (
        <Suspense>
          <FilterPanel
            entity={entity.name}
            fields={pathsOf(schema, entity)}
            filter={look.filter}
            error={look.filter && records.error ? records.error.message : undefined}
            onChange={(filter, replace) => change({ filter }, replace)}
          />
        </Suspense>
      )}
      <ChosenBar entity={entity} filter={filter} selection={selection} count={counted ? count : undefined} />
      {records.error ? (
        <Trouble error={records.error} onRetry={() => records.refetch()} onReset={showAll} />
      ) : records.isPending ? (
        <Skeleton className={classes.scroll} />
      ) : rows.items.size === 0 ? (
        <Nothing entity={entity} narrowed={filter !== ""} onAll={showAll} />
      ) : where ? (
        <Suspense fallback={<Skeleton className={classes.scroll} />}>
          <Places entity={entity} field={where} filter={filter} />
        </Suspense>
      ) : summed ? (
        <Suspense fallback={<Skeleton className={classes.scroll} />}>
          <Groups
            {...{ entity, fields, filter }}
            by={summed}
            onOpen={(condition) => change({ filter: all(look.filter, condition), sums: "" })}
          />
        </Suspense>
      ) : by ? (
        <Suspense fallback={<Skeleton className={classes.scroll} />}>
          <Deferred fallback={<Skeleton className={classes.scroll} />}>
            <Board entity={entity} by={by} fields={fields} items={[...rows.items.values()]} asked={asked} />
          </Deferred>
        </Suspense>
      ) : narrow ? (
        <RecordCards {...shown} />
      ) : (
        <Deferred fallback={<Skeleton className={classes.scroll} />}>
          <RecordTable
            {...shown}
            selection={selection}
            sort={look.sort}
            onSort={(name, keep) => change({ sort: turned(look.sort, name, keep) })}
            widths={columns.widths ?? {}}
            onWidth={(name, width) => setColumns({ ...columns, widths: { ...columns.widths, [name]: width } })}
            onMove={(name, before) =>
              show(
                moved(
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
