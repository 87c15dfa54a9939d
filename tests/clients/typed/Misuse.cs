// Each line with a comment must cause that compiler error.
using GlobalState.Generated;

static class Misuse
{
    static object UnknownType(TypedClient game) => game.States.Villain; // CS1061
    static object FormerName(HeroFields hero) => hero.Gold; // CS1061
    static object RegisterAsCounter(HeroFields hero) => hero.Seed.Increment(1); // CS1061
    static object CounterWithRights(HeroFields hero) => hero.Xp.Transfer("us", 1); // CS1061
    static object MaxAsMin(HeroFields hero) => hero.Best.Min(1); // CS1061
    static object ListAsLog(HeroFields hero) => hero.Route.Append(1); // CS1061
    static object SetEstimate(HeroFields hero) => hero.Visitors.Set(1); // CS1061
    static object RangeOfString(HeroFields hero) => hero.Name.RequireAtLeast("a"); // CS1061
    static object WrongValue(HeroFields hero) => hero.Name.Set(1); // CS1503
    static object FloatAsInteger(HeroFields hero) => hero.Seed.Set(1.5); // CS1503
    static object WrongElement(HeroFields hero) => hero.Tags.Add(1); // CS1503
    static object MemberOfAnotherKey(HeroFields hero) => hero.Quests["a"].Chapter; // CS1061
    static object NoWildcard(HeroFields hero) => hero["a"]; // CS0021
    static long MayBeAbsent(HeroState state) => state.Xp; // CS0266
    static object EntriesOfCounter(TypedClient game) => game.States.Hero.GetEntriesAsync("a", h => h.Xp); // CS0411
    static object NoArguments(TypedClient game) => game.Actions.TrainAsync(); // CS1501
    static object MissingArgument() => new TrainArgs(by: 1); // CS1729
    static object WrongArgument() => new TrainArgs(by: "1", hero: "a"); // CS1503
    static object UnknownArgument() => new RestArgs { Long = true }; // CS0117
    static object MissingMember() => new ReportArgs_Seats_item(kills: 1); // CS1729
    static object UnknownResult(TrainResult result) => result.Lost; // CS1061
}
