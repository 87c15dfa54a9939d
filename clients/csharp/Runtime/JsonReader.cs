using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;

namespace GlobalState
{
    /// <summary>A strict parser for RFC 8259. It keeps numbers as text, so it never rounds them.</summary>
    internal sealed class JsonReader
    {
        private readonly string text;
        private int position;

        private JsonReader(string text) => this.text = text;

        private char Next => position < text.Length ? text[position] : '\0';

        public static Json Read(string text)
        {
            var reader = new JsonReader(text);
            Json value = reader.ReadValue(0);
            reader.SkipSpace();
            return reader.position == text.Length ? value : throw reader.Expected("the end of the text");
        }

        private Json ReadValue(int depth)
        {
            if (depth > Json.MaxDepth)
                throw Expected("at most 256 levels of nesting");
            SkipSpace();
            switch (Next)
            {
                case '{': return ReadMap(depth);
                case '[': return ReadArray(depth);
                case '"': return ReadString();
                case 't': return ReadWord("true", true);
                case 'f': return ReadWord("false", false);
                case 'n': return ReadWord("null", Json.Null);
                default: return ReadNumber();
            }
        }

        private Json ReadMap(int depth)
        {
            var members = new Dictionary<string, Json>();
            Require('{');
            if (!AcceptToken('}'))
            {
                do
                {
                    string name = ReadString();
                    Require(':');
                    members[name] = ReadValue(depth + 1);
                }
                while (AcceptToken(','));
                Require('}');
            }
            return new Json(JsonKind.Map, members);
        }

        private Json ReadArray(int depth)
        {
            var items = new List<Json>();
            Require('[');
            if (!AcceptToken(']'))
            {
                do
                    items.Add(ReadValue(depth + 1));
                while (AcceptToken(','));
                Require(']');
            }
            return new Json(JsonKind.Array, items);
        }

        private string ReadString()
        {
            Require('"');
            StringBuilder escaped = null;
            while (true)
            {
                int start = position;
                while (Next >= ' ' && Next != '"' && Next != '\\')
                    position++;
                string plain = text.Substring(start, position - start);
                if (Accept('"'))
                    return escaped == null ? plain : escaped.Append(plain).ToString();
                if (!Accept('\\'))
                    throw Expected("a closing quotation mark");
                escaped = (escaped ?? new StringBuilder()).Append(plain).Append(ReadEscape());
            }
        }

        private char ReadEscape()
        {
            int index = "\"\\/bfnrt".IndexOf(Next, StringComparison.Ordinal);
            if (index >= 0)
            {
                position++;
                return "\"\\/\b\f\n\r\t"[index];
            }
            if (!Accept('u') || position + 4 > text.Length)
                throw Expected("an escape sequence");
            string digits = text.Substring(position, 4);
            if (!Uri.IsHexDigit(digits[3]) ||
                !ushort.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort code))
                throw Expected("four hexadecimal digits");
            position += 4;
            return (char)code;
        }

        private Json ReadNumber()
        {
            int start = position;
            Accept('-');
            if (!Accept('0'))
                RequireDigits(position == start ? "a value" : "a digit");
            if (Accept('.'))
                RequireDigits("a digit");
            if (Accept('e') || Accept('E'))
            {
                if (!Accept('+'))
                    Accept('-');
                RequireDigits("a digit");
            }
            return new Json(JsonKind.Number, text.Substring(start, position - start));
        }

        private Json ReadWord(string word, Json value)
        {
            if (string.CompareOrdinal(text, position, word, 0, word.Length) != 0)
                throw Expected(word);
            position += word.Length;
            return value;
        }

        private void RequireDigits(string expected)
        {
            int start = position;
            while (Next >= '0' && Next <= '9')
                position++;
            if (position == start)
                throw Expected(expected);
        }

        private void Require(char token)
        {
            if (!AcceptToken(token))
                throw Expected($"'{token}'");
        }

        private bool AcceptToken(char token)
        {
            SkipSpace();
            return Accept(token);
        }

        private bool Accept(char c)
        {
            if (Next != c)
                return false;
            position++;
            return true;
        }

        private void SkipSpace()
        {
            while (Next == ' ' || Next == '\n' || Next == '\r' || Next == '\t')
                position++;
        }

        private FormatException Expected(string what) =>
            new FormatException($"Invalid JSON: expected {what} at offset {position}.");
    }
}
