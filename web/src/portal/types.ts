import type { Api } from "../api/types";

export type PortalInfo = Api["PortalInfo"];

export type Customer = Api["PortalCustomer"];
