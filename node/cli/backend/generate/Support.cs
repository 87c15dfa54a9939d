// The first part of this file is the same for every schema. The schema's types and actions follow it.
using global::GlobalState;
using global::System;
using global::System.Collections;
using global::System.Collections.Generic;
using global::System.Linq;
using global::System.Runtime.CompilerServices;
using global::System.Threading;
using global::System.Threading.Tasks;

/// <summary>The types and actions of the schema, on top of a client.</summary>
public sealed partial class TypedClient
{
    public TypedClient(GlobalStateClient client)
    {
        Client = client ?? throw new ArgumentNullException(nameof(client));
        States = new TypedStates(client);
        Actions = new TypedActions(client);
    }

    public GlobalStateClient Client { get; }
    public TypedStates States { get; }
    public TypedActions Actions { get; }
}

public sealed partial class TypedStates
{
    internal readonly GlobalStateClient client;

    internal TypedStates(GlobalStateClient client) => this.client = client;
}

public sealed partial class TypedActions
{
    private readonly GlobalStateClient client;

    internal TypedActions(GlobalStateClient client) => this.client = client;

    internal async Task<ActionReply<T>> Call<T>(
        string name, Json args, Codec<T> result, CallOptions options, CancellationToken cancel) =>
        new ActionReply<T>(await client.CallActionAsync(name, args, options, cancel).ConfigureAwait(false), result);
}

/// <summary>Reads and writes the aggregates of one type, with the behavior of the client's methods.</summary>
public sealed class Aggregates<TValue, TRoot> where TValue : JsonView where TRoot : RootField<TValue>
{
    private readonly GlobalStateClient client;

    internal Aggregates(GlobalStateClient client, string type, TRoot fields)
    {
        this.client = client;
        Type = type;
        Fields = fields;
    }

    public string Type { get; }

    /// <summary>Builds operations for a Patch or an AtomicEvent.</summary>
    public TRoot Fields { get; }

    /// <summary>Returns null if the aggregate does not exist.</summary>
    public Task<State<TValue>> GetAsync(string id, CallOptions options = null, CancellationToken cancel = default) =>
        FromAsync(client.GetStateAsync(Type, id, options, cancel));

    /// <summary>Reads several aggregates from one consistent snapshot. A missing one is null.</summary>
    public async Task<IReadOnlyList<State<TValue>>> GetManyAsync(
        IEnumerable<string> ids, CallOptions options = null, CancellationToken cancel = default)
    {
        var names = ids.Select(id => ValueTuple.Create(Type, id)).ToList();
        if (names.Count == 0)
            return new List<State<TValue>>();
        return FromAll(await client.ReadStatesAsync(names, options, cancel).ConfigureAwait(false));
    }

    /// <summary>Lists one page of states. Query parameters include where, order, limit and cursor.</summary>
    public async Task<StatePage<TValue>> ListAsync(CallOptions options = null, CancellationToken cancel = default)
    {
        StatePage page = await client.ListStatesAsync(Type, options, cancel).ConfigureAwait(false);
        return new StatePage<TValue>(FromAll(page.Items), page.Next);
    }

    /// <summary>Reads part of a leaderboard, log, list, set or map. Select it with query parameters.</summary>
    public async Task<EntryPage<TEntry>> GetEntriesAsync<TEntry>(string id, Func<TRoot, IPagedField<TEntry>> select,
        CallOptions options = null, CancellationToken cancel = default)
    {
        IPagedField<TEntry> paged = select(Fields);
        Json page = await client.GetEntriesAsync(Type, id, paged.Path, options, cancel).ConfigureAwait(false);
        return new EntryPage<TEntry>(page, page["entries"].Items.Select(paged.ReadEntry).ToList());
    }

    /// <summary>Creates an aggregate with an id that the node chooses.</summary>
    public Task<State<TValue>> CreateAsync(
        TValue state, CallOptions options = null, CancellationToken cancel = default) =>
        FromAsync(client.CreateStateAsync(Type, Fields.codec.Write(state), options, cancel));

    /// <summary>Saves a whole state. Pass the ETag that you read in the header Base-Version.</summary>
    public Task<State<TValue>> PutAsync(
        string id, TValue state, CallOptions options = null, CancellationToken cancel = default) =>
        FromAsync(client.PutStateAsync(Type, id, Fields.codec.Write(state), options, cancel));

