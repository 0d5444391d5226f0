using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Fabric.Messages;

namespace Fabric.CommandLine.Output;

/// <summary>An interpolated string whose values are escaped, and then aligned. A string does not convert to it: join parts as <c>$"…" + $"…"</c>.</summary>
[InterpolatedStringHandler]
public readonly struct EscapedText(int literalLength, int formattedCount)
{
    private const int TypicalValueLength = 16;

    private readonly StringBuilder _text = new(literalLength + (formattedCount * TypicalValueLength));

    public void AppendLiteral(string literal) => _text.Append(literal);

    // Not generic, so that a command's start compiles no code for each value type.
    public void AppendFormatted(object? value, int alignment = 0, string? format = null)
    {
        var text = Printable.Escape(value is IFormattable formattable ? formattable.ToString(format, CultureInfo.InvariantCulture) : value?.ToString()) ?? "";
        _text.Append(alignment < 0 ? text.PadRight(-alignment) : text.PadLeft(alignment));
    }

    public override string ToString() => _text.ToString();
}
