// The scenarios of test_output.py. scenarios.ts has the same ones. They use reflection to visit all members.
using System;
using System.Collections.Generic;
using System.Linq;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;
using GlobalState;
using GlobalState.Generated;
using Names = Hostile.System;

static class Scenarios
{
    const long Odd = (1L << 53) + 1, Max = long.MaxValue;

    static void Main(string[] args) => Run(args[0], args[1]).GetAwaiter().GetResult();

    static async Task Run(string scenario, string url)
    {
        string token = Environment.GetEnvironmentVariable("TOKEN");
        var options = new ClientOptions { Regions = { new Region(url) }, AccessToken = token };
        using (var client = new GlobalStateClient(options))
        {
            var game = new TypedClient(client);
            if (scenario == "game")
            {
                await Write(game.States.Hero);
                await ReadAndSave(game.States.Hero);
                await CallActions(game.Actions);
                await QueryAndFollow(client, game.States.Hero);
                await UseViews();
                Console.WriteLine("passed");
            }
            else if (scenario == "hostile")
            {
                await UseHostileNames(new Names.TypedClient(client));
                Console.WriteLine("passed");
            }
            else if (scenario == "fields")
            {
                Json all = Json.List(MembersOf(new Names.TypedClient(client).States).Select(MembersOf).SelectMany(
                    type => Describe(type.OfType<string>().Single(), type.OfType<Names.SchemaField>().Single())));
                Console.WriteLine(string.Concat(all.ToString().Select(c => c < 127 ? $"{c}" : $"\\u{(int)c:x4}")));
            }
            else
            {
                await Manual.Run(url, token);
            }
        }
    }

    static void Check(bool holds, [CallerLineNumber] int line = 0)
    {
        if (!holds)
            throw new Exception($"The check in line {line} failed.");
    }

    static async Task<T> Throws<T>(Func<Task> call) where T : Exception
    {
        try
        {
            await call();
        }
        catch (T expected)
        {
            return expected;
        }
        throw new Exception($"The call threw no {typeof(T)}.");
    }

    static async Task Write(Aggregates<HeroState, HeroFields> heroes)
    {
        Check(await heroes.GetAsync("ada") == null);
        var gone = new HeroState_Quests_item { Kills = new HeroState_Quests_item_Kills { ["bat"] = 1 } };
        await heroes.PatchAsync("ada", hero => new Patch(
            hero.RequireAbsent(), hero.Name.Set("Ada"), hero.Coins.Increment(5), hero.Xp.Increment(Max - Odd),
            hero.Seed.Set(long.MinValue), hero.Level.Set(3), hero.Speed.Set(1.5), hero.Brave.Set(true),
            hero.Loose.Set(Json.List(1)), hero.Titles.Set("Dame"), hero.Best.Max(Odd), hero.Best.Max(1),
            hero.Lap.Min(Odd), hero.Lap.Min(Max), hero.Online.Enable(), hero.Trusted.Disable(),
            hero.Tags.Set(new[] { "7", "x" }), hero.Tags.Remove("x"), hero.Friends.Add(Odd), hero.Route.Insert(0, "b"),
            hero.Route.Insert(0, "a"), hero.Route.Delete(0), hero.Chat.Append("old"), hero.Chat.Append("hi", keep: 1),
            hero.Board.Reset(1), hero.Board.Set(new[] { new MemberScore("eve", 1) }),
            hero.Board.ScoreTo("bob", Odd - 1),
            hero.Board.ScoreBy("bob", 1), hero.Board.ScoreMax("bob", 1), hero.Board.ScoreMin("bob", Max),
            hero.Board.Remove("eve"), hero.Visitors.Observe("bob"), hero.Settings["keys"]["a/b"].Set(1),
            hero.Bag["a/b~c"].Increment(2), hero.Bag.Label.Set("mine"), hero.Quests.Main.Chapter.Increment(1),
            hero.Quests.Main.Stage.Set("open"), hero.Quests["side"].Kills["rat"].Increment(3),
            hero.Quests["gone"].Set(gone)));
        Entry<string> line = (await heroes.GetEntriesAsync("ada", hero => hero.Chat)).Entries.Single();
        Check(line.Value == "hi" && line.Index == 0 && line.Time != null);
        await heroes.PatchAsync("ada", hero => new Patch(
            hero.RequireExists(), hero.Titles.RequireContains("Dame"), hero.Tags.RequireContains("7"),
            hero.Board.RequireContains("bob"), hero.Bag.RequireContains("label"), hero.Level.RequireAtMost(9),
            hero.Quests["gone"].RequireEquals(gone), hero.Chat.UpdateEntry(line.Id, "edited"),
            hero.Quests["gone"].Unset()));
        Check((await Throws<ProblemException>(
            () => heroes.PatchAsync("ada", hero => hero.Coins.RequireAtLeast(6, "poor")))).Reason == "poor");
    }

