import { Anchor } from "@mantine/core";
import { Link } from "@tanstack/react-router";

// ViewAllLink links to the list of an entity's records whose linkField refers to the given record.
export const ViewAllLink = ({
  entity,
  linkField,
  id,
  children,
}: {
  entity: string;
  linkField: string;
  id: string;
  children: string;
}) => (
  <Anchor
    component={Link}
    size="sm"
    lh="1.5rem"
    display="inline-block"
    to="/$entity"
    params={{ entity } as never}
    search={{ filter: `${linkField} == "${id}"` } as never}
  >
    {children}
  </Anchor>
);
