import { i18n } from "@lingui/core";
import { Button, Group, Stack } from "@mantine/core";
import { addressOf, type Invitation } from "../../api/people";
import { Secret } from "../../ui/Secret";

// Link shows the link of an invitation, to be passed on.
export function Link({ made, email, onClose }: { made: Invitation; email: string; onClose: () => void }) {
  const until = new Date(made.until).toLocaleString(i18n.locale, { dateStyle: "full", timeStyle: "short" });
  const letter = new URLSearchParams({
    subject: i18n.t("Your invitation"),
    body: `${i18n.t("With this link you set your password:")}\n\n${addressOf(made)}`,
  });
  return (
    <Stack>
      <Secret
        label={i18n.t("Link for {email}", { email })}
        value={addressOf(made)}
        about={i18n.t("It works once, until {until}. Whoever has it can set the password, so send it to nobody else.", {
          until,
        })}
      />
      <Group>
        <Button
          variant="default"
          component="a"
          href={`mailto:${encodeURIComponent(email)}?${letter.toString().replaceAll("+", "%20")}`}
        >
          {i18n.t("Write an e-mail")}
        </Button>
        <Button variant="default" onClick={onClose}>
          {i18n.t("Done")}
        </Button>
      </Group>
    </Stack>
  );
}
