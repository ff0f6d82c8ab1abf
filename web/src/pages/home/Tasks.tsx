import { i18n } from "@lingui/core";
import { Button, Checkbox } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api } from "../../api/client";
import { queryClient } from "../../api/hooks";
import { updateRecord } from "../../api/records";
import type { Api } from "../../api/types";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { RelativeDate } from "../../ui/FieldValue";
import { NewButton } from "../../ui/form/NewButton";
import { Icon } from "../../ui/Icon";
import { notifySaveError } from "../../ui/notifySaveError";
import { EmptyState, Panel, RowsSkeleton } from "../../ui/Panel";
import { Row, Rows } from "../../ui/Rows";

type Todo = Api["AgendaItem"];

const initialRows = 7;

// Tasks lists the tasks, reminders and case deadlines of the next seven days. owner is a user's ID, or undefined for
// everyone.
export function Tasks({ owner }: { owner?: string }) {
  const { data, error } = useQuery({
    queryKey: ["list", "activity", "agenda", owner],
    queryFn: async ({ signal }) => (await api.get("/agenda", { query: { user: owner }, signal })).items,
    meta: { dependsOn: ["case"] },
  });
  const [showAll, setShowAll] = useState(false);
  const [completed, setCompleted] = useState<Todo[]>([]); // these stay in place, so that a wrong click can be undone
  const complete = useMutation({
    mutationFn: ({ todo, done }: { todo: Todo; done: boolean }) => updateRecord("activity", todo.id, "", { done }),
    onMutate: ({ todo, done }) =>
      setCompleted((old) => [...old.filter((t) => t.id !== todo.id), ...(done ? [todo] : [])]),
    onError: (error, { todo, done }) => {
      setCompleted((old) => [...old.filter((t) => t.id !== todo.id), ...(done ? [] : [todo])]);
      notifySaveError(error);
    },
    onSuccess: () => queryClient.invalidateQueries({ queryKey: ["list", "activity"] }),
  });
  const isDone = (todo: Todo) => completed.some((t) => t.id === todo.id);
  // A record with two deadlines is listed once, at the earlier one.
  const open = (data ?? []).filter((todo, i, all) => !isDone(todo) && all.findIndex((t) => t.id === todo.id) === i);
  const dueAt = ({ due }: Todo) => Date.parse(due.length === 10 ? `${due}T23:59:59` : due);
  const todos = [...open, ...completed].sort((a, b) => dueAt(a) - dueAt(b) || a.id.localeCompare(b.id));
  const overdue = open.filter((todo) => todo.overdue).length;
  const kindLabels = {
    task: "",
    reminder: i18n.t("Reminder"),
    respond: i18n.t("Response due"),
    resolve: i18n.t("Resolution due"),
  };
  return (
    <Panel
      title={owner ? i18n.t("My tasks") : i18n.t("Tasks")}
      note={
        open.length > 0 &&
        i18n.t("{overdue} overdue, {upcoming} in the next 7 days", { overdue, upcoming: open.length - overdue })
      }
      actions={
        <NewButton entity="activity" prefill={{ kind: "task" }} size="compact-sm" variant="subtle" me={-8}>
          {i18n.t("Add task")}
        </NewButton>
      }
    >
      <ErrorAlert error={error} />
      {!data && !error && <RowsSkeleton />}
      {data && todos.length === 0 && (
        <EmptyState
          icon="task"
          title={i18n.t("Nothing is due in the next seven days.")}
          hint={i18n.t("Add a task, or set a follow-up when you log a call.")}
        />
      )}
      <Rows>
        {todos.slice(0, showAll ? undefined : initialRows).map((todo) => (
          <Row
            key={todo.id}
            start={
              todo.entity === "activity" ? (
                <Checkbox
                  size="xs"
                  radius="xl"
                  m={4}
                  aria-label={i18n.t("Mark “{title}” as done", { title: todo.title })}
                  checked={isDone(todo)}
                  onChange={(e) => complete.mutate({ todo, done: e.currentTarget.checked })}
                />
              ) : (
                <span style={{ margin: 4, lineHeight: 1, color: "var(--mantine-color-dimmed)" }}>
                  <Icon name="lifebuoy" />
                </span>
              )
            }
            title={todo.title || i18n.t("Untitled")}
            to={todo.entity === "case" ? `/desk?case=${todo.id}` : `/${todo.entity}/${todo.id}`}
            detail={[kindLabels[todo.kind], todo.account].filter(Boolean).join(" · ")}
            end={isDone(todo) ? i18n.t("Done") : <RelativeDate value={todo.due} overdue={todo.overdue} />}
          />
        ))}
      </Rows>
      {!showAll && todos.length > initialRows && (
        <Button size="compact-sm" variant="subtle" ms={-8} onClick={() => setShowAll(true)}>
          {i18n.t("Show {n} more", { n: todos.length - initialRows })}
        </Button>
      )}
    </Panel>
  );
}