    /// <summary>Applies one Op or a Patch atomically, and returns the resulting state.</summary>
    public Task<State<TValue>> PatchAsync(
        string id, Func<TRoot, Patch> build, CallOptions options = null, CancellationToken cancel = default) =>
        FromAsync(client.PatchStateAsync(Type, id, build(Fields), options, cancel));

    public Task DeleteAsync(string id, CallOptions options = null, CancellationToken cancel = default) =>
        client.DeleteStateAsync(Type, id, options, cancel);

    /// <summary>Returns a live query of one id, or of all ids ("*"). Run it with ListenAsync.</summary>
    public LiveQuery Follow(
        string id, Action<IReadOnlyList<State<TValue>>> onSnapshot, Action<State<TValue>> onChange) =>
        NewQuery(onSnapshot, onChange).Follow(Type, id);

    /// <summary>Returns a live query of the ids that begin with the prefix. Run it with ListenAsync.</summary>
    public LiveQuery FollowPrefix(
        string prefix, Action<IReadOnlyList<State<TValue>>> onSnapshot, Action<State<TValue>> onChange) =>
        NewQuery(onSnapshot, onChange).FollowPrefix(Type, prefix);

    /// <summary>Adds types to a state or a change that the client returned. Returns null for null.</summary>
    public State<TValue> From(State state)
    {
        if (state == null)
            return null;
        if (state.Type != null && state.Type != Type)
            throw new ArgumentException($"The state has the type {state.Type}, not {Type}.", nameof(state));
        bool deleted = state is Change change && change.Deleted;
        return new State<TValue>(state, Fields.codec.Read(deleted || state.StateOmitted ? Json.Null : state.Value));
    }

    private async Task<State<TValue>> FromAsync(Task<State> call) => From(await call.ConfigureAwait(false));

    private List<State<TValue>> FromAll(IEnumerable<State> states) => states.Select(From).ToList();

    private LiveQuery NewQuery(Action<IReadOnlyList<State<TValue>>> onSnapshot, Action<State<TValue>> onChange) =>
        new LiveQuery
        {
            OnSnapshot = states => onSnapshot?.Invoke(FromAll(states)),
            OnChange = change => onChange?.Invoke(From(change)),
        };
}

/// <summary>The state of one aggregate.</summary>
public sealed class State<T>
{
    private readonly T value;

    internal State(State untyped, T value)
    {
        Untyped = untyped;
        this.value = value;
    }

    /// <summary>Null if the aggregate was deleted, or if the response has no state. Throws if StateOmitted.</summary>
    public T Value
    {
        get
        {
            _ = StateOmitted ? Untyped.Value : null; // throws the library's exception
            return value;
        }
    }

    public bool StateOmitted => Untyped.StateOmitted;
    public string Id => Untyped.Id;
    public long Version => Untyped.Version;
    public string ETag => Untyped.ETag;
    public bool AlreadyApplied => Untyped.AlreadyApplied;
    public State Untyped { get; }
}

public sealed class StatePage<T>
{
    internal StatePage(IReadOnlyList<State<T>> items, string next)
    {
        Items = items;
        Next = next;
    }

    public IReadOnlyList<State<T>> Items { get; }

    /// <summary>The query parameter "cursor" for the next page, or null on the last page.</summary>
    public string Next { get; }
}

public sealed class ActionReply<T>
{
    private readonly Codec<T> codec;

    internal ActionReply(ActionReply untyped, Codec<T> codec)
    {
        Untyped = untyped;
        this.codec = codec;
    }

    /// <summary>Null, or Json.Null, if the action returned nothing or if ResultGone is true.</summary>
    public T Result => codec.Read(Untyped.Result);

    /// <summary>Null if the call wrote nothing.</summary>
    public string EventId => Untyped.EventId;
    public bool ResultGone => Untyped.ResultGone;
    public bool Replayed => Untyped.Replayed;
    public ActionReply Untyped { get; }
}

public sealed class EntryPage<TEntry> : JsonView
{
    internal EntryPage(Json json, IReadOnlyList<TEntry> entries) : base(json) => Entries = entries;

