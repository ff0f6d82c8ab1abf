import { i18n } from "@lingui/core";
import { Button, Group, SimpleGrid, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { queryClient } from "../../api/hooks";
import { updateRecord } from "../../api/records";
import type { User } from "../../api/users";
import { ErrorAlert } from "../../ui/ErrorAlert";
import { useIsMaster } from "../../ui/HeadOffice";
import { TimeZoneSelect } from "../../ui/TimeZoneSelect";

// RegionalSettings edits a user's time zone and locale.
export function RegionalSettings({ user }: { user: User }) {
  const [timeZone, setTimeZone] = useState(user.timeZone);
  const [locale, setLocale] = useState(user.locale);
  const isMaster = useIsMaster();
  const save = useMutation({
    mutationFn: () =>
      updateRecord("user", user.id, user.etag, { time_zone: timeZone || null, locale: locale.trim() || null }),
    onSuccess: () =>
      Promise.all([["list", "user"], ["session"]].map((queryKey) => queryClient.invalidateQueries({ queryKey }))),
  });
  return (
    <>
      <SimpleGrid cols={{ base: 1, sm: 2 }}>
        <TimeZoneSelect
          description={i18n.t("In the web app, the browser's time zone applies.")}
          value={timeZone}
          onChange={setTimeZone}
          disabled={!isMaster}
        />
        <TextInput
          label={i18n.t("Locale")}
          description={i18n.t("Sets the date format and the first day of the week. Example: en-GB")}
          value={locale}
          onChange={(e) => setLocale(e.currentTarget.value)}
          disabled={!isMaster}
        />
      </SimpleGrid>
      <ErrorAlert error={save.error} />
      {(timeZone !== user.timeZone || locale !== user.locale) && (
        <Group>
          <Button loading={save.isPending} onClick={() => save.mutate()}>
            {i18n.t("Save")}
          </Button>
        </Group>
      )}
    </>
  );
}
