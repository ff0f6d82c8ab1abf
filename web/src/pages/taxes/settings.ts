import { useQuery } from "@tanstack/react-query";
import { fetchAll } from "../../api/users";
import { numberLocale } from "../../ui/format";

// useSettings lists the tax rates or the payment terms.
export const useSettings = (entity: string) =>
  useQuery({
    queryKey: ["list", entity, "all"],
    queryFn: ({ signal }) => fetchAll(entity, { sort: entity === "tax_rate" ? "-rate" : "days" }, signal),
  });

export const formatRate = (percent: unknown): string =>
  Number(String(percent).replace(",", ".")).toLocaleString(numberLocale(), {
    style: "unit",
    unit: "percent",
    maximumFractionDigits: 6,
  });