    public IReadOnlyList<TEntry> Entries { get; }
    public long Total => GetRequired("total", Codecs.Integer);
    public long? Season => GetOptional("season", Codecs.Integer);

    /// <summary>For a read of the past: true if no event can still change it.</summary>
    public bool? Final => GetOptional("final", Codecs.Flag);

    /// <summary>The query parameter "cursor" for the next page, or null on the last page.</summary>
    public string Cursor => GetMember("cursor", Codecs.Text);

    /// <summary>For a log: the query parameter "since" that returns later entries.</summary>
    public string Since => GetMember("since", Codecs.Text);
}

/// <summary>An entry of a map has a key, one of a list has an index and an id, and a log adds the time.</summary>
public sealed class Entry<T> : JsonView
{
    private readonly Codec<T> codec;

    internal Entry(Json json, Codec<T> codec) : base(json) => this.codec = codec;

    public T Value => GetMember("value", codec);
    public string Key => GetMember("key", Codecs.Text);
    public long? Index => GetOptional("index", Codecs.Integer);
    public string Id => GetMember("id", Codecs.Text);
    public string Time => GetMember("time", Codecs.Text);
}

public class MemberScore : JsonView
{
    public MemberScore(string member, long score) : base(Json.Map().With("member", member).With("score", score)) { }

    internal MemberScore(Json json) : base(json) { }

    public string Member => GetMember("member", Codecs.Text);
    public long Score => GetRequired("score", Codecs.Integer);
}

public sealed class RankedScore : MemberScore
{
    internal RankedScore(Json json) : base(json) { }

    public long Rank => GetRequired("rank", Codecs.Integer);
}

/// <summary>
/// Typed properties that read and change a JSON object, which retains its undeclared members. An absent member is
/// null, and assigning null removes a member. Reading a value of another type throws InvalidCastException.
/// </summary>
public abstract class JsonView
{
    private readonly Json json;

    internal JsonView(Json json) => this.json = json == null || json.IsNull ? Json.Map() : json;

    /// <summary>Returns the underlying object, not a copy.</summary>
    public Json ToJson() => json;

    public override string ToString() => json.ToString();

    internal T GetMember<T>(string name, Codec<T> codec)
    {
        try
        {
            return codec.Read(json[name]);
        }
        catch (InvalidCastException cause)
        {
            throw new InvalidCastException($"\"{name}\" does not have its declared type. {cause.Message}", cause);
        }
    }

    internal T? GetOptional<T>(string name, Codec<T> codec) where T : struct =>
        json[name].IsNull ? (T?)null : GetMember(name, codec);

    internal T GetRequired<T>(string name, Codec<T> codec) =>
        json.Members.ContainsKey(name) ? GetMember(name, codec)
            : throw new KeyNotFoundException($"\"{name}\" is absent.");

    internal void SetMember<T>(string name, Codec<T> codec, T value, string formerName = null)
    {
        if (formerName != null)
            json.Remove(formerName);
        if (value == null)
            json.Remove(name);
        else
            json[name] = codec.Write(value);
    }

    internal void SetOptional<T>(string name, Codec<T> codec, T? value, string formerName = null) where T : struct =>
        SetMember(name, Codecs.Any, value.HasValue ? codec.Write(value.Value) : null, formerName);
}

/// <summary>A map whose schema declares integer keys. It omits members that have other keys.</summary>
public abstract class IntegerMapView<T> : JsonView, IReadOnlyDictionary<long, T>
{
    private readonly Codec<T> codec;
    private readonly string[] skipped;

    internal IntegerMapView(Json json, Codec<T> codec, params string[] skipped) : base(json)
    {
        this.codec = codec;
        this.skipped = skipped;
    }

    public int Count => Keys.Count();
    public IEnumerable<long> Keys =>
        ToJson().Members.Keys.Except(skipped).Select(Codecs.KeyOf).OfType<long>().OrderBy(key => key);
    public IEnumerable<T> Values => Keys.Select(key => this[key]);

    [IndexerName("item")]
    public T this[long key]
    {
        get => GetRequired(Codecs.NameOf(key), codec);
        set => SetMember(Codecs.NameOf(key), codec, value);
    }

    public bool ContainsKey(long key) =>
        ToJson().Members.ContainsKey(Codecs.NameOf(key)) && Array.IndexOf(skipped, Codecs.NameOf(key)) < 0;

