import { useQuery } from "@tanstack/react-query";

// Phone shows a phone number. Nodes format national numbers and keep the formatting of international ones, so only
// a bare string of digits needs grouping. The rules for that are loaded when one is first shown.
export const Phone = ({ number }: { number: string }) =>
  /^\+\d{7,15}$/.test(number) ? <GroupedDigits number={number} /> : number;

function GroupedDigits({ number }: { number: string }) {
  const { data } = useQuery({
    queryKey: ["phone formats"],
    queryFn: async () => ({ format: (await import("./groupDigits")).groupDigits }),
    staleTime: Number.POSITIVE_INFINITY,
  });
  return data?.format(number) ?? number;
}
