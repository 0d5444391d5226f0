namespace Fabric.Ui.Map;

/// <summary>Shortens text for a box of a map. SVG neither wraps nor cuts text, and the server can't measure it.</summary>
internal static class MapText
{
    /// <param name="fontSize">The font's size.</param>
    public static string Fit(string text, double width, double fontSize = 12, bool isBold = false)
    {
        var available = width / fontSize / (isBold ? 1.13 : 1);
        if (text.Sum(WidthOf) <= available)
            return text;
        var used = WidthOf('…');
        return $"{string.Concat(text.TakeWhile(letter => (used += WidthOf(letter)) <= available))}…";
    }

    public static double Width(string text, double fontSize) => fontSize * text.Sum(WidthOf);

    /// <summary>A character's width in em, for DejaVu Sans, the widest of the usual system fonts.</summary>
    private static double WidthOf(char letter) => letter switch
    {
        'i' or 'j' or 'l' or '.' or ',' or ':' or ' ' or '/' => 0.33,
        'f' or 'r' or 't' or '-' => 0.42,
        'm' or 'w' or 'M' or 'W' or > '~' => 1,
        >= 'A' and <= 'Z' => 0.76,
        _ => 0.64,
    };
}
