using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using GlobalState;

static class Driver
{
    static readonly ConcurrentDictionary<long, CancellationTokenSource> Running =
        new ConcurrentDictionary<long, CancellationTokenSource>();
    static readonly SemaphoreSlim Releases = new SemaphoreSlim(0);
    static GlobalStateClient client;

    static void Main()
    {
        for (string line; (line = Console.ReadLine()) != null;)
            Start(Json.Parse(line));
    }

    // An unexpected exception in this async void method ends the process, so that the suite reports it.
    static async void Start(Json command)
    {
        long id = command["id"].AsInt64();
        CancellationToken cancel = (Running[id] = new CancellationTokenSource()).Token;
        Json result = Json.Map().With("id", id).With("outcome", "ok");
        try
        {
            await Run(command, result, cancel);
        }
        catch (ProblemException problem)
        {
            result.With("outcome", "rejected").With("status", problem.Status).With("code", problem.Code)
                .With("reason", problem.Reason);
        }
        catch (UncertainException uncertain)
        {
            result.With("outcome", "uncertain").With("key", uncertain.IdempotencyKey);
        }
        catch (NotSentException)
        {
            result["outcome"] = "not_sent";
        }
        catch (OperationCanceledException)
        {
            result["outcome"] = "canceled";
        }
        Running.TryRemove(id, out CancellationTokenSource _);
        Console.WriteLine(result);
    }

    static async Task Run(Json command, Json result, CancellationToken cancel)
    {
        string type = Text(command["type"]), id = Text(command["aggregate"]), token = Text(command["token"]);
        GlobalStateClient target = command["shard"].IsNull ? client : client.Shard((int)command["shard"].AsInt64());
        switch (command["do"].AsString())
        {
            case "open":
                Open(command);
                break;
            case "increment":
                Op increment = Op.Increment("/n", long.Parse(command["by"].AsString()), Text(command["once"]));
                var options = new CallOptions { IdempotencyKey = Text(command["key"]) };
                if (command["borrow"].AsBoolean(false))
                    options.BorrowHome();
                if (command["claim"].AsBoolean(false))
                    options.ClaimHome();
                result["value"] = ValueOf(await target.PatchStateAsync(type, id, increment, options, cancel));
                break;
            case "set":
                Op set = Op.Set("/n", long.Parse(command["value"].AsString()));
                result["value"] = ValueOf(await target.PatchStateAsync(type, id, set));
                break;
            case "append":
                CallOptions asks = command["returnState"].AsBoolean(false) ? new CallOptions().ReturnState() : null;
                State appended = await target.PatchStateAsync(type, id, Op.Append("/log", 1), asks);
                result["omitted"] = appended.StateOmitted;
                try
                {
                    result["value"] = ValueOf(appended);
                    result["readable"] = true;
                }
                catch (InvalidOperationException)
                {
                    result["readable"] = false;
                }
                break;
            case "get":
                result["value"] = ValueOf(await target.GetStateAsync(type, id, null, cancel));
                break;
            case "copy":
                State original = await target.GetStateAsync(type, id);
                await target.PutStateAsync(type, command["to"].AsString(), original.Value);
                break;
            case "create":
                var creation = new CallOptions { IdempotencyKey = Text(command["key"]) };
                if (!command["prefix"].IsNull)
                    creation.Query("prefix", command["prefix"]);
                Json state = Json.Map().With("n", long.Parse(command["value"].AsString()));
                result["aggregate"] = (await target.CreateStateAsync(type, state, creation)).Id;
                break;
            case "read":
                var read = await target.ReadStatesAsync(command["aggregates"].Items.Select(key => (type, Text(key))));
                result["values"] = Json.List(read.Select(item => (Json)ValueOf(item)));
                break;
            case "event":
                await target.PostEventsAsync(EventBody(command));
                break;
            case "action":
                Json args = type == null ? null
                    : Json.Map().With("type", type).With("id", id).With("by", long.Parse(command["by"].AsString()));
                ActionReply reply = await target.CallActionAsync(command["name"].AsString(), args, new CallOptions
                {
                    IdempotencyKey = Text(command["key"]), Player = Text(command["player"]),
                    DryRun = command["dryRun"].AsBoolean(false),
                }, cancel);
                result.With("value", ValueOf(reply.Result)).With("eventId", reply.EventId ?? "")
                    .With("resultGone", reply.ResultGone).With("hasEvent", !reply.Event.IsNull);
                break;
            case "playerId":
                result["playerId"] = GlobalStateClient.PlayerIdOf(command["subject"].AsString());
                break;
            case "me":
                result["me"] = await target.GetMeAsync();
                break;
            case "discover":
                result["shards"] = await client.DiscoverShardsAsync(cancel);
                break;
            case "shardOf":
                result["shard"] = target.ShardOf(id);
                break;
            case "token":
                target.SetAccessToken(token);
                break;
            case "causal":
                if (token == "")
                    target.ClearCausalTokens();
                else
                    target.AddCausalToken(token);
                result["token"] = target.CausalToken ?? "";
                break;
            case "listen":
                await OnShards(Listen, target, command, cancel);
                break;
            case "request":
                await OnShards(Request, target, command, cancel);
                break;
            case "release":
                Releases.Release();
                break;
            case "work":
                await Work(target, command, cancel);
                break;
            case "cancel":
                if (Running.TryGetValue(command["call"].AsInt64(), out CancellationTokenSource call))
                    call.Cancel();
                break;
            case "load":
                await Load(command);
                break;
            default:
                throw new ArgumentException("unknown command: " + command);
        }
    }

