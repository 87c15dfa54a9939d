// The client's documents are those of the API: each fits the type that openapi-typescript makes of the served document.
import type * as client from "globalstate";
import type { components } from "./api.js";

type Api = components["schemas"];
/** The client adds empty `conflicts` to the states that a player reads. */
type State = Api["State"] & Required<Pick<Api["State"], "conflicts">>;
/** True where a value of either type is one of the other. */
type Same<A, B> = [A] extends [B] ? ([B] extends [A] ? true : false) : false;
type All<T extends true[]> = T;

export type Checked = All<[
    Same<client.Op, Api["Op"]>,
    Same<client.Patch, Api["Patch"]>,
    Same<client.State, State>,
    Same<client.StateList, Omit<Api["StateList"], "items"> & { items: State[] }>,
    Same<client.Entries, Api["Entries"]>,
    Same<client.NewEvent, Api["NewEvent"]>,
    Same<client.NewEventOverSeveral, Api["NewEventOverSeveral"]>,
    Same<Required<client.NewEventBatch>, Api["NewEventBatch"]>, // openapi-typescript takes what has a default as given
    Same<client.Event, Api["Event"]>,
    Same<client.EventOverSeveral, Api["EventOverSeveral"]>,
    Same<client.Feed, Api["Feed"]>,
    Same<client.History, Api["History"]>,
    Same<Omit<client.ProblemDocument, "code">, Omit<Api["Problem"], "code">>,
]>;
