import { i18n } from "@lingui/core";
import { Alert, Button, Grid, Skeleton, Stack, Tabs, Text, Title } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useParams } from "@tanstack/react-router";
import { type KeyboardEvent, Suspense, useEffect } from "react";
import { useAnnex } from "../../api/annex";
import { Problem } from "../../api/client";
import { queries, useEntity, useItem, useSchema } from "../../api/hooks";
import { restore } from "../../api/records";
import type { Entity, Item } from "../../api/types";
import { Deferred } from "../../ui/Deferred";
import { useDraft } from "../../ui/draft";
import { lazy } from "../../ui/lazy";
import { titleOf } from "../../ui/title";
import { Customer } from "./Customer";
import { lineOf } from "./document";
import { useEditing } from "./editing";
import { Fields, fieldsOf } from "./Fields";
import { Files } from "./Files";
import { Head } from "./Head";
import { Invite, Messages } from "./Portal";
import { Related } from "./Related";
import css from "./record.module.css";
import { SaveBar } from "./SaveBar";
import { Standing } from "./Standing";
import { Story, told } from "./Story";

// What only some records have, or not everybody opens, is read when it is wanted.
const Lines = lazy(() => import("./Lines").then((m) => ({ default: m.Lines })));
const History = lazy(() => import("./History").then((m) => ({ default: m.History })));

const inOverview = new Set(["contact", "opportunity", "order", "invoice", "case", "feedback", "activity"]);

export function RecordPage() {
  const { entity: name = "", id = "" } = useParams({ strict: false });
  const schema = useSchema();
  const entity = useEntity(name);
  const item = useItem(name, id);
  if (schema.data && !entity)
    return <Alert color="red">{i18n.t("There is nothing called {name} here.", { name })}</Alert>;
  if (item.error instanceof Problem && item.error.code === "deleted" && entity)
    return <Deleted key={id} entity={entity} id={id} />;
  const withdrawn = item.error instanceof Problem && [403, 404, 410].includes(item.error.status);
  if (item.error && (withdrawn || !item.data))
    return (
      <Alert color="red" title={i18n.t("This cannot be shown")}>
        {item.error.message}
      </Alert>
    );
  if (!entity || !item.data) return <Skeleton height={240} aria-label={i18n.t("Loading")} />;
  return <Record key={id} entity={entity} item={item.data} />;
}

function Record({ entity, item }: { entity: Entity; item: Item }) {
  const editing = useEditing(entity, item);
  const { attention: notes, error } = useAnnex(entity.name, item.id);
  const title = titleOf(entity, item) || entity.label;
  useEffect(() => {
    document.title = `${title} · Tradepost`;
  }, [title]);
  const typing = editing.all || Object.keys(editing.draft.typed).length > 0;
  const onKeyDown = (event: KeyboardEvent) => {
    const line = event.target instanceof HTMLInputElement && event.target.getAttribute("aria-haspopup") === null;
    if (
      event.key === "Enter" &&
      (event.ctrlKey || event.metaKey || (line && !editing.all)) &&
      !event.defaultPrevented
    ) {
      event.preventDefault();
      editing.save();
    }
  };
  const fields = <Fields entity={entity} item={item} editing={editing} notes={notes} />;
  const line = lineOf(useSchema().data?.entities ?? [], entity.name);
  const customer = (entity.name === "account" || entity.name === "contact") && entity.name;
  const shown = customer ? inOverview : new Set([line?.name ?? ""]);
  const main = customer && <Customer entity={customer} id={item.id} title={title} />;
  return (
    <Stack gap="md" onKeyDown={onKeyDown}>
      <Head entity={entity} item={item} title={title} onEdit={() => editing.begin()} />
      <Standing item={item} editing={editing} notes={notes} />
      {error && (
        <Alert color="red" title={i18n.t("Files and conflicts cannot be shown")}>
          {error.message}
        </Alert>
      )}
      {entity.name === "contact" && <Invite id={item.id} />}
      {entity.name === "case" && <Messages id={item.id} />}
      {notes
        .filter((n) => !n.field)
        .map((n) => (
          <Alert
            key={n.id}
            color="orange"
            classNames={{ label: css.title }}
            title={i18n.t("Somebody has to look at this")}
          >
            {n.message}
          </Alert>
        ))}
      {line && (
        <Suspense fallback={<Skeleton height={160} />}>
          <Lines document={entity} item={item} line={line} />
        </Suspense>
      )}
      <Deferred>
        <Grid>
          <Grid.Col span={{ base: 12, lg: 7 }}>
            <Stack gap="md">
              {main || fields}
              {told.has(entity.name) && <Story entity={entity.name} id={item.id} />}
              <Files entity={entity.name} id={item.id} />
            </Stack>
          </Grid.Col>
          <Grid.Col span={{ base: 12, lg: 5 }}>
            <Stack gap="md">
              {main && fields}
              <Tabs defaultValue="related" keepMounted={false}>
                <Tabs.List mb="sm">
                  <Tabs.Tab value="related">{i18n.t("Related")}</Tabs.Tab>
                  <Tabs.Tab value="history">{i18n.t("History")}</Tabs.Tab>
                </Tabs.List>
                <Tabs.Panel value="related">
                  <Related entity={entity} id={item.id} title={title} but={shown} />
                </Tabs.Panel>
                <Tabs.Panel value="history">
                  <Suspense>
                    <History entity={entity} id={item.id} />
                  </Suspense>
                </Tabs.Panel>
              </Tabs>
            </Stack>
          </Grid.Col>
        </Grid>
      </Deferred>
      {typing && (
        <SaveBar
          onSave={editing.save}
          onDrop={() => editing.end()}
          saving={editing.saving}
          kept={editing.draft.kept}
          wrong={editing.faults[""]}
        />
      )}
    </Stack>
  );
}

function Deleted({ entity, id }: { entity: Entity; id: string }) {
  const typed = fieldsOf(entity, Object.keys(useDraft(`${entity.name}/${id}`).typed));
  const back = useMutation({
    mutationFn: () => restore(entity.name, id),
    onSuccess: () => queries.invalidateQueries({ queryKey: ["item", entity.name, id] }),
  });
  return (
    <>
      <Title order={1} mb="md">
        {entity.label}
      </Title>
      <Alert title={i18n.t("This is deleted")} role="status">
        <Text size="sm" mb="sm">
          {i18n.t("It can be brought back for 60 days, with all that belongs to it.")}
        </Text>
        {typed.length > 0 && (
          <Text size="sm" mb="sm">
            {i18n.t("What you have typed is kept, and is there again then: {fields}.", {
              fields: typed.map((f) => f.label).join(", "),
            })}
          </Text>
        )}
        <Button onClick={() => back.mutate()} loading={back.isPending}>
          {i18n.t("Undo")}
        </Button>
        {back.error && <Text c="red">{back.error.message}</Text>}
      </Alert>
    </>
  );
}
