import { AnchorLink } from "../../ui/links";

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
  <AnchorLink
    size="sm"
    lh="1.5rem"
    display="inline-block"
    to="/$entity"
    params={{ entity }}
    search={{ filter: `${linkField} == "${id}"` }}
  >
    {children}
  </AnchorLink>
);
