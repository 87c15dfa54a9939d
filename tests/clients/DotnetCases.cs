// The program of test_dotnet.py, which uses the NuGet package in a new project. usage: game URL
using System.Numerics;
using System.Text.Json;
using System.Text.Json.Serialization;
using GlobalState;
using Godot;
using Microsoft.AspNetCore.Mvc;
using Value = GlobalState.Json;

const string text = """{"a":[9223372036854775807,-9223372036854775808,1.0,true,null,"x"],"b":{},"c":[]}""";
Equal(text, JsonSerializer.Serialize(GsJson.Parse(text)));
Equal(text, JsonSerializer.Deserialize<Value>(text)!.ToString());
Equal(true, JsonSerializer.Deserialize<Value>("null")!.IsNull);
Equal("[null,\"\\u003C\"]", JsonSerializer.Serialize(new Value?[] { null, "<" }));
var lenient = new JsonSerializerOptions { AllowTrailingCommas = true, ReadCommentHandling = JsonCommentHandling.Skip };
Equal("[1]", JsonSerializer.Deserialize<Value>("[1, /* two */]", lenient)!.ToString());
Equal("""{"extra":[1]}""", GsJson.From(new Bag(GsJson.List(1)), Generated.Default.Bag).ToString());
Equal("[1]", GsJson.Parse("""{"extra":[1]}""").To(Generated.Default.Bag).Extra.ToString());

using var gs = new GlobalStateClient(new ClientOptions
{
    Regions = { new Region(args[0]) }, AccessToken = Environment.GetEnvironmentVariable("TOKEN"),
});
var ada = new Hero("Åda", 76561198012345679, new Vector2(0.1f, -2));
State stored = await gs.PutStateAsync("hero", "ada", GsJson.From(ada));
Equal(ada, stored.Value.To<Hero>());
Equal("76561198012345679", JsonSerializer.Serialize(stored.Value["steamId"]));
Equal("0.1", stored.Value["position"]["x"].ToString());

await gs.SendAsync("PUT", "/actions/echo", GsJson.Map().With("source", "function run(ctx, args) return args end"));
Equal(ada, (await gs.CallActionAsync("echo", GsJson.From(ada))).Result.To<Hero>());
Console.WriteLine("passed");

static void Equal<T>(T expected, T actual)
{
    if (!Equals(expected, actual))
        throw new Exception($"expected {expected}, got {actual}");
}

record Hero(string Name, long SteamId, Vector2 Position);

record Bag(Value Extra);

[JsonSerializable(typeof(Bag)), JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
partial class Generated : JsonSerializerContext { }

// This class only has to compile.
class ShopController(GlobalStateClient gs) : Controller
{
    public async Task<ActionResult> Buy(string player)
    {
        var options = new CallOptions { Player = player };
        ActionReply reply = await gs.CallActionAsync("buy", GsJson.Map().With("items", GsJson.List(1)), options);
        return Json(reply.Result);
    }
}

namespace Godot
{
    // A stand-in for the class of Godot 4.
    public class Json { }
}