    static async Task ReadAndSave(Aggregates<HeroState, HeroFields> heroes)
    {
        EntryPage<RankedScore> board = await heroes.GetEntriesAsync("ada", hero => hero.Board);
        Check(board.Total == 1 && board.Season == 1 && board.Entries[0].Rank == 1 && board.Entries[0].Score == Odd);
        Check((await heroes.GetEntriesAsync("ada", hero => hero.Friends)).Entries[0].Value.AsInt64() == Odd);
        Entry<long> stack = (await heroes.GetEntriesAsync("ada", hero => hero.Bag)).Entries[0];
        Check(stack.Key == "a/b~c" && stack.Value == 2);

        State<HeroState> read = await heroes.GetAsync("ada");
        HeroState ada = read.Value;
        Check(ada.Name == "Ada" && ada.Seed == long.MinValue && ada.Speed == 1.5 && ada.Brave == true);
        Check(ada.Titles.Single() == "Dame" && ada.Best == Odd && ada.Lap.AsInt64() == Odd && ada.Trusted == false);
        Check(ada.Board.Single().Member == "bob" && ada.Visitors == 1 && ada.Quests["side"].Kills["rat"] == 3);
        Check(ada.Bag.Count == 1 && ada.Bag.Single().Value == 2 && ada.Bag.Label == "mine" && ada.Quests.Count == 2);
        ada.Level++;
        ada.Coins = 6;
        await heroes.PutAsync("ada", ada, new CallOptions().Header("Base-Version", read.ETag));
        foreach (bool isRepeated in new[] { false, true })
        {
            State<HeroState> saved = await heroes.PatchAsync("ada",
                hero => new Patch(hero.Coins.Increment(1)) { Once = "gift" },
                new CallOptions().Header("Prefer", "return=minimal"));
            Check(saved.AlreadyApplied == isRepeated && saved.Value == null);
        }
    }

    static async Task CallActions(TypedActions actions)
    {
        foreach (bool isRepeated in new[] { false, true })
        {
            ActionReply<TrainResult> reply = await actions.TrainAsync(
                new TrainArgs(hero: "ada", by: Odd), new CallOptions { IdempotencyKey = "first" });
            Check(reply.Result.Gained == Odd && reply.Result.Note == null && reply.Replayed == isRepeated);
        }
        Check((await Throws<ProblemException>(
            () => actions.TrainAsync(new TrainArgs(hero: "ada", by: 1) { Note = "no" }))).Reason == "lazy");
        Check((await actions.ShopEchoAsync(Json.Map().With("a", Max))).Result["a"].AsInt64() == Max);
        Check((await actions.RestAsync()).Result == null);
        var match = new ReportArgs(seats: new[] { new ReportArgs_Seats_item(kills: 2, note: "n") })
        {
            Loot = new ReportArgs_Loot { Best = new Json[] { 1 }, ["ada"] = new[] { "gem" } },
        };
        ReportResult report = (await actions.ReportAsync(match)).Result;
        Check(match.Seats[0].Kills == 2 && report.Seats[0].Kills == 2 && report.Grid[0].Count == 0);
        Check(report.Loot.Single().Value.Single() == "gem");
    }

