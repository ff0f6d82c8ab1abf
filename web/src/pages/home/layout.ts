// A ViewRef names a ready-made view; see presetsOf.
export interface ViewRef {
  entity: string;
  view: string;
  personal?: boolean; // narrowed to the user's records, unless the user shows everyone's
  urgent?: boolean; // any record in it needs attention
}

// A HomeLayout lists what a role sees on the home page, besides tasks, updates and review items.
interface HomeLayout {
  tiles: ViewRef[];
  lists: ViewRef[];
  pipeline?: boolean;
  everyone?: boolean; // shows everyone's work by default
  create: string; // the entity of the main button
}

const deals = (view: string, urgent?: boolean): ViewRef => ({ entity: "opportunity", view, personal: true, urgent });
const view = (entity: string, view: string, urgent?: boolean): ViewRef => ({ entity, view, urgent });

const sales: HomeLayout = {
  tiles: [deals("open"), deals("closing"), deals("won"), deals("overdue", true)],
  lists: [deals("open")],
  pipeline: true,
  create: "opportunity",
};

const layouts: Record<string, HomeLayout> = {
  sales,
  service: {
    tiles: [view("case", "mine"), view("case", "unassigned"), view("case", "overdue", true), view("case", "open")],
    lists: [view("case", "mine")],
    create: "case",
  },
  billing: {
    tiles: [
      view("invoice", "unpaid"),
      view("invoice", "overdue", true),
      view("order", "to_invoice"),
      view("payment", "month"),
    ],
    lists: [view("invoice", "overdue"), view("order", "to_invoice")],
    create: "payment",
  },
  shipping: {
    tiles: [view("order", "to_ship"), view("order", "late", true), view("shipment", "in_transit")],
    lists: [view("order", "to_ship"), view("shipment", "in_transit")],
    create: "shipment",
  },
};

// Managers, administrators, auditors and custom roles get an overview of the whole business.
const overview: HomeLayout = {
  ...sales,
  everyone: true,
  tiles: [deals("open"), deals("won"), view("invoice", "overdue", true), view("case", "open")],
};

export const homeLayoutFor = (roles: string[]): HomeLayout =>
  roles.map((role) => layouts[role]).find(Boolean) ?? overview;
