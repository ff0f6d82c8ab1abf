import { i18n } from "@lingui/core";
import { Countdown } from "../../ui/Countdown";
import type { OpenCase } from "./cases";

// Deadline counts down to a case's next SLA target.
export const Deadline = ({ supportCase: { due = "", nextStep } }: { supportCase: OpenCase }) =>
  nextStep === "respond" ? (
    <Countdown
      until={due}
      label={i18n.t("Response")}
      prefixes={{ due: i18n.t("response due in"), overdue: i18n.t("response overdue by") }}
    />
  ) : (
    <Countdown
      until={due}
      label={i18n.t("Resolution")}
      prefixes={{ due: i18n.t("resolution due in"), overdue: i18n.t("resolution overdue by") }}
    />
  );