    static async Task QueryAndFollow(GlobalStateClient client, Aggregates<HeroState, HeroFields> heroes)
    {
        var bob = new HeroState { Name = "Bob", Xp = Max - 1 };
        string id = (await heroes.CreateAsync(bob, new CallOptions().Query("prefix", "new-"))).Id;
        await client.PostEventsAsync(new AtomicEvent("met")
            .Change(heroes.Type, id, heroes.Fields.ExpireIn(TimeSpan.FromDays(1)))
            .Create(heroes.Type, "other-", heroes.Fields.Name.Set("Eve")));
        StatePage<HeroState> page = await heroes.ListAsync(new CallOptions().Query("order", "-/name"));
        Check(string.Concat(page.Items.Select(item => item.Value.Name)) == "EveBobAda");
        IReadOnlyList<State<HeroState>> both = await heroes.GetManyAsync(new[] { id, "nobody" });
        Check(both[0].Value.Name == "Bob" && both[1] == null);
        Check((await heroes.GetManyAsync(new string[0])).Count == 0);
        var first = new TaskCompletionSource<HeroState>(TaskCreationOptions.RunContinuationsAsynchronously);
        var next = new TaskCompletionSource<HeroState>(TaskCreationOptions.RunContinuationsAsynchronously);
        var stop = new CancellationTokenSource();
        Task listening = client.ListenAsync(heroes.FollowPrefix("new-",
            states => first.TrySetResult(states.Single().Value), change => next.TrySetResult(change.Value)),
            stop.Token);
        Check((await first.Task).Xp == Max - 1);
        await heroes.DeleteAsync(id);
        Check(await next.Task == null);
        stop.Cancel();
        await Task.WhenAny(listening);
    }

    static async Task UseViews()
    {
        var old = new HeroState(Json.Parse("{\"gold\":1,\"coins\":1,\"xp\":\"much\",\"best\":null,\"extra\":1}"));
        Check(old.Best == null && old.Bag == null && old.Tags == null && old.Loose.IsNull);
        Check((await Throws<InvalidCastException>(() => Task.FromResult(old.Xp))).Message.Contains("\"xp\""));
        await Throws<KeyNotFoundException>(() => Task.FromResult(new TrainResult().Gained));
        old.Coins = old.Xp = old.Best = null;
        Check(old.ToString() == "{\"extra\":1}");
    }

    static PropertyInfo[] PropertiesOf(object owner) =>
        owner.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly);

    static IEnumerable<object> MembersOf(object owner) => PropertiesOf(owner).Select(
        property => property.GetValue(owner, property.GetIndexParameters().Select(_ => (object)"*").ToArray()));

    static IEnumerable<Json> Describe(string type, Names.SchemaField field) =>
        MembersOf(field).Cast<Names.SchemaField>().Where(member => !(member is Names.UndeclaredField))
            .SelectMany(member => Describe(type, member))
            .Append(Json.List(type, field.Path, field.GetType().Name.Split('`')[0]));

    static async Task UseHostileNames(Names.TypedClient game)
    {
        var patched = await game.States.Hostile.PatchAsync("patched", fields => new Patch(
            MembersOf(fields).Cast<Names.RegisterField<string>>().Select(field => field.Set(field.Path)).ToArray()));
        Check(patched.Value.Class == "/class" && patched.Value.ToString_ == "/toString");
        Check(patched.Value.\u91d1\u5e01 == "/\u91d1\u5e01");
        var copy = new Names.HostileState();
        foreach (PropertyInfo property in PropertiesOf(copy))
            property.SetValue(copy, property.GetValue(patched.Value));
        await game.States.Hostile.PutAsync("copied", copy);

        ConstructorInfo create = typeof(Names.Hostile0Args).GetConstructors().Single();
        object[] values = create.GetParameters().Select(parameter => (object)parameter.Name).ToArray();
        var echo = (await game.Actions.Hostile0Async((Names.Hostile0Args)create.Invoke(values))).Result;
        Check(new HashSet<object>(values).SetEquals(MembersOf(echo).Select(member => ((Json)member).AsString())));
    }
}