    public bool TryGetValue(long key, out T value)
    {
        bool found = ContainsKey(key);
        value = found ? this[key] : default(T);
        return found;
    }

    public bool Remove(long key) => ToJson().Remove(Codecs.NameOf(key));

    public IEnumerator<KeyValuePair<long, T>> GetEnumerator() =>
        Keys.Select(key => new KeyValuePair<long, T>(key, this[key])).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

/// <summary>A map with arbitrary keys. Named members that have another type are only properties.</summary>
public abstract class MapView<T> : JsonView, IReadOnlyDictionary<string, T>
{
    private readonly Codec<T> codec;
    private readonly string[] skipped;

    internal MapView(Json json, Codec<T> codec, params string[] skipped) : base(json)
    {
        this.codec = codec;
        this.skipped = skipped;
    }

    public int Count => ToJson().Members.Count - skipped.Count(ToJson().Members.ContainsKey);
    public IEnumerable<string> Keys => ToJson().Members.Keys.Where(key => Array.IndexOf(skipped, key) < 0);
    public IEnumerable<T> Values => Keys.Select(key => this[key]);

    [IndexerName("item")]
    public T this[string key]
    {
        get => GetRequired(key, codec);
        set => SetMember(key, codec, value);
    }

    public bool ContainsKey(string key) => ToJson().Members.ContainsKey(key) && Array.IndexOf(skipped, key) < 0;

    public bool TryGetValue(string key, out T value)
    {
        bool found = ContainsKey(key);
        value = found ? this[key] : default(T);
        return found;
    }

    public bool Remove(string key) => ToJson().Remove(key);

    public IEnumerator<KeyValuePair<string, T>> GetEnumerator() =>
        Keys.Select(key => new KeyValuePair<string, T>(key, this[key])).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}

internal sealed class Codec<T>
{
    internal readonly Func<Json, T> Read;
    internal readonly Func<T, Json> Write;

    internal Codec(Func<Json, T> read, Func<T, Json> write)
    {
        Read = read;
        Write = write;
    }
}

internal static class Codecs
{
    private static readonly IFormatProvider invariant = global::System.Globalization.CultureInfo.InvariantCulture;

    internal static string NameOf(long key) => key.ToString(invariant);

    internal static long? KeyOf(string name) =>
        long.TryParse(name, global::System.Globalization.NumberStyles.Integer, invariant, out long key)
            && NameOf(key) == name ? key : (long?)null;

    internal static readonly Codec<Json> Any = new Codec<Json>(json => json, value => value ?? Json.Null);
    internal static readonly Codec<long> Integer = new Codec<long>(json => json.AsInt64(), value => value);
    internal static readonly Codec<double> Number = new Codec<double>(json => json.AsDouble(), value => value);
    internal static readonly Codec<bool> Flag = new Codec<bool>(json => json.AsBoolean(), value => value);
    internal static readonly Codec<string> Text =
        new Codec<string>(json => json.IsNull ? null : json.AsString(), value => value);
    internal static readonly Codec<MemberScore> Score = new Codec<MemberScore>(
        json => new MemberScore(json), value => new MemberScore(value.Member, value.Score).ToJson());

    internal static Codec<T?> OrNull<T>(Codec<T> codec) where T : struct => new Codec<T?>(
        json => json.IsNull ? (T?)null : codec.Read(json),
        value => value.HasValue ? codec.Write(value.Value) : Json.Null);

    internal static Codec<IReadOnlyList<T>> ListOf<T>(Codec<T> codec) => new Codec<IReadOnlyList<T>>(
        json => json.IsNull ? null : Expect(JsonKind.Array, json).Items.Select(codec.Read).ToList(),
        values => Json.List(values.Select(codec.Write)));

    internal static Codec<T> ViewOf<T>(Func<Json, T> create) where T : JsonView => new Codec<T>(
        json => json.IsNull ? null : create(IsEmptyArray(json) ? Json.Map() : Expect(JsonKind.Map, json)),
        value => value == null ? throw new ArgumentNullException(nameof(value)) : value.ToJson());

    // Lua does not distinguish an empty array from an empty object.
    private static bool IsEmptyArray(Json json) => json.Kind == JsonKind.Array && json.Items.Count == 0;

