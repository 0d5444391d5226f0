namespace Fabric.Kubernetes;

/// <summary>Limits what several YAML texts may cost together. An alias counts as a copy of its anchor.</summary>
public sealed class YamlBudget
{
    public const int MaxLength = 64 * 1024 * 1024, MaxNodes = 1_500_000;

    private long _textLength;

    public bool IsExceeded => _textLength > MaxLength || Nodes > MaxNodes || ValueLength > MaxLength;

    /// <summary>The mappings, lists and scalars so far.</summary>
    public long Nodes { get; private set; }

    /// <summary>The total length of the scalars so far.</summary>
    public long ValueLength { get; private set; }

    /// <exception cref="FormatException">The limit is exceeded.</exception>
    public void AddText(int length)
    {
        _textLength += length;
        if (IsExceeded)
            throw new FormatException($"the input is too large, with more than {MaxLength >> 20} MiB: pass a part at a time");
    }

    /// <exception cref="FormatException">A limit is exceeded.</exception>
    public void AddValues(long nodes, long length)
    {
        (Nodes, ValueLength) = (Nodes + nodes, ValueLength + length);
        if (IsExceeded)
        {
            throw new FormatException(
                $"the input is too large, with more than {MaxLength >> 20} MiB or {MaxNodes:n0} values when aliases are expanded: pass a part at a time");
        }
    }
}
