using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;

namespace GlobalState
{
    /// <summary>The six kinds of JSON value.</summary>
    public enum JsonKind { Null, Boolean, Number, Text, Array, Map }

    /// <summary>
    /// A JSON value. Integers keep all 64 bits, and a parsed number is written back unchanged. Booleans, numbers and
    /// strings convert to this type implicitly. Arrays and maps are mutable and not thread-safe.
    /// </summary>
    public sealed partial class Json
    {
        internal const int MaxDepth = 256;
        private static readonly Json[] NoItems = Array.Empty<Json>();
        private static readonly Dictionary<string, Json> NoMembers = new Dictionary<string, Json>();
        private static readonly Json True = new Json(JsonKind.Boolean, "true");
        private static readonly Json False = new Json(JsonKind.Boolean, "false");

        // A List<Json>, a Dictionary<string, Json>, the content of a string, or the literal of any other value.
        private readonly object content;

        internal Json(JsonKind kind, object content)
        {
            Kind = kind;
            this.content = content;
        }

        /// <summary>JSON's null. The indexers also return it for a missing member or item.</summary>
        public static Json Null { get; } = new Json(JsonKind.Null, "null");

        public JsonKind Kind { get; }

        public bool IsNull => Kind == JsonKind.Null;

        /// <summary>The items of an array. Other values have none.</summary>
        public IReadOnlyList<Json> Items => content as IReadOnlyList<Json> ?? NoItems;

        /// <summary>The members of a map. Other values have none.</summary>
        public IReadOnlyDictionary<string, Json> Members => content as Dictionary<string, Json> ?? NoMembers;

        /// <summary>The string, or null for any other kind of value.</summary>
        internal string Text => Kind == JsonKind.Text ? (string)content : null;

        internal bool IsTrue => this == True;

        public Json this[string name]
        {
            get => Members.TryGetValue(name, out Json member) ? member : Null;
            set => As<Dictionary<string, Json>>(JsonKind.Map)[name] = value ?? Null;
        }

        public Json this[int index]
        {
            get => index >= 0 && index < Items.Count ? Items[index] : Null;
            set => As<List<Json>>(JsonKind.Array)[index] = value ?? Null;
        }

        public static implicit operator Json(bool value) => value ? True : False;

        public static implicit operator Json(string value) => value == null ? Null : new Json(JsonKind.Text, value);

        public static implicit operator Json(int value) => (long)value;

        public static implicit operator Json(uint value) => (long)value;

        public static implicit operator Json(long value) =>
            new Json(JsonKind.Number, value.ToString(CultureInfo.InvariantCulture));

        /// <summary>Throws OverflowException above 2^63 - 1, which is the largest integer that a node stores.</summary>
        public static implicit operator Json(ulong value) => checked((long)value);

        public static implicit operator Json(double value)
        {
            if (double.IsNaN(value) || double.IsInfinity(value))
                throw new ArgumentOutOfRangeException(nameof(value), "JSON numbers must be finite.");
            return new Json(JsonKind.Number, value.ToString("R", CultureInfo.InvariantCulture));
        }

        /// <summary>Uses only the digits that identify the float, so that 0.1f becomes 0.1.</summary>
        public static implicit operator Json(float value)
        {
            double exact = value;
            for (int digits = 7; digits <= 9 && float.IsFinite(value) && exact != Math.Floor(exact); digits++)
            {
                string text = exact.ToString(FormattableString.Invariant($"G{digits}"), CultureInfo.InvariantCulture);
                var rounded = new Json(JsonKind.Number, text);
                if (rounded.AsSingle().Equals(value))
                    return rounded;
            }
            return exact;
        }

        /// <summary>Creates an empty JSON object. Add members with <see cref="With"/> or the indexer.</summary>
        public static Json Map() => new Json(JsonKind.Map, new Dictionary<string, Json>());

        public static Json List(params Json[] items) => List((IEnumerable<Json>)items);

        public static Json List(IEnumerable<Json> items)
        {
            var list = new Json(JsonKind.Array, new List<Json>());
            foreach (Json item in items ?? throw new ArgumentNullException(nameof(items)))
                list.Add(item);
            return list;
        }

        /// <summary>Throws FormatException unless the text is one JSON value, nested at most 256 levels deep.</summary>
        public static Json Parse(string text) => JsonReader.Read(text ?? throw new ArgumentNullException(nameof(text)));

        /// <summary>Sets a member of this map, and returns the map.</summary>
        public Json With(string name, Json value)
        {
            this[name] = value;
            return this;
        }

