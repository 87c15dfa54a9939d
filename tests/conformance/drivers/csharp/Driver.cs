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
    static GlobalStateClient client;

    static void Main()
    {
        for (string line; (line = Console.ReadLine()) != null;)
            Start(Json.Parse(line));
        Environment.Exit(0);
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
            result.With("outcome", "rejected").With("status", problem.Status).With("code", problem.Code);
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
        switch (command["do"].AsString())
        {
            case "open":
                Open(command);
                break;
            case "increment":
                Op increment = Op.Increment("/n", long.Parse(command["by"].AsString()), Text(command["once"]));
                var options = new CallOptions { IdempotencyKey = Text(command["key"]) };
                result["value"] = ValueOf(await client.PatchStateAsync(type, id, increment, options, cancel));
                break;
            case "set":
                Op set = Op.Set("/n", long.Parse(command["value"].AsString()));
                result["value"] = ValueOf(await client.PatchStateAsync(type, id, set));
                break;
            case "get":
                result["value"] = ValueOf(await client.GetStateAsync(type, id, null, cancel));
                break;
            case "copy":
                State original = await client.GetStateAsync(type, id);
                await client.PutStateAsync(type, command["to"].AsString(), original.Value);
                break;
            case "token":
                client.SetAccessToken(token);
                break;
            case "causal":
                if (token == "")
                    client.ClearCausalTokens();
                else
                    client.AddCausalToken(token);
                result["token"] = client.CausalToken ?? "";
                break;
            case "listen":
                await Listen(command, cancel);
                break;
            case "work":
                await Work(command, cancel);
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

    static string ValueOf(State state) =>
        state == null || state.Value["n"].IsNull ? null : state.Value["n"].AsInt64().ToString();

    static Json Event(Json command, string name) => Json.Map().With("id", command["id"]).With("event", name);

    static void Open(Json command)
    {
        var options = new ClientOptions
        {
            AccessToken = Text(command["token"]),
            Timeout = TimeSpan.FromMilliseconds(command["timeoutMs"].AsInt64()),
            WebSocketRequests = command["webSocket"].IsNull || command["webSocket"].AsBoolean(),
        };
        foreach (Json region in command["regions"].Items)
            options.Regions.Add(new Region(region["url"].AsString(), Text(region["stream"])));
        client = new GlobalStateClient(options);
    }

    static Task Listen(Json command, CancellationToken cancel)
    {
        LiveQuery query = new LiveQuery().Follow(command["type"].AsString());
        query.Content = (LiveContent)Enum.Parse(typeof(LiveContent), command["content"].AsString(), true);
        query.Cursor = Text(command["since"]);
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
        return client.ListenAsync(query, cancel);
    }

    static Task Work(Json command, CancellationToken cancel)
    {
        var seen = new HashSet<string>();
        return client.WorkAsync(command["subscription"].AsString(), (item, _) =>
        {
            bool fails = item["eventType"].AsString() == "fail" && seen.Add(item["eventId"].AsString());
            Console.WriteLine(Event(command, "handled").With("eventId", item["eventId"]).With("failed", fails));
            return fails ? Task.FromException(new InvalidOperationException("first delivery")) : Task.CompletedTask;
        }, null, cancel);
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
