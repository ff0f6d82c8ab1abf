import { i18n } from "@lingui/core";
import { Alert, Button, Stack, Text, Textarea } from "@mantine/core";
import { useRef, useState } from "react";
import { ask, changed, type Fault, listing, plain, useAsk } from "./ask";
import type { Me } from "./who";

// Stars asks how satisfied a customer is with an order or a case, once.
export function Stars({ me, about, id }: { me: Me; about: "order" | "case"; id: string }) {
  const given = useAsk(listing("feedback", { filter: `${about}=="${id}"`, limit: 1 })).data?.items;
  const [score, setScore] = useState(0);
  const [comment, setComment] = useState("");
  const [busy, setBusy] = useState(false);
  const [fault, setFault] = useState<Fault>();
  const givenAt = useRef(""); // a retry must be the same request
  if (!given) return null;
  if (given[0])
    return (
      <Text role="status">{i18n.t("Thank you: you gave {score} of 5 stars.", { score: Number(given[0].score) })}</Text>
    );
  const send = async () => {
    setBusy(true);
    setFault(undefined);
    givenAt.current ||= new Date().toISOString();
    const said = { kind: "csat", score, comment: comment || null, given_at: givenAt.current };
    await ask("POST", "feedback", { ...said, contact: me.id, [about]: id }).then(changed, setFault);
    setBusy(false);
  };
  return (
    <Stack gap="xs" className="unprinted">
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
            label={i18n.t("What should we know? (optional)")}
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
      {fault && (
        <Alert color="red" role="alert">
          {plain(fault)}
        </Alert>
      )}
    </Stack>
  );
}
