namespace Fabric.Messages;

/// <summary>Validates names from external input. Each method returns an error message, or null for a valid name.</summary>
internal static class NameValidation
{
    private const string LettersDigits = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";

    public static string? DnsSubdomain(string nameKind, ReadOnlySpan<char> text)
    {
        if (text.Length is 0 or > 253)
            return $"{nameKind} '{text}' must have 1 to 253 characters";
        if (text.ContainsAnyExcept("abcdefghijklmnopqrstuvwxyz0123456789-."))
            return $"{nameKind} '{text}' may hold only a-z, 0-9, '-' and '.'";
        return text[0] is '-' or '.' || text[^1] is '-' or '.'
            ? $"{nameKind} '{text}' must start and end with a letter or digit"
            : null;
    }

    public static string? InterfaceName(ReadOnlySpan<char> text)
    {
        if (text.Length is 0 or > 15)
            return $"interface name '{text}' must have 1 to 15 characters";
        if (text is "." or "..")
            return $"interface name '{text}' is reserved";
        foreach (var c in text)
        {
            if (c is '/' or ':' || char.IsWhiteSpace(c) || c > 126 || c < 33)
                return $"interface name '{text}' may not contain '/', ':', blanks or non-ASCII characters";
        }
        return null;
    }

    public static string? ContainerId(ReadOnlySpan<char> text) => CniName("container id", text);

    public static string? CniName(string nameKind, ReadOnlySpan<char> text)
    {
        if (text.Length is 0 or > 255)
            return $"{nameKind} '{text}' must have 1 to 255 characters";
        if (!LettersDigits.Contains(text[0]))
            return $"{nameKind} '{text}' must start with a letter or digit";
        foreach (var c in text)
        {
            if (!LettersDigits.Contains(c) && c is not ('_' or '.' or '-'))
                return $"{nameKind} '{text}' may hold only letters, digits, '_', '.' and '-'";
        }
        return null;
    }
}
