import type { Api } from "../api/types";

export type About = Api["About"];

export type Me = Api["CustomerText"];
