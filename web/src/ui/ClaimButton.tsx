import { i18n } from "@lingui/core";
import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useSession } from "../api/currentUser";
import { queryClient } from "../api/hooks";
import { etagOf, updateRecord } from "../api/records";
import type { Item } from "../api/types";
import { notifySaveError } from "./notifySaveError";

// ClaimButton makes the user the owner of an unassigned record. The ETag makes it fail if a colleague was first.
export function ClaimButton({ item, compact }: { item: Item; compact?: boolean }) {
  const owner = useSession().data?.user?.id;
  const claim = useMutation({
    mutationFn: () => updateRecord(item.entity, item.id, etagOf(item), { owner }),
    onError: notifySaveError,
    onSettled: () => {
      queryClient.invalidateQueries({ queryKey: ["item", item.entity, item.id] });
      queryClient.invalidateQueries({ queryKey: ["list"] });
    },
  });
  return (
    owner && (
      <Button
        size={compact ? "compact-sm" : undefined}
        variant={compact ? "light" : undefined}
        loading={claim.isPending}
        onClick={() => claim.mutate()}
      >
        {i18n.t("Claim")}
      </Button>
    )
  );
}