    private static Json Expect(JsonKind kind, Json json) =>
        json.Kind == kind ? json : throw new InvalidCastException($"The JSON value is {json.Kind}, not {kind}.");
}

/// <summary>
/// A field builds operations, and sends nothing. A failed Require operation rejects the whole write with guard_failed
/// and its reason.
/// </summary>
public abstract class SchemaField
{
    internal SchemaField(string path) => Path = path;

    /// <summary>The JSON Pointer of the field.</summary>
    public string Path { get; }

    /// <summary>Removes the field. A bounded counter that is above its bound requires force.</summary>
    public Op Unset(bool force = false) => Op.Unset(Path, force);
    public Op RequireExists(string reason = null) => Op.Require(Path, exists: true, reason: reason);
    public Op RequireAbsent(string reason = null) => Op.Require(Path, exists: false, reason: reason);

    internal string PathOf(string name) => Path + Op.Path(name);
}

/// <summary>A field that GetEntriesAsync can read.</summary>
public interface IPagedField<TEntry>
{
    string Path { get; }

    TEntry ReadEntry(Json entry);
}

public abstract class SettableField<T> : SchemaField
{
    internal readonly Codec<T> codec;

    internal SettableField(string path, Codec<T> codec) : base(path) => this.codec = codec;

    public Op Set(T value) => Op.Set(Path, codec.Write(value));
    public Op RequireEquals(T value, string reason = null) =>
        Op.Require(Path, equals: codec.Write(value), reason: reason);
}

/// <summary>The schema gives this field no type. For other operations, pass its Path to the class Op.</summary>
public sealed class UndeclaredField : SettableField<Json>
{
    internal UndeclaredField(string path) : base(path, Codecs.Any) { }

    public UndeclaredField this[string key] => new UndeclaredField(PathOf(key));
}

public sealed class RegisterField<T> : SettableField<T>
{
    internal RegisterField(string path, Codec<T> codec) : base(path, codec) { }
}

public sealed class MultiRegisterField<T> : SchemaField
{
    private readonly Codec<T> codec;

    internal MultiRegisterField(string path, Codec<T> codec) : base(path) => this.codec = codec;

    /// <summary>Replaces all concurrent values with this one.</summary>
    public Op Set(T value) => Op.Set(Path, codec.Write(value));
    public Op RequireContains(T value, string reason = null) =>
        Op.Require(Path, contains: codec.Write(value), reason: reason);
}

/// <summary>A field that can hold a number.</summary>
public class NumberField<T> : SettableField<T>
{
    internal NumberField(string path, Codec<T> codec) : base(path, codec) { }

    public Op RequireAtLeast(T min, string reason = null) => Op.Require(Path, min: codec.Write(min), reason: reason);
    public Op RequireAtMost(T max, string reason = null) => Op.Require(Path, max: codec.Write(max), reason: reason);
}

public class CounterField : NumberField<long>
{
    internal CounterField(string path) : base(path, Codecs.Integer) { }

    /// <summary>With a name in once, the counter applies the increment only once.</summary>
    public Op Increment(long by, string once = null) => Op.Increment(Path, by, once);
}

public sealed class BoundedCounterField : CounterField
{
    internal BoundedCounterField(string path) : base(path) { }

    /// <summary>Transfers rights to another region.</summary>
    public Op Transfer(string region, long by) => Op.Transfer(Path, region, by);
}

public sealed class MaxField<T> : NumberField<T>
{
    internal MaxField(string path, Codec<T> codec) : base(path, codec) { }

    /// <summary>Keeps the greater of the field's value and this one.</summary>
    public Op Max(T value) => Op.Max(Path, codec.Write(value));
}

public sealed class MinField<T> : NumberField<T>
{
    internal MinField(string path, Codec<T> codec) : base(path, codec) { }

    /// <summary>Keeps the smaller of the field's value and this one.</summary>
    public Op Min(T value) => Op.Min(Path, codec.Write(value));
}

public sealed class FlagField : SettableField<bool>
{
    internal FlagField(string path) : base(path, Codecs.Flag) { }

    public Op Enable() => Op.Enable(Path);
    public Op Disable() => Op.Disable(Path);
}

public sealed class HyperLogLogField : SchemaField
{
    internal HyperLogLogField(string path) : base(path) { }

