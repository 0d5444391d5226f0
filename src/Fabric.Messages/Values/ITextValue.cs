namespace Fabric.Messages;

/// <summary>A value with a text form. Implementations parse spans, and this interface adds the string overloads.</summary>
public interface ITextValue<T> : ISpanParsable<T>
    where T : struct, ITextValue<T>
{
    static T IParsable<T>.Parse(string s, IFormatProvider? provider) => T.Parse(s.AsSpan(), provider);

    static bool IParsable<T>.TryParse(string? s, IFormatProvider? provider, out T result) => T.TryParse(s.AsSpan(), provider, out result);
}