    static string Text(Json value) => value.IsNull ? null : value.AsString();

    static string ValueOf(State state) => state == null ? null : ValueOf(state.Value);

    static string ValueOf(Json fields) => fields["n"].IsNull ? null : fields["n"].AsInt64().ToString();

    static Json EventBody(Json command)
    {
        var patch = new Patch(Op.Increment("/n", long.Parse(command["by"].AsString())));
        var changes = command["aggregates"].Items.Select(id => patch.For(command["type"].AsString(), id.AsString()));
        return command["batch"].AsBoolean()
            ? Json.Map().With("events", Json.List(changes.Select(change => change.With("eventType", "test"))))
            : Json.Map().With("eventType", "test").With("changes", Json.List(changes));
    }

    static Json Event(Json command, string name) => Json.Map().With("id", command["id"]).With("event", name);

    static void Open(Json command)
    {
        var options = new ClientOptions
        {
            AccessToken = Text(command["token"]),
            AutoShards = !command["autoShards"].IsNull,
            Shards = command["shards"].IsNull ? 0 : (int)command["shards"].AsInt64(),
            WebSocketRequests = command["webSocket"].IsNull || command["webSocket"].AsBoolean(),
        };
        if (!command["timeoutMs"].IsNull)
            options.Timeout = TimeSpan.FromMilliseconds(command["timeoutMs"].AsInt64());
        foreach (Json region in command["regions"].Items)
            options.Regions.Add(new Region(region["url"].AsString(), Text(region["stream"])));
        client = new GlobalStateClient(options);
    }

    // Runs the task on the command's client, or on each shard.
    static Task OnShards(Func<GlobalStateClient, Json, ShardPosition, CancellationToken, Task> task,
        GlobalStateClient target, Json command, CancellationToken cancel)
    {
        var saved = command["saved"].Items.Select(each =>
            new ShardPosition((int)each["index"].AsInt64(), (int)each["count"].AsInt64(), Text(each["cursor"])));
        return command["each"].IsNull ? task(target, command, new ShardPosition(0, 1, Text(command["since"])), cancel)
            : client.EachShardAsync((shard, position, stop) => task(shard, command, position, stop), saved, cancel);
    }

    static async Task Request(GlobalStateClient target, Json command, ShardPosition position, CancellationToken cancel)
    {
        string method = Text(command["method"]), path = Text(command["path"]), name = Text(command["cursorName"]);
        Json body = command["body"].IsNull ? null : Json.Parse(Text(command["body"]));
        do
        {
            var options = new CallOptions();
            if (position.Cursor != null)
                options.Query(name, position.Cursor);
            Json page = (await target.SendAsync(method, path, body, options, cancel)).Body;
            position.Cursor = Text(page["next"]);
            Console.WriteLine(Event(command, "page").With("page", page).With("position", Json.Map()
                .With("index", position.Index).With("count", position.Count).With("cursor", position.Cursor)));
        }
        while (name != null && position.Cursor != null);
    }

    static async Task Listen(GlobalStateClient target, Json command, ShardPosition position, CancellationToken cancel)
    {
        var query = new LiveQuery();
        foreach (Json id in command["aggregates"].Items.DefaultIfEmpty("*"))
            query.Follow(command["type"].AsString(), id.AsString());
        query.Content = (LiveContent)Enum.Parse(typeof(LiveContent), command["content"].AsString(), true);
        query.Cursor = position.Cursor;
        query.OnSnapshot = states =>
        {
            Json values = Json.Map();
            foreach (State state in states)
                values[state.Id] = ValueOf(state);
            Console.WriteLine(Event(command, "snapshot").With("values", values).With("cursor", query.Cursor));
        };
        query.OnChange = change => Console.WriteLine(Event(command, "change").With("aggregate", change.Id)
            .With("value", ValueOf(change)).With("eventIds", Json.List(change.Events.Select(item => item["eventId"])))
            .With("merged", change.Merged).With("cursor", change.Cursor));
        query.OnReset = reason => Console.WriteLine(Event(command, "reset"));
        try
        {
            await target.ListenAsync(query, cancel);
        }
        finally
        {
            position.Cursor = query.Cursor;
        }
    }

    static Task Work(GlobalStateClient target, Json command, CancellationToken cancel)
    {
        var seen = new HashSet<string>();
        var options = new WorkerOptions();
        options.OnError = (error, _) =>
        {
            if (error is ProblemException problem)
                Console.WriteLine(Event(command, "error").With("code", problem.Code)
                    .With("detail", problem.Problem["detail"]));
        };
        return target.WorkAsync(command["subscription"].AsString(), (item, _) =>
        {
            bool fails = item["eventType"].AsString() == "fail" && seen.Add(item["eventId"].AsString());
            Console.WriteLine(Event(command, "handled").With("eventId", item["eventId"]).With("failed", fails));
            if (!command["holds"].IsNull || item["eventType"].AsString() == "hold")
                return Releases.WaitAsync();
            return fails ? Task.FromException(new InvalidOperationException("first delivery")) : Task.CompletedTask;
        }, options, cancel);
    }

    static Task Load(Json command)
    {
        string type = command["type"].AsString();
        long next = -1, count = command["count"].AsInt64(), aggregates = command["aggregates"].AsInt64();
        return Task.WhenAll(Enumerable.Range(0, (int)command["concurrency"].AsInt64()).Select(async _ =>
        {
            for (long i; (i = Interlocked.Increment(ref next)) < count;)
                await client.PatchStateAsync(type, "a" + i % aggregates, Op.Increment("/n", 1));
        }));
    }
}
