// The cases of test_csharp.py. usage: CsharpCases.exe CASE [URL STREAM [UNREACHABLE-URL...]]
using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using GlobalState;

/// <summary>Runs all callbacks on one thread, as a game engine does.</summary>
sealed class GameLoop : SynchronizationContext
{
    readonly BlockingCollection<Action> queue = new BlockingCollection<Action>();

    public override void Post(SendOrPostCallback callback, object state) => queue.Add(() => callback(state));

    public void Run(Func<Task> game)
    {
        SetSynchronizationContext(this);
        Task task = game();
        task.ContinueWith(_ => queue.Add(() => { }));
        while (!task.IsCompleted)
            queue.Take()();
        task.GetAwaiter().GetResult();
    }
}

static class Cases
{
    static string[] arguments;

    static void Main(string[] args)
    {
        arguments = args;
        var culture = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        culture.NumberFormat.NumberDecimalSeparator = ",";
        culture.NumberFormat.NegativeSign = "~";
        CultureInfo.DefaultThreadCurrentCulture = culture;
        var cases = new Dictionary<string, Func<Task>>
        {
            ["json"] = JsonValues, ["operations"] = Operations, ["context"] = Context, ["renewal"] = Renewal,
            ["routes"] = () => Routes(true), ["http_routes"] = () => Routes(false), ["unreachable"] = Unreachable,
            ["tls"] = Tls, ["untrusted"] = Untrusted, ["shards"] = Shards, ["slow"] = SlowQuery,
            ["many"] = ManyQueries, ["dispose"] = DisposeEndsTheWaitForAToken, ["builders"] = Builders,
        };
        new GameLoop().Run(cases[args[0]]);
        Console.WriteLine("passed");
    }

    static void Equal(object expected, object actual)
    {
        if (!Equals(expected, actual is Json ? actual.ToString() : actual))
            throw new Exception($"expected {expected}, got {actual}");
    }

    static async Task<T> Fails<T>(Func<Task> action) where T : Exception
    {
        try
        {
            await action();
        }
        catch (T error)
        {
            return error;
        }
        throw new Exception($"expected {typeof(T)}");
    }

    static Task Throws<T>(Func<object> action) where T : Exception => Fails<T>(() => Task.FromResult(action()));

    static GlobalStateClient Connect(bool webSocket = true, Func<CancellationToken, Task<string>> provider = null) =>
        new GlobalStateClient(new ClientOptions
        {
            Regions = { new Region(arguments[1], arguments[2]) },
            AccessToken = provider == null ? Environment.GetEnvironmentVariable("TOKEN") : null,
            AccessTokenProvider = provider,
            WebSocketRequests = webSocket,
            Timeout = TimeSpan.FromSeconds(90),
        });

    static async Task JsonValues()
    {
        foreach (long n in new[] { long.MinValue, long.MaxValue, 9007199254740993, -1, 0 })
            Equal(n, Json.Parse(Json.List(n).ToString())[0].AsInt64());
        const string text = "{\"a\":[1.0,-2e-3,18446744073709551616,true,false,null],\"\":{},\"b\":[]}";
        Equal(text, Json.Parse(" \n" + text.Replace(",", " ,\t") + "\r"));
        Equal("\"\\/\b\f\n\r\té😀", Json.Parse("\"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u00E9\\ud83d\\ude00\"").AsString());
        string all = new string(Enumerable.Range(0, 65536).Select(c => (char)c).ToArray());
        Equal(all, Json.Parse(((Json)all).ToString()).AsString());
        Equal("[-0.5,76561198012345679]", Json.List(-0.5, 76561198012345679UL));
        Equal(-0.002, Json.Parse(text)["a"][1].AsDouble());
        Equal(1L, Json.Parse(text)["a"][0].AsInt64());
        Equal(true, Json.Parse(text)["missing"][3]["x"].IsNull);
        foreach (string bad in new[] { "", "01", "-", "1.", "1e", "+1", "[1,]", "{\"a\"}", "{\"a\":1,}", "{a:1}", "tru",
            "\"a", "\"\n\"", "\"\\x\"", "\"\\u12\"", "\"\\u12g4\"", "\"\\", "1 2", "1\0", new string('[', 100000) })
            await Throws<FormatException>(() => Json.Parse(bad));
        await Throws<InvalidCastException>(() => Json.Parse("9007199254740993").AsDouble());
        await Throws<InvalidCastException>(() => Json.Parse("9223372036854775808").AsInt64());
        await Throws<InvalidCastException>(() => Json.Parse("1.5").AsInt64());
        await Throws<InvalidCastException>(() => Json.Null.With("a", 1));
        await Throws<OverflowException>(() => (Json)ulong.MaxValue);
        await Throws<ArgumentOutOfRangeException>(() => (Json)double.NaN);
        Equal("[0.1,-2.5,123456792,0.33333334,-7]", GsJson.List(0.1f, -2.5f, 123456792f, 1f / 3, (short)-7));
        var random = new Random(1);
        for (int i = 0; i < 5000; i++)
        {
            float number = BitConverter.Int32BitsToSingle(random.Next(0x7f800000));
            Equal(number, GsJson.Parse(((Json)number).ToString()).AsSingle());
        }
        await Throws<ArgumentOutOfRangeException>(() => (Json)float.NaN);
        Json absent = GsJson.Map()["potions"];
        Equal("[3,0.5,0.1,true,\"x\",4]", Json.List(absent.AsInt64(3), absent.AsDouble(0.5), absent.AsSingle(0.1f),
            absent.AsBoolean(true), absent.AsString("x"), Json.Parse("4").AsInt64(3)));
        await Throws<InvalidCastException>(() => Json.Parse("[]").AsInt64(0));
        Json cycle = Json.Map();
        await Throws<InvalidOperationException>(() => cycle.With("self", cycle).ToString());
    }

