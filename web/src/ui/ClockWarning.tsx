import { i18n } from "@lingui/core";
import { Alert } from "@mantine/core";
import type { PropsWithChildren } from "react";
import { useDifferingServerTime } from "../api/hooks";

// ClockWarning shows the date that documents get, if this device disagrees with it.
export function ClockWarning({ children }: PropsWithChildren) {
  const time = useDifferingServerTime();
  if (!time) return null;
  return (
    <Alert color="yellow" mb="md" role="status">
      {i18n.t(
        "The server dates new records and documents {time}, but this device has another time. Correct the clock that is wrong.",
        { time: new Date(time).toLocaleString(i18n.locale, { dateStyle: "long", timeStyle: "short" }) },
      )}
      {children}
    </Alert>
  );
}
