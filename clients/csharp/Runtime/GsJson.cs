using System.Collections.Generic;

namespace GlobalState
{
    /// <summary>
    /// Creates Json values where that name means something else: in an ASP.NET controller, and beside "using Godot;".
    /// </summary>
    public static partial class GsJson
    {
        public static Json Null => Json.Null;

        /// <inheritdoc cref="Json.Map"/>
        public static Json Map() => Json.Map();

        public static Json List(params Json[] items) => Json.List(items);

        public static Json List(IEnumerable<Json> items) => Json.List(items);

        /// <inheritdoc cref="Json.Parse"/>
        public static Json Parse(string text) => Json.Parse(text);
    }
}