    static async Task Builders()
    {
        using (GlobalStateClient gs = Connect())
        {
            Json written = await gs.PostEventsAsync(new AtomicEvent("joined") { Data = Json.Map().With("fee", 5) }
                .Change("clan", "red", Op.Set(Op.Path("members", "a/b~1"), 0.1f))
                .Change("clan", "blue", 0, Op.Increment("/n", 1)).Create("badge", "red::", Op.Enable("/new")));
            Equal("{\"fee\":5}", written["data"]);
            var conflict = await Fails<ProblemException>(() => gs.PostEventsAsync(new AtomicEvent("left")
                .Change("clan", "red", Op.Unset("/members")).Change("clan", "blue", 7, Op.Increment("/n", 1))));
            Equal("version_conflict", conflict.Code);
            await Fails<ArgumentException>(() => gs.DeleteStateAsync("clan", "red", new CallOptions { DryRun = true }));
            string badge = written["changes"][2]["aggregateId"].AsString();
            var states = await gs.ReadStatesAsync(new[] { ("clan", "red"), ("clan", "none"), ("badge", badge) });
            Equal("[{\"members\":{\"a/b~1\":0.1}},null,{\"new\":true}]", Json.List(states.Select(each => each?.Value)));
            Equal(true, states[1] == null && badge.StartsWith("red::"));
        }
    }

    static async Task Operations()
    {
        using (GlobalStateClient gs = Connect())
        {
            await gs.PatchStateAsync("ops", "a", new Patch(
                Op.Set("/name", "Åda 😀"), Op.Set("/nothing", null), Op.Set("/old", 1),
                Op.Increment("/n", 5, "gift"),
                Op.Add("/tags", "x"), Op.Add("/tags", "y"), Op.Max("/high", long.MaxValue), Op.Min("/low", -1.5),
                Op.Enable("/on"), Op.Observe("/seen", "u"), Op.Reset("/board", 2), Op.Append("/log", 1),
                Op.Insert("/list", 0, "a"), Op.Create("/coins", "bounded_counter", 0, 10)));
            await gs.PatchStateAsync("ops", "a", new Patch(
                Op.ScoreTo("/board", "a", 10), Op.ScoreBy("/board", "b", 7), Op.ScoreMax("/board", "c", 30),
                Op.ScoreMin("/board", "d", 2), Op.InsertRange("/list", 1, new Json[] { "b", "c" }),
                Op.ExpireIn(TimeSpan.FromHours(1))));
            State state = await gs.PatchStateAsync("ops", "a", new Patch(
                Op.Require("/n", min: 5, max: 5), Op.Require("/tags", contains: "x", exists: true),
                Op.Require("/nothing", equals: Json.Null), Op.Unset("/old"), Op.Increment("/n", 5, "gift"),
                Op.Remove("/tags", "x"), Op.Disable("/on"), Op.AppendRange("/log", new Json[] { 2, 3 }, 2),
                Op.Delete("/list", 0, 2), Op.ScoreMax("/board", "c", 1), Op.ScoreMin("/board", "d", 9),
                Op.ExpireAt(new DateTimeOffset(DateTime.UtcNow.Year + 2, 1, 1, 2, 0, 0, TimeSpan.FromHours(2)))));
            Equal("[\"Åda \\ud83d\\ude00\",null,5,[\"y\"],9223372036854775807,-1.5,false,1,[2,3],[\"c\"],10]",
                Json.List("name old n tags high low on seen log list coins".Split(' ').Select(n => state.Value[n])));
            Equal($"{DateTime.UtcNow.Year + 2}-01-01T00:00:00.000Z", state.Document["expiresAt"].AsString());
            Equal(true, (await gs.PatchStateAsync("ops", "a", Op.ExpireAt(null))).Document["expiresAt"].IsNull);
            Json top = await gs.GetEntriesAsync("ops", "a", "/board", new CallOptions().Query("top", 4));
            Equal("[30,10,7,2]", Json.List(top["entries"].Items.Select(entry => entry["score"])));
            var failed = await Fails<ProblemException>(
                () => gs.PatchStateAsync("ops", "a", Op.Require("/n", min: 6, reason: "poor")));
            Equal("guard_failed poor", $"{failed.Code} {failed.Reason}");
            Equal("{\"op\":\"transfer\",\"path\":\"/c\",\"to\":\"us\",\"by\":1}", Op.Transfer("/c", "us", 1).ToJson());
        }
    }

