import { i18n } from "@lingui/core";
import { useUserName } from "../../api/records";
import { Tag } from "../../ui/Tag";

// WriterTag names the user who entered or edited an incoming email, if any.
export function WriterTag({ actor, edited }: { actor?: string; edited?: boolean }) {
  const name = useUserName()(actor);
  if (!actor) return null;
  return (
    <Tag color="orange">{edited ? i18n.t("Edited by {name}", { name }) : i18n.t("Entered by {name}", { name })}</Tag>
  );
}
