import { draggable, dropTargetForElements } from "@atlaskit/pragmatic-drag-and-drop/element/adapter";
import { i18n } from "@lingui/core";
import { ActionIcon, Anchor, Group, Skeleton, Text } from "@mantine/core";
import { Link } from "@tanstack/react-router";
import { useEffect, useRef, useState } from "react";
import { Problem } from "../../api/client";
import type { Op } from "../../api/records";
import { type Card, changing, removing } from "../../api/reports";
import { Deferred } from "../../ui/Deferred";
import { stockName } from "../../ui/report/names";
import { ReportView } from "../../ui/report/ReportView";
import { between } from "./arrange";
import classes from "./dashboard.module.css";

interface Props {
  cards: Card[];
  at: number;
  edits: boolean;
  onArrange: (ops: Op[]) => void;
}

// ReportCard shows a report, and lets itself be moved, sized and removed.
export function ReportCard({ cards, at, edits, onArrange }: Props) {
  const card = cards[at] as Card;
  const name = stockName(card.report);
  const place = (moved: string, to: number) => onArrange(changing(moved, { place: between(cards, to) }));
  const [box, over] = useMoving(card.id, edits, (moved) => {
    const from = cards.findIndex((c) => c.id === moved);
    place(moved, from < at ? at + 1 : at);
  });
  const step = (label: string, sign: string, off: boolean, run: () => void) => (
    <ActionIcon size="sm" variant="default" aria-label={label} title={label} disabled={off} onClick={run}>
      {sign}
    </ActionIcon>
  );
  return (
    <li
      ref={box}
      className={classes.card}
      data-width={card.width}
      data-over={over || undefined}
      data-edits={edits || undefined}
    >
      <Group justify="space-between" gap="xs" mb={6} align="flex-start">
        <h2 className={classes.name}>
          <Anchor component={Link} to={`/reports/${card.report.id}`} inherit c="inherit">
            {name}
          </Anchor>
        </h2>
        {edits && (
          <Group gap={3} wrap="nowrap" role="group" aria-label={i18n.t("Arrange “{name}”", { name })}>
            {step(i18n.t("“{name}” further to the front", { name }), "←", at === 0, () => place(card.id, at - 1))}
            {step(i18n.t("“{name}” further to the back", { name }), "→", at === cards.length - 1, () =>
              place(card.id, at + 2),
            )}
            {step(i18n.t("“{name}” narrower", { name }), "−", card.width <= 1, () =>
              onArrange(changing(card.id, { width: card.width - 1 })),
            )}
            {step(i18n.t("“{name}” wider", { name }), "+", card.width >= 4, () =>
              onArrange(changing(card.id, { width: card.width + 1 })),
            )}
            {step(i18n.t("Remove “{name}”", { name }), "×", false, () => onArrange(removing(card.id)))}
          </Group>
        )}
      </Group>
      {card.result ? (
        <Deferred fallback={<Skeleton height={card.report.shown === "number" ? 48 : 260} />}>
          <ReportView asked={card.report} shown={card.report.shown ?? "table"} result={card.result} name={name} />
        </Deferred>
      ) : (
        <Text size="sm" c="dimmed">
          {card.problem && new Problem(0, card.problem.code, card.problem.detail).message}
        </Text>
      )}
    </li>
  );
}

// useMoving lets a card be dragged onto another one. The arrows do it by keyboard.
function useMoving(id: string, on: boolean, onDrop: (moved: string) => void) {
  const box = useRef<HTMLLIElement>(null);
  const [over, setOver] = useState(false);
  const drop = useRef(onDrop);
  drop.current = onDrop;
  useEffect(() => {
    const element = box.current;
    if (!element || !on) return;
    const stops = [
      draggable({ element, getInitialData: () => ({ reportCard: id }) }),
      dropTargetForElements({
        element,
        canDrop: ({ source }) => typeof source.data.reportCard === "string" && source.data.reportCard !== id,
        onDragEnter: () => setOver(true),
        onDragLeave: () => setOver(false),
        onDrop: ({ source }) => {
          setOver(false);
          drop.current(String(source.data.reportCard));
        },
      }),
    ];
    return () => {
      for (const stop of stops) stop();
    };
  }, [id, on]);
  return [box, over] as const;
}
