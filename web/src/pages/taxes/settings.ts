import { i18n } from "@lingui/core";
import { useQuery } from "@tanstack/react-query";
import { fetchAll } from "../../api/users";

// useSettings lists the tax rates or the payment terms.
export const useSettings = (entity: string) =>
  useQuery({
    queryKey: ["list", entity, "all"],
    queryFn: ({ signal }) => fetchAll(entity, { sort: entity === "tax_rate" ? "-rate" : "days" }, signal),
  });

export const formatRate = (percent: unknown): string =>
  Number(String(percent).replace(",", ".")).toLocaleString(i18n.locale, {
    style: "unit",
    unit: "percent",
    maximumFractionDigits: 6,
  });