    static async Task Routes(bool webSocket)
    {
        string type = webSocket ? "socket" : "http";
        using (GlobalStateClient gs = Connect(webSocket))
        {
            State made = await gs.CreateStateAsync(
                type, Json.Map().With("n", 1), new CallOptions().Query("prefix", "p:"));
            Equal("p:", made.Id.Substring(0, 2));
            string large = new string('é', 30000);
            await gs.PutStateAsync(type, made.Id, made.Value.With("text", large),
                new CallOptions().Header("Base-Version", made.ETag));
            Equal(large, (await gs.GetStateAsync(type, made.Id)).Value["text"].AsString());
            Equal(412, (await Fails<ProblemException>(() => gs.PatchStateAsync(
                type, made.Id, Op.Enable("/on"), new CallOptions().Header("If-Match", made.ETag)))).Status);
            var patch = new Patch(Op.Increment("/n", 2));
            await gs.PostEventsAsync(Json.Map().With("eventType", "trade")
                .With("changes", Json.List(patch.For(type, "a"), patch.For(type, "b"))));
            await gs.PostEventsAsync(patch.ForNew(type + "-new", "a-").With("eventType", "drop"));
            Equal(34, (await gs.ListStatesAsync(type + "-new")).Items.Single().Id.Length);
            StatePage first = await gs.ListStatesAsync(type, new CallOptions().Query("limit", 1));
            StatePage rest = await gs.ListStatesAsync(type, new CallOptions().Query("cursor", first.Next));
            Equal($"a b {made.Id}", string.Join(" ", first.Items.Concat(rest.Items).Select(state => state.Id)));
            State minimal = await gs.PatchStateAsync(
                type, "a", patch, new CallOptions().Header("Prefer", "return=minimal"));
            Equal(true, minimal.Value.IsNull && minimal.ETag != null);
            await gs.DeleteStateAsync(type, "a");
            Equal(null, await gs.GetStateAsync(type, "a"));
            Equal(JsonKind.Text, (await gs.SendAsync("GET", "/metrics")).Body.Kind);
            await Fails<ArgumentException>(() => gs.GetStateAsync(type, ".."));
            await Throws<ArgumentException>(() => new CallOptions().Header("Wait", "1\r\nOther: 2"));
        }
    }

