using System.Globalization;
using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Fabric.Kubernetes;

/// <summary>Gives scalars the types that kubectl and Helm give them: those of YAML 1.1, with Go's syntax of integers.</summary>
public static partial class YamlScalars
{
    private const string StandardTag = "tag:yaml.org,2002:";

    /// <summary>Whether a text would become a number, a boolean or null without quotation marks.</summary>
    public static bool NeedsQuotes(string text) => Resolve(text) is not string;

    /// <returns>Null, a string, a bool, a long or a double.</returns>
    /// <exception cref="FormatException">It is binary data.</exception>
    internal static object? ValueOf(YamlScalarNode scalar)
    {
        var (text, tag) = (scalar.Value ?? "", scalar.Tag.IsEmpty ? null : scalar.Tag.Value);
        return tag switch
        {
            null => scalar.Style == ScalarStyle.Plain ? Resolve(text) : text,
            $"{StandardTag}null" or $"{StandardTag}bool" or $"{StandardTag}int" or $"{StandardTag}float" => Resolve(text),
            $"{StandardTag}binary" => throw YamlJson.ErrorAt(scalar, "!!binary is not supported: write the text itself"),
            _ => text,
        };
    }

    private static object? Resolve(string text) => text switch
    {
        "" or "~" or "null" or "Null" or "NULL" => null,
        "y" or "Y" or "yes" or "Yes" or "YES" or "on" or "On" or "ON" or "true" or "True" or "TRUE" => true,
        "n" or "N" or "no" or "No" or "NO" or "off" or "Off" or "OFF" or "false" or "False" or "FALSE" => false,
        [(>= '0' and <= '9') or '+' or '-' or '.', ..] => ParseNumber(text.Replace("_", "", StringComparison.Ordinal)) ?? text,
        _ => text,
    };

    private static object? ParseNumber(string text)
    {
        if (Integer().Match(text) is { Success: true } integer)
        {
            var (radix, digits) = integer.Groups["hex"].Success ? (16, "hex")
                : integer.Groups["binary"].Success ? (2, "binary")
                : integer.Groups["octal"].Success ? (8, "octal") : (10, "decimal");
            return Convert.ToInt64(integer.Groups[digits].Value, radix) * (text[0] == '-' ? -1 : 1);
        }
        return double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && double.IsFinite(number) ? number : null;
    }

    /// <summary>The lengths keep each within a long.</summary>
    [GeneratedRegex(@"\A[-+]?(0[xX](?<hex>[0-9a-fA-F]{1,15})|0[bB](?<binary>[01]{1,63})|0[oO]?(?<octal>[0-7]{1,21})|(?<decimal>[0-9]{1,18}))\z")]
    private static partial Regex Integer();
}
