// Support for System.Text.Json. Unity and Mono lack that library, and compile none of this file.
#if NET8_0_OR_GREATER
using System;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace GlobalState
{
    [JsonConverter(typeof(GsJsonConverter))]
    public sealed partial class Json
    {
        /// <summary>Converts this value to one of the game's types. By default, names are in camelCase.</summary>
        [RequiresUnreferencedCode(GsJson.AotAdvice), RequiresDynamicCode(GsJson.AotAdvice)]
        public T To<T>(JsonSerializerOptions options = null) =>
            JsonSerializer.Deserialize<T>(ToString(), options ?? GsJson.Defaults);

        /// <summary>Converts this value with generated metadata, which suits trimming and Native AOT.</summary>
        public T To<T>(JsonTypeInfo<T> type) => JsonSerializer.Deserialize(ToString(), type);
    }

    public static partial class GsJson
    {
        internal const string AotAdvice = "Use the overload that takes a JsonTypeInfo.";

        // Game types such as Vector3 have public fields, which the serializer would otherwise omit silently.
        internal static readonly JsonSerializerOptions Defaults =
            new JsonSerializerOptions(JsonSerializerDefaults.Web) { IncludeFields = true };

        /// <summary>Converts an object's public properties and fields. By default, names are in camelCase.</summary>
        [RequiresUnreferencedCode(AotAdvice), RequiresDynamicCode(AotAdvice)]
        public static Json From<T>(T value, JsonSerializerOptions options = null) =>
            Json.Parse(JsonSerializer.Serialize(value, options ?? Defaults));

        /// <summary>Converts an object with generated metadata, which suits trimming and Native AOT.</summary>
        public static Json From<T>(T value, JsonTypeInfo<T> type) => Json.Parse(JsonSerializer.Serialize(value, type));
    }

    /// <summary>Makes JsonSerializer read and write a Json as the value that it holds. It needs no setup.</summary>
    public sealed class GsJsonConverter : JsonConverter<Json>
    {
        public override bool HandleNull => true;

        public override Json Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            using (JsonDocument document = JsonDocument.ParseValue(ref reader))
                return Copy(document.RootElement);
        }

        // Unlike raw text, a document follows the writer's settings for indentation and for escaping HTML.
        public override void Write(Utf8JsonWriter writer, Json value, JsonSerializerOptions options)
        {
            var limits = new JsonDocumentOptions { MaxDepth = Json.MaxDepth + 1 };
            using (JsonDocument document = JsonDocument.Parse((value ?? Json.Null).ToString(), limits))
                document.WriteTo(writer);
        }

        // The raw text of an object or array may contain comments and trailing commas, which Json.Parse rejects.
        private static Json Copy(JsonElement element)
        {
            switch (element.ValueKind)
            {
                case JsonValueKind.Object:
                    Json map = Json.Map();
                    foreach (JsonProperty member in element.EnumerateObject())
                        map[member.Name] = Copy(member.Value);
                    return map;
                case JsonValueKind.Array:
                    Json list = Json.List();
                    foreach (JsonElement item in element.EnumerateArray())
                        list.Add(Copy(item));
                    return list;
                default:
                    return Json.Parse(element.GetRawText());
            }
        }
    }
}
#endif