    /// <summary>Counts the value in the estimate of distinct values.</summary>
    public Op Observe(Json value) => Op.Observe(Path, value);
}

public abstract class CollectionField<T> : SettableField<IReadOnlyList<T>>, IPagedField<Entry<T>>
{
    internal readonly Codec<T> element;

    internal CollectionField(string path, Codec<T> element) : base(path, Codecs.ListOf(element)) =>
        this.element = element;

    public Op RequireContains(T value, string reason = null) =>
        Op.Require(Path, contains: element.Write(value), reason: reason);

    Entry<T> IPagedField<Entry<T>>.ReadEntry(Json entry) => new Entry<T>(entry, element);
}

public sealed class SetField<T> : CollectionField<T>
{
    internal SetField(string path, Codec<T> element) : base(path, element) { }

    public Op Add(T value) => Op.Add(Path, element.Write(value));
    public Op Remove(T value) => Op.Remove(Path, element.Write(value));
}

public abstract class SequenceField<T> : CollectionField<T>
{
    internal SequenceField(string path, Codec<T> element) : base(path, element) { }

    public Op Delete(long index, long count = 1) => Op.Delete(Path, index, count);

    /// <summary>The write fails if the entry does not exist.</summary>
    public Op DeleteEntry(string id) => Op.DeleteEntry(Path, id);
}

public sealed class ListField<T> : SequenceField<T>
{
    internal ListField(string path, Codec<T> element) : base(path, element) { }

    public Op Insert(long index, T value) => Op.Insert(Path, index, element.Write(value));
}

public sealed class LogField<T> : SequenceField<T>
{
    internal LogField(string path, Codec<T> element) : base(path, element) { }

    /// <summary>With keep, the log drops all but that number of its newest entries.</summary>
    public Op Append(T value, long? keep = null) => Op.Append(Path, element.Write(value), keep);

    /// <summary>Replaces the value of an entry. The write fails if the entry does not exist.</summary>
    public Op UpdateEntry(string id, T value) => Op.UpdateEntry(Path, id, element.Write(value));
}

public sealed class LeaderboardField : SettableField<IReadOnlyList<MemberScore>>, IPagedField<RankedScore>
{
    internal LeaderboardField(string path) : base(path, Codecs.ListOf(Codecs.Score)) { }

    public Op ScoreTo(string member, long score) => Op.ScoreTo(Path, member, score);
    public Op ScoreBy(string member, long by) => Op.ScoreBy(Path, member, by);
    public Op ScoreMax(string member, long score) => Op.ScoreMax(Path, member, score);
    public Op ScoreMin(string member, long score) => Op.ScoreMin(Path, member, score);
    public Op Remove(string member) => Op.Remove(Path, member);
    public Op RequireContains(string member, string reason = null) =>
        Op.Require(Path, contains: member, reason: reason);

    /// <summary>Starts a new, empty season.</summary>
    public Op Reset(long season) => Op.Reset(Path, season);

    /// <summary>Permanently removes a member from an ended season.</summary>
    public Op Strike(string member, long season) => Op.Strike(Path, member, season);

    RankedScore IPagedField<RankedScore>.ReadEntry(Json entry) => new RankedScore(entry);
}

public abstract class MapField<T, TMember> : SettableField<T>, IPagedField<Entry<TMember>>
{
    private readonly Codec<TMember> member;

    internal MapField(string path, Codec<TMember> member, Codec<T> codec) : base(path, codec) => this.member = member;

    public Op RequireContains(string key, string reason = null) => Op.Require(Path, contains: key, reason: reason);

    Entry<TMember> IPagedField<Entry<TMember>>.ReadEntry(Json entry) => new Entry<TMember>(entry, member);
}

public abstract class RootField<T> : SettableField<T>
{
    internal RootField(Codec<T> codec) : base("", codec) { }

    /// <summary>Schedules the deletion of the aggregate.</summary>
    public Op ExpireIn(TimeSpan delay) => Op.ExpireIn(delay);

    /// <summary>Schedules the deletion of the aggregate. Null cancels the deletion.</summary>
    public Op ExpireAt(DateTimeOffset? time) => Op.ExpireAt(time);
}
