// The first part of this file is the same for every schema. The schema's types and `TypedClient` follow it.
import * as gs from "globalstate";

/** A 64-bit integer. A read returns a `bigint` only if a `number` would not be exact. */
export type Int = gs.Int;
export type Op = gs.Op<Int>;
export type Scalar = string | number | bigint | boolean | null;
export type Comparison = "eq" | "lt" | "lte" | "gt" | "gte";
export interface Score { member: string; score: Int }

/** A failed condition rejects the whole write with `guard_failed` and the `reason`. */
export interface Exists { exists?: boolean; reason?: string }
export interface Equals<Value> extends Exists { equals?: Value }
export interface InRange { min?: Int; max?: Int }
export interface Contains<Element> extends Exists { contains?: Element }

/** A field builds operations. It sends nothing. */
export class Field<Condition extends gs.Condition> {
    /** The JSON Pointer of the field. */
    readonly path: string;

    constructor(path: string) { this.path = path; }
    /** Removes the field. A bounded counter that is above its bound requires `force`. */
    unset(options?: { force?: boolean }): Op { return gs.op.unset(this.path, options); }
    /** Rejects the whole write unless the condition holds. */
    require(condition: Condition): Op { return gs.op.require<Int>(this.path, condition); }
}

export class SettableField<Value, Condition extends gs.Condition> extends Field<Condition> {
    set(value: Value): Op { return gs.op.set(this.path, value); }
}

/** The schema gives this field no type. For other operations, pass its `path` to the builders in `op`. */
export class UndeclaredField extends SettableField<unknown, gs.Condition> {
    at(key: string): UndeclaredField { return new UndeclaredField(this.path + gs.pointer(key)); }
}

export class RegisterField<Value> extends SettableField<Value, Equals<Value>
    & (number extends Value ? InRange : Exists) & (unknown[] extends Value ? Contains<unknown> : Exists)> {}

export class MultiRegisterField<Value> extends SettableField<Value, Equals<Value[]> & Contains<Value>> {}

export class CounterField extends SettableField<Int, Equals<Int> & InRange> {
    /** With `once`, the counter applies the increment only once under that name. */
    increment(by: Int, options?: { once?: string }): Op { return gs.op.increment(this.path, by, options); }
}

export class BoundedCounterField extends CounterField {
    /** Transfers rights to another region. */
    transfer(region: string, by: Int): Op { return gs.op.transfer(this.path, region, by); }
}

export class MaxField<Value> extends SettableField<Value, Equals<Value> & InRange> {
    /** Keeps the greater of the field's value and this one. */
    max(value: Value): Op { return gs.op.max(this.path, value as Int); }
}

export class MinField<Value> extends SettableField<Value, Equals<Value> & InRange> {
    /** Keeps the smaller of the field's value and this one. */
    min(value: Value): Op { return gs.op.min(this.path, value as Int); }
}

export class FlagField extends SettableField<boolean, Equals<boolean>> {
    enable(): Op { return gs.op.enable(this.path); }
    disable(): Op { return gs.op.disable(this.path); }
}

export class HyperLogLogField extends Field<Equals<Int> & InRange> {
    /** Counts the value in the estimate of distinct values. */
    observe(value: Scalar): Op { return gs.op.observe(this.path, value); }
}

export type Page<Entry> = Omit<gs.Entries, "entries"> & { entries: Entry[] };

/** A symbol cannot collide with the name of a map's member. */
const AS_PAGE = Symbol("asPage");

/** A field that `entries` can read in pages. */
export class CollectionField<Value, Element, Entry> extends SettableField<Value, Equals<Value> & Contains<Element>> {
    [AS_PAGE](page: gs.Entries): Page<Entry> { return page as Page<Entry>; }
}

export class SetField<Element> extends CollectionField<readonly Element[], Element, { value: Element }> {
    add(element: Element): Op { return gs.op.add(this.path, element); }
    remove(element: Element): Op { return gs.op.remove(this.path, element); }
}