    static async Task Context()
    {
        Thread game = Thread.CurrentThread;
        var calls = new ConcurrentQueue<string>();
        Action<string> note = name => calls.Enqueue(Thread.CurrentThread == game ? name : name + " elsewhere");
        int asked = 0;
        Func<CancellationToken, Task<string>> provider = _ =>
        {
            note("token");
            if (++asked == 2)
                throw new InvalidOperationException("the identity provider is unavailable");
            return Task.FromResult(asked == 1 ? "invalid" : Environment.GetEnvironmentVariable("TOKEN"));
        };
        GlobalStateClient gs = Connect(true, provider);
        await gs.SendAsync("PUT", "/subscriptions/context", Json.Map().With("types", Json.List("context")));
        var steps = new SemaphoreSlim(0);
        LiveQuery query = new LiveQuery().FollowPrefix("context", "a");
        query.OnSnapshot = _ => { note("snapshot"); steps.Release(); };
        query.OnChange = _ => { note("change"); steps.Release(); };
        Task listener = gs.ListenAsync(query);
        Task worker = gs.WorkAsync(
            "context", async (item, _) => { await Task.Yield(); note("event"); steps.Release(); });
        await steps.WaitAsync();
        await gs.PatchStateAsync("context", "ada", Op.Increment("/n", 7));
        await steps.WaitAsync();
        await steps.WaitAsync();
        Equal(7L, query.States["context/ada"].Value["n"].AsInt64());
        query.OnChange = _ => throw new ArithmeticException();
        await gs.DeleteStateAsync("context", "ada");
        await Fails<ArithmeticException>(() => listener);
        Equal(0, query.States.Count);
        gs.Dispose();
        await Fails<OperationCanceledException>(() => worker);
        await Fails<ObjectDisposedException>(() => gs.GetStateAsync("context", "ada"));
        Equal("change event snapshot token", string.Join(" ", calls.Distinct().OrderBy(name => name)));
    }

    static async Task Start(GlobalStateClient gs, LiveQuery query)
    {
        var ready = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        query.OnSnapshot = _ => ready.SetResult(true);
        await await Task.WhenAny(ready.Task, gs.ListenAsync(query));
    }

    // A query whose callback blocks loses no change and delays no other query, whether or not it shares its socket.
    static async Task SlowQuery()
    {
        using (GlobalStateClient gs = Connect())
        {
            var blocked = new ManualResetEventSlim();
            var received = new BlockingCollection<string>();
            var steps = new SemaphoreSlim(0);
            LiveQuery slow = new LiveQuery().Follow("slow"), fast = new LiveQuery().Follow("slow");
            slow.OnChange = change => { blocked.Wait(); received.Add(change.Id); };
            fast.OnChange = _ => steps.Release();
            await Task.Run(() => Start(gs, slow));
            for (int i = 0; i < 35; i++)
            {
                if (i == 30)
                    await Start(gs, fast);
                await gs.PatchStateAsync("slow", "a" + i, Op.Set("/text", new string('x', 50000)));
                if (i >= 30)
                    await steps.WaitAsync();
            }
            blocked.Set();
            Equal(35, received.GetConsumingEnumerable().Take(35).Distinct().Count());
        }
    }

    static async Task ManyQueries()
    {
        using (GlobalStateClient gs = Connect())
        {
            Func<int, Task> start = count => Start(
                gs, Enumerable.Range(0, count).Aggregate(new LiveQuery(), (query, i) => query.Follow("many", "a" + i)));
            await Task.WhenAll(Enumerable.Repeat(1, 65).Append(1000).Select(start));
            Equal("too_large", (await Fails<ProblemException>(() => start(5000))).Code);
        }
    }

    static async Task DisposeEndsTheWaitForAToken()
    {
        GlobalStateClient gs = Connect(true, _ => new TaskCompletionSource<string>().Task);
        Task call = gs.GetStateAsync("player", "ada", new CallOptions { Timeout = TimeSpan.FromDays(1) });
        gs.Dispose();
        await Fails<OperationCanceledException>(() => call);
    }

    // The first token expires within 30 s, so the node sends the notice token_expires at once.
    static async Task Renewal()
    {
        var renewed = new TaskCompletionSource<bool>();
        var changed = new TaskCompletionSource<bool>();
        int asked = 0;
        Func<CancellationToken, Task<string>> provider = _ =>
        {
            if (++asked == 1)
                return Task.FromResult(Environment.GetEnvironmentVariable("SHORT_TOKEN"));
            renewed.TrySetResult(true);
            return Task.FromResult(Environment.GetEnvironmentVariable("TOKEN"));
        };
        using (GlobalStateClient gs = Connect(true, provider))
        {
            LiveQuery query = new LiveQuery().Follow("renewal");
            query.OnSnapshot = states => { if (states.Count > 0) changed.TrySetResult(true); };
            query.OnChange = _ => changed.TrySetResult(true);
            Task listener = gs.ListenAsync(query);
            await await Task.WhenAny(renewed.Task, listener);
            await gs.PatchStateAsync("renewal", "a", Op.Increment("/n", 1));
            await await Task.WhenAny(changed.Task, listener);
        }
    }

