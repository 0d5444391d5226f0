using System.Globalization;
using System.Text;

namespace Fabric.Ovs.Unixctl;

/// <summary>
/// Incrementally extracts the text from a daemon's reply, <c>{"id":0,"result":"…","error":null}</c>, which may be too large to buffer twice. Supports
/// only strings, numbers and null.
/// </summary>
internal sealed class UnixctlReply
{
    private readonly Decoder _utf8 = Encoding.UTF8.GetDecoder();
    private readonly StringBuilder _string = new();
    private readonly StringBuilder _result = new();
    private char[] _chars = [];
    private string? _lastString;
    private string? _propertyName;
    private bool _isInString;

    /// <summary>The incomplete escape sequence read so far, if any.</summary>
    private string _escape = "";

    public bool IsComplete { get; private set; }

    /// <summary>The daemon's error message, or null.</summary>
    public string? Error { get; private set; }

    /// <summary>Consumes the next bytes of the reply, and returns the result text that they contain.</summary>
    public string Read(ReadOnlySpan<byte> bytes)
    {
        if (_chars.Length < bytes.Length + 1) _chars = new char[bytes.Length + 1];
        ReadOnlySpan<char> rest = _chars.AsSpan(0, _utf8.GetChars(bytes, _chars, flush: false));
        while (!rest.IsEmpty && !IsComplete)
            rest = rest[(_isInString ? TakeString(rest) : TakeStructure(rest[0]))..];
        var text = _result.ToString();
        _result.Clear();
        return text;
    }

    private StringBuilder Value => _propertyName == "result" ? _result : _string;

    private int TakeStructure(char c)
    {
        switch (c)
        {
            case '"':
                _isInString = true;
                break;
            case ':':
                _propertyName = _lastString;
                break;
            case ',':
                _propertyName = null;
                break;
            case '}':
                IsComplete = true;
                break;
        }

        return 1;
    }

    private int TakeString(ReadOnlySpan<char> rest)
    {
        if (_escape.Length > 0)
        {
            _escape += rest[0];
            if (Unescape(_escape) is { } unescaped)
            {
                Value.Append(unescaped);
                _escape = "";
            }

            return 1;
        }

        var literalLength = rest.IndexOfAny('"', '\\');
        if (literalLength != 0)
        {
            Value.Append(literalLength < 0 ? rest : rest[..literalLength]);
            return literalLength < 0 ? rest.Length : literalLength;
        }

        if (rest[0] == '\\')
        {
            _escape = "\\";
            return 1;
        }

        _isInString = false;
        _lastString = _string.ToString();
        _string.Clear();
        if (_propertyName == "error") Error = _lastString;
        return 1;
    }

    /// <summary>Returns null if the escape sequence is incomplete.</summary>
    private static char? Unescape(string escape) => escape switch
    {
        [_, 'u', _, _, _, _] => ushort.TryParse(escape.AsSpan(2), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var code) ? (char)code : '\uFFFD',
        [_, 'u', ..] => null,
        [_, 'n'] => '\n',
        [_, 't'] => '\t',
        [_, 'r'] => '\r',
        [_, 'b'] => '\b',
        [_, 'f'] => '\f',
        [_, var literal] => literal,
        _ => null,
    };
}