export class SequenceField<Element, Entry> extends CollectionField<readonly Element[], Element, Entry> {
    /** With `id`, the write fails if that entry does not exist. */
    delete(which: { id: string } | { index: number; count?: number }): Op { return gs.op.delete(this.path, which); }
}

export class ListField<Element> extends SequenceField<Element, { index: number; id: string; value: Element }> {
    insert(index: number, element: Element): Op { return gs.op.insert(this.path, element, { index }); }
}

export class LogField<Element>
    extends SequenceField<Element, { index: number; id: string; time: string; value: Element }> {
    /** `keep` limits the log to its newest entries. */
    append(element: Element, options?: { keep?: number }): Op { return gs.op.append(this.path, element, options); }
    /** Replaces the value of an entry. The write fails if the entry does not exist. */
    update(id: string, element: Element): Op { return gs.op.update(this.path, id, element); }
}

export class LeaderboardField extends CollectionField<readonly Score[], string, Score & { rank: number }> {
    /** Sets a score (`to`), adds to it (`by`), or keeps the best (`max` or `min`). */
    score(member: string, score: Parameters<typeof gs.op.score<Int>>[2]): Op {
        return gs.op.score<Int>(this.path, member, score);
    }
    remove(member: string): Op { return gs.op.remove(this.path, member); }
    /** Starts a season. */
    reset(season: number): Op { return gs.op.reset(this.path, season); }
    /** Permanently removes a member from an ended season. */
    strike(member: string, season: number): Op { return gs.op.strike(this.path, member, season); }
}

export class MapField<Value>
    extends CollectionField<Value, string, { key: string; value: Exclude<Value[keyof Value], undefined> }> {}

export class RootField<Value> extends SettableField<Value, Exists> {
    /** Schedules the deletion of the aggregate. `at: null` cancels it. */
    expire(when: Parameters<typeof gs.op.expire>[0]): Op { return gs.op.expire(when); }
}

/** Operations, or a function that builds them from the fields of the type. */
export type Ops<Fields> = Op | Op[] | ((fields: Fields) => Op | Op[]);

export type Sparse<Value> =
    Value extends unknown[] ? Value : Value extends object ? { [Key in keyof Value]?: Sparse<Value[Key]> } : Value;

/** If a call selects fields, its states can lack even the required ones. */
export type Shown<State, Paths> = [Paths] extends [never] ? State : Sparse<State>;
export interface Selects<Paths> {
    /** The states contain only these JSON Pointers. */
    fields?: Paths[];
}

export type Where = readonly [path: string, operator: string, value: Scalar];
export type Sortable<Filter extends Where> = Exclude<Filter, readonly [string, "has", Scalar]>[0];

export interface ListOptions<Filter extends Where> extends gs.CallOptions {
    /** Conditions on indexed fields, all of which must hold: `[["/price", "lte", 100]]`. */
    where?: readonly Filter[] | undefined;
    /** An indexed field. A leading "-" sorts in descending order. */
    order?: Sortable<Filter> | `-${Sortable<Filter>}` | undefined;
    prefix?: string | undefined;
    limit?: number | undefined;
    /** The `next` of the previous page. */
    cursor?: string | undefined;
}

export type GetOptions = Omit<NonNullable<Parameters<gs.GlobalState["getState"]>[2]>, "fields" | "outline">;
export type SaveOptions = gs.StateWriteOptions & Pick<gs.ReturnOptions, "prefer">;

/** The change that reports a deletion has an empty state, so test `deleted` first. */
export type Change<State> = Omit<gs.LiveChange, "state" | "deleted">
    & ({ deleted?: false; state?: State } | { deleted: true; state?: Sparse<State> });
export type Handlers<State> = Omit<gs.Handlers<State>, "change"> & { change?(change: Change<State>): void };

/** Reads and writes the aggregates of one type. Each method behaves like the client's method that it calls. */
export class Aggregates<State extends object, Fields, Filter extends Where> {
    readonly type: string;
    readonly fields: Fields;
    private readonly client: gs.GlobalState;