    static GlobalStateClient ConnectToProxy(bool webSocket, int seconds) => new GlobalStateClient(new ClientOptions
    {
        Regions = { new Region(arguments[3]) },
        AccessToken = Environment.GetEnvironmentVariable("TOKEN"),
        WebSocketRequests = webSocket,
        Timeout = TimeSpan.FromSeconds(seconds),
    });

    static async Task Tls()
    {
        string text = new string('x', 50000); // several TLS records
        foreach (bool webSocket in new[] { false, true })
        {
            using (GlobalStateClient gs = ConnectToProxy(webSocket, 90))
            {
                string id = "over-" + webSocket;
                var seen = new TaskCompletionSource<State>();
                LiveQuery query = new LiveQuery().Follow("secret", id);
                query.OnSnapshot = states => seen.TrySetResult(states.Single());
                await gs.PatchStateAsync("secret", id, Op.Set("/text", text));
                await await Task.WhenAny(seen.Task, gs.ListenAsync(query));
                Equal(text, (await seen.Task).Value["text"].AsString());
            }
        }
    }

    static async Task Untrusted()
    {
        using (GlobalStateClient gs = ConnectToProxy(false, 1))
        {
            await Fails<NotSentException>(() => gs.PatchStateAsync("secret", "leaked", Op.Increment("/n", 1)));
            var cause = new TaskCompletionSource<Exception>();
            LiveQuery query = new LiveQuery().Follow("secret");
            query.OnSnapshot = states => cause.TrySetResult(new Exception("the live query connected"));
            query.OnDisconnect = error =>
            {
                if (!(error is TimeoutException))
                    cause.TrySetResult(error);
            };
            await await Task.WhenAny(cause.Task, gs.ListenAsync(query));
            if (!(await cause.Task).ToString().Contains("CERTIFICATE_VERIFY_FAILED"))
                throw new Exception("expected a certificate error", await cause.Task);
        }
    }

    // The node has no shards, and ignores the header Shard. Its causal tokens show which shard client made a call.
    static async Task Shards()
    {
        Func<int, GlobalStateClient> connect = shards => new GlobalStateClient(new ClientOptions
        {
            Regions = { new Region(arguments[1], arguments[2]) },
            AccessToken = Environment.GetEnvironmentVariable("TOKEN"),
            WebSocketRequests = false,
            Timeout = TimeSpan.FromSeconds(90),
            Shards = shards,
        });
        await Throws<ArgumentException>(() => connect(65));
        using (GlobalStateClient gs = connect(0))
            Equal((true, 0), (gs.Shard(0) == gs, gs.ShardOf("ada")));
        using (GlobalStateClient gs = connect(64))
        {
            await Throws<ArgumentOutOfRangeException>(() => gs.Shard(64));
            foreach (string token in new[] { "plain", "64:a", "1:a,", "1:" })
                await Throws<ArgumentException>(() => { gs.AddCausalToken(token); return null; });
            Equal(null, gs.CausalToken);
            Equal("shard_required", (await Fails<ProblemException>(() => gs.ListStatesAsync("member"))).Code);
            var gem = new Patch(Op.Enable("/cut"));
            await gs.PostEventsAsync(Json.Map().With("eventType", "craft")
                .With("changes", Json.List(gem.ForNew("gem"), gem.ForNew("gem", "realm7::"))));
            gs.Shard(gs.ShardOf("realm7")).Dispose();
            await gs.PatchStateAsync("member", "realm7::ada", Op.Add("/tags", "a"));
            gs.ClearCausalTokens();
            await gs.GetEntriesAsync("member", "realm7::ada", "/tags");
            Equal($"{gs.ShardOf("realm7")}:{gs.Shard(gs.ShardOf("realm7")).CausalToken}", gs.CausalToken);
        }
    }

    // The first region is unreachable. These writes are not repeatable, so they fail over only if unsent.
    static async Task Unreachable()
    {
        foreach (string url in new[] { arguments[3], arguments[4] })
        {
            Func<GlobalStateClient> connect = () => new GlobalStateClient(new ClientOptions
            {
                Regions = { new Region(url, url.Replace("http", "ws")), new Region(arguments[1], arguments[2]) },
                AccessToken = Environment.GetEnvironmentVariable("TOKEN"),
            });
            using (GlobalStateClient gs = connect())
                Equal("{\"n\":1}", (await gs.PatchStateAsync("far", "a", Op.Increment("/n", 1))).Value);
            using (GlobalStateClient gs = connect())
                await gs.DeleteStateAsync("far", "a");
        }
    }
}
