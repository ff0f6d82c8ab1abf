import { Anchor } from "@mantine/core";
import { Link } from "@tanstack/react-router";

// AllOf leads to the list of the records of an entity that link to one.
export const AllOf = ({ entity, by, id, children }: { entity: string; by: string; id: string; children: string }) => (
  <Anchor
    component={Link}
    size="sm"
    to="/$entity"
    params={{ entity } as never}
    search={{ filter: `${by} == "${id}"` } as never}
  >
    {children}
  </Anchor>
);
