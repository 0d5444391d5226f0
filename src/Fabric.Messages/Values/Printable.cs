using System.Diagnostics.CodeAnalysis;
using System.Text;

namespace Fabric.Messages;

/// <summary>Escapes the characters with which untrusted text could control a terminal, begin a line, or reorder the text around it.</summary>
/// <remarks>
/// The notation is <c>\n</c>, <c>\r</c>, <c>\t</c> and <c>\u001b</c>. JSON strings, YAML's double quotes and the shell's <c>$'…'</c> read it back as
/// the original value. A backslash stays as it is, so escaping twice changes nothing.
/// </remarks>
public static class Printable
{
    /// <summary>Whether it is a control character (C0, DEL, C1), a line or paragraph separator, or has Unicode's property Bidi_Control.</summary>
    public static bool NeedsEscape(char c) => c is < ' ' or (>= '\u007f' and <= '\u009f') or '\u061c' or '\u200e' or '\u200f'
        or (>= '\u2028' and <= '\u202e') or (>= '\u2066' and <= '\u2069');

    /// <summary>The text as a single line.</summary>
    [return: NotNullIfNotNull(nameof(text))]
    public static string? Escape(string? text) => text is null ? null : Escape(text, keepsLayout: false);

    /// <summary>Keeps line feeds and tabs. Only for text whose values can't contain them, such as JSON, or that another program has laid out.</summary>
    public static string EscapeDocument(string text) => Escape(text, keepsLayout: true);

    private static string Escape(string text, bool keepsLayout)
    {
        StringBuilder? result = null;
        var copied = 0;
        for (var i = 0; i < text.Length; i++)
        {
            var c = text[i];
            if (!NeedsEscape(c) || keepsLayout && c is '\n' or '\t')
                continue;
            (result ??= new StringBuilder()).Append(text, copied, i - copied)
                .Append(c switch { '\n' => @"\n", '\r' => @"\r", '\t' => @"\t", _ => @"\u" + Convert.ToHexStringLower([(byte)(c >> 8), (byte)c]) });
            copied = i + 1;
        }
        return result is null ? text : result.Append(text, copied, text.Length - copied).ToString();
    }
}