    constructor(client: gs.GlobalState, type: string, fields: Fields) {
        this.client = client;
        this.type = type;
        this.fields = fields;
    }

    /** Returns null if the aggregate does not exist. */
    get<Paths extends string = never>(id: string, options?: GetOptions & Selects<Paths>) {
        return this.client.getState<Shown<State, Paths>>(this.type, id, options);
    }

    /** Reads several aggregates from one consistent snapshot. A missing one is null. */
    async getMany<Paths extends string = never>(ids: readonly string[], options?: gs.CallOptions & Selects<Paths>) {
        const aggregates = ids.map((id) => ({ type: this.type, id }));
        return ids.length === 0 ? [] : this.client.readStates<Shown<State, Paths>>(aggregates, options);
    }

    list<Paths extends string = never>(options: ListOptions<Filter> & Selects<Paths> = {}) {
        const where = options.where?.map(([path, operator, value]) => `${path}:${operator}:${gs.stringifyJson(value)}`);
        return this.client.listStates<Shown<State, Paths>>(this.type, { ...options, where });
    }

    /** Returns a page of a leaderboard, set, map, list or log. */
    async entries<Entry>(id: string,
        select: (fields: Fields) => Pick<CollectionField<never, never, Entry>, "path" | typeof AS_PAGE>,
        options?: gs.EntriesWanted & gs.CallOptions): Promise<Page<Entry>> {
        const field = select(this.fields);
        return field[AS_PAGE](await this.client.getEntries(this.type, id, field.path, options));
    }

    /** Creates an aggregate. The node chooses its id, which begins with `prefix`. */
    create(state: State, options?: gs.WriteOptions & { prefix?: string }) {
        return this.client.createState(this.type, state, options);
    }

    /** Replaces the state. With `baseVersion`, the `etag` of the state that you read, later changes are preserved. */
    put(id: string, state: State, options?: SaveOptions & { baseVersion?: string }) {
        return this.client.putState(this.type, id, state, options);
    }

    /** Applies operations atomically, and returns the resulting state. */
    patch<Paths extends string = never>(id: string, ops: Ops<Fields>,
        options: SaveOptions & Omit<gs.Patch, "ops"> & Selects<Paths> = {}) {
        const { once, eventType, data, metadata, expectedVersion, ...rest } = options;
        const patch = { ops: this.build(ops), once, eventType, data, metadata, expectedVersion } as gs.Patch<Int>;
        return this.client.patchState<Shown<State, Paths>>(this.type, id, patch, rest);
    }

    /** Returns false if the aggregate did not exist. */
    delete(id: string, options?: gs.StateWriteOptions & { baseVersion?: string }) {
        return this.client.deleteState(this.type, id, options);
    }

    /** Returns one of the `changes` of an event for `postEvents`. */
    change(id: string, ops: Ops<Fields>): gs.NewChange<Int> {
        return { aggregateType: this.type, aggregateId: id, ops: this.build(ops) };
    }

    /** Like `change`, but for a new aggregate. The node chooses its id, which begins with `prefix`. */
    changeNew(prefix: string, ops: Ops<Fields>): gs.CreatingChange<Int> {
        return { aggregateType: this.type, prefix, ops: this.build(ops) };
    }

    /** Starts a live query of one id, of all ids ("*"), or of the ids that have a prefix. */
    subscribe<Paths extends string = never>(which: string | { prefix: string },
        handlers: Handlers<Shown<State, Paths>> = {},
        options: Omit<gs.Subscribe, "aggregates" | "show"> & { show?: Paths[] } = {}) {
        const aggregates = [{ type: this.type, ...(typeof which === "string" ? { id: which } : which) }];
        return this.client.subscribe({ ...options, aggregates }, handlers as gs.Handlers<Shown<State, Paths>>);
    }

    private build(ops: Ops<Fields>): Op[] {
        const built = typeof ops === "function" ? ops(this.fields) : ops;
        return Array.isArray(built) ? built : [built];
    }
}
