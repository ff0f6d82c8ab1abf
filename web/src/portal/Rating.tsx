import { i18n } from "@lingui/core";
import { Button, Stack, Text, Textarea } from "@mantine/core";
import { useRef, useState } from "react";
import { api, type PortalError, refetchAll, useRecords } from "./api";
import { FailureAlert } from "./components";
import type { Customer } from "./types";

// Rating lets a customer rate an order or a case once.
export function Rating({ me, entity, id }: { me: Customer; entity: "order" | "case"; id: string }) {
  const ratings = useRecords("feedback", { filter: `${entity}=="${id}"`, limit: 1 }).data?.items;
  const [score, setScore] = useState(0);
  const [comment, setComment] = useState("");
  const [busy, setBusy] = useState(false);
  const [failure, setFailure] = useState<PortalError>();
  const givenAt = useRef(""); // set once, so a retry has the same body and reuses its idempotency key
  if (!ratings) return null;
  if (ratings[0])
    return (
      <Text role="status">
        {i18n.t("Thank you for your feedback. Your rating: {score} out of 5 stars.", {
          score: Number(ratings[0].score),
        })}
      </Text>
    );
  const send = async () => {
    setBusy(true);
    setFailure(undefined);
    givenAt.current ||= new Date().toISOString();
    const feedback = { kind: "csat", score, comment: comment || null, given_at: givenAt.current };
    await api
      .post("/{entity}", { path: { entity: "feedback" }, body: { ...feedback, contact: me.id, [entity]: id } })
      .then(refetchAll, setFailure);
    setBusy(false);
  };
  return (
    <Stack gap="xs" className="no-print">
      <fieldset className="stars">
        <legend>{i18n.t("How satisfied are you?")}</legend>
        {[1, 2, 3, 4, 5].map((n) => (
          <label key={n}>
            <input
              type="radio"
              name="stars"
              checked={score === n}
              onChange={() => setScore(n)}
              aria-label={i18n.t("{n, plural, one {# star} other {# stars}}", { n })}
            />
            <span aria-hidden>{n <= score ? "★" : "☆"}</span>
          </label>
        ))}
      </fieldset>
      {score > 0 && (
        <>
          <Textarea
            label={i18n.t("Comment (optional)")}
            autosize
            minRows={2}
            value={comment}
            onChange={(e) => setComment(e.currentTarget.value)}
          />
          <Button loading={busy} onClick={send} w="fit-content">
            {i18n.t("Send")}
          </Button>
        </>
      )}
      <FailureAlert failure={failure} />
    </Stack>
  );
}