        public bool Remove(string name) => As<Dictionary<string, Json>>(JsonKind.Map).Remove(name);

        /// <summary>Appends an item to this array.</summary>
        public void Add(Json item) => As<List<Json>>(JsonKind.Array).Add(item ?? Null);

        public bool AsBoolean() => As<string>(JsonKind.Boolean) == "true";

        public string AsString() => As<string>(JsonKind.Text);

        /// <summary>Returns the exact integer, or throws InvalidCastException.</summary>
        public long AsInt64()
        {
            if (TryInt64(out long integer))
                return integer;
            double number = AsDouble();
            if (number != Math.Floor(number) || Math.Abs(number) >= 9007199254740992.0)
                throw new InvalidCastException($"{content} is not a 64-bit integer. Use AsDouble.");
            return (long)number;
        }

        /// <summary>Returns the number. Throws InvalidCastException if that would round a 64-bit integer.</summary>
        public double AsDouble()
        {
            if (!TryInt64(out long integer))
                return double.Parse((string)content, NumberStyles.Float, CultureInfo.InvariantCulture);
            double number = integer;
            if (number >= 9223372036854775808.0 || (long)number != integer)
                throw new InvalidCastException($"A double cannot represent {content}. Use AsInt64.");
            return number;
        }

        /// <summary>Returns the nearest float.</summary>
        public float AsSingle() =>
            (float)double.Parse(As<string>(JsonKind.Number), NumberStyles.Float, CultureInfo.InvariantCulture);

        /// <summary>Returns the fallback for a null or missing value. A value of another kind still throws.</summary>
        public long AsInt64(long fallback) => IsNull ? fallback : AsInt64();

        /// <inheritdoc cref="AsInt64(long)"/>
        public double AsDouble(double fallback) => IsNull ? fallback : AsDouble();

        /// <inheritdoc cref="AsInt64(long)"/>
        public float AsSingle(float fallback) => IsNull ? fallback : AsSingle();

        /// <inheritdoc cref="AsInt64(long)"/>
        public bool AsBoolean(bool fallback) => IsNull ? fallback : AsBoolean();

        /// <inheritdoc cref="AsInt64(long)"/>
        public string AsString(string fallback) => IsNull ? fallback : AsString();

        /// <summary>Returns the value as compact JSON text.</summary>
        public override string ToString() => Write(new StringBuilder(), 0).ToString();

        /// <summary>Sets a member unless the value is null.</summary>
        internal Json WithOptional(string name, Json value) => value == null || value.IsNull ? this : With(name, value);

        internal long Int64OrZero() => Kind == JsonKind.Number && TryInt64(out long integer) ? integer : 0;

        internal static StringBuilder Quote(StringBuilder output, string text)
        {
            output.Append('"');
            int start = 0;
            for (int i = 0; i < text.Length; i++)
            {
                char c = text[i];
                if (c >= ' ' && c != '"' && c != '\\' && !char.IsSurrogate(c))
                    continue;
                output.Append(text, start, i - start).Append('\\');
                if (c == '"' || c == '\\')
                    output.Append(c);
                else
                    output.Append('u').Append(((int)c).ToString("x4", CultureInfo.InvariantCulture));
                start = i + 1;
            }
            return output.Append(text, start, text.Length - start).Append('"');
        }

        private bool TryInt64(out long integer) => long.TryParse(
            As<string>(JsonKind.Number), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out integer);

        private T As<T>(JsonKind kind) =>
            Kind == kind ? (T)content : throw new InvalidCastException($"The JSON value is {Kind}, not {kind}.");

        private StringBuilder Write(StringBuilder output, int depth)
        {
            if (depth > MaxDepth)
                throw new InvalidOperationException("The JSON value contains itself or is nested too deeply.");
            string separator = "";
            switch (Kind)
            {
                case JsonKind.Text:
                    return Quote(output, (string)content);
                case JsonKind.Array:
                    output.Append('[');
                    foreach (Json item in (List<Json>)content)
                    {
                        item.Write(output.Append(separator), depth + 1);
                        separator = ",";
                    }
                    return output.Append(']');
                case JsonKind.Map:
                    output.Append('{');
                    foreach (KeyValuePair<string, Json> member in (Dictionary<string, Json>)content)
                    {
                        member.Value.Write(Quote(output.Append(separator), member.Key).Append(':'), depth + 1);
                        separator = ",";
                    }
                    return output.Append('}');
                default:
                    return output.Append((string)content);
            }
        }
    }
}
