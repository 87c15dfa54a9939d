// The client's documents are those of the API: each fits the type that openapi-typescript makes of the served document.
import type * as client from "globalstate";
import type { components } from "./api.js";

type Api = components["schemas"];
/** The client adds empty `conflicts` to the states that a player reads. */
type State = Api["State"] & Required<Pick<Api["State"], "conflicts">>;
/** True where a value of either type is one of the other. */
type Same<A, B> = [A] extends [B] ? ([B] extends [A] ? true : false) : false;
/** The document's types do not express that a change has either an id or a prefix. The client has a type for each. */
type Named<T> = Omit<T, "prefix"> & { aggregateId: string };
type Creating<T extends { prefix?: unknown }> = Omit<T, "aggregateId" | "once"> & Required<Pick<T, "prefix">>;
type Several<Change> = Omit<Api["NewEventOverSeveral"], "changes"> & { changes: Change[] };
type Batch<Event> = Omit<Api["NewEventBatch"], "events"> & { events: Event[] };
type All<T extends true[]> = T;

export type Checked = All<[
    Same<client.Op, Api["Op"]>,
    Same<client.Patch, Api["Patch"]>,
    Same<client.State, State>,
    Same<client.StateList, Omit<Api["StateList"], "items"> & { items: State[] }>,
    Same<client.Entries, Api["Entries"]>,
    Same<client.NewEvent, Named<Api["NewEvent"]>>,
    Same<client.CreatingEvent, Creating<Api["NewEvent"]>>,
    Same<client.NewEventOverSeveral, Several<Named<Api["NewChange"]>>>,
    Same<client.CreatingEventOverSeveral, Several<Named<Api["NewChange"]> | Creating<Api["NewChange"]>>>,
    // openapi-typescript takes what has a default as given
    Same<Required<client.NewEventBatch>, Batch<client.NewEvent | client.NewEventOverSeveral>>,
    Required<client.CreatingEventBatch> extends Api["NewEventBatch"] ? true : false,
    Same<client.Event, Api["Event"]>,
    Same<client.EventOverSeveral, Api["EventOverSeveral"]>,
    Same<client.Feed, Api["Feed"]>,
    Same<client.History, Api["History"]>,
    Same<Omit<client.ProblemDocument, "code">, Omit<Api["Problem"], "code">>,
]>;
