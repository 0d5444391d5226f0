using System.Globalization;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.RepresentationModel;

namespace Fabric.Kubernetes;

/// <summary>Parses all YAML input, with limits. YamlDotNet recurses, is slow on deep nesting, and lets a few aliases expand to any number of nodes.</summary>
public static class YamlInput
{
    public const int MaxLength = 32 * 1024 * 1024, MaxDepth = 60;

    /// <param name="budget">Shared by the texts of one input.</param>
    /// <exception cref="FormatException">The text is not YAML, or exceeds a limit. The message has the line.</exception>
    public static IList<YamlDocument> Load(string text, YamlBudget? budget = null)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (text.Length > MaxLength)
            throw TooLong();
        (budget ??= new YamlBudget()).AddText(text.Length);
        try
        {
            var stream = new YamlStream();
            stream.Load(new LimitedParser(new Parser(new StringReader(text)), budget));
            return stream.Documents;
        }
        catch (YamlException e)
        {
            throw new FormatException(
                string.Create(CultureInfo.InvariantCulture, $"line {e.Start.Line}, column {e.Start.Column}: {e.InnerException?.Message ?? e.Message}"), e);
        }
        // YamlDotNet throws these exceptions for some syntax errors and for duplicate keys.
        catch (Exception e) when (e is InvalidOperationException or ArgumentException)
        {
            throw new FormatException($"it is not valid YAML: {e.Message}", e);
        }
    }

    /// <summary>Reads a text for <see cref="Load"/>, and stops at the limit, because a device or a pipe may never end.</summary>
    /// <exception cref="FormatException">It is too long.</exception>
    public static string Read(TextReader reader)
    {
        ArgumentNullException.ThrowIfNull(reader);
        var (text, buffer) = (new System.Text.StringBuilder(), new char[16 * 1024]);
        for (int count; (count = reader.Read(buffer)) > 0;)
        {
            if (text.Append(buffer, 0, count).Length > MaxLength)
                throw TooLong();
        }
        return text.ToString();
    }

    /// <inheritdoc cref="Read"/>
    public static string ReadFile(string path)
    {
        using var reader = File.OpenText(path);
        return Read(reader);
    }

    private static FormatException TooLong() => new($"it is longer than {MaxLength >> 20} MiB: split it");

    private sealed class LimitedParser(IParser parser, YamlBudget budget) : IParser
    {
        private readonly Dictionary<AnchorName, (long Nodes, long Length, int Height)> _anchors = [];
        private readonly Stack<(AnchorName Anchor, long NodesBefore, long LengthBefore, int Deepest)> _open = [];
        private int _deepest;

        public ParsingEvent? Current => parser.Current;

        public bool MoveNext()
        {
            if (!parser.MoveNext())
                return false;
            switch (parser.Current)
            {
                case NodeEvent { NestingIncrease: > 0 } start:
                    _open.Push((start.Anchor, budget.Nodes, budget.ValueLength, _deepest));
                    _deepest = _open.Count;
                    _anchors.Remove(start.Anchor);
                    budget.AddValues(1, 0);
                    break;
                case SequenceEnd or MappingEnd:
                    var (anchor, nodesBefore, lengthBefore, deepest) = _open.Pop();
                    _anchors[anchor] = (budget.Nodes - nodesBefore, budget.ValueLength - lengthBefore, _deepest - _open.Count);
                    _deepest = Math.Max(_deepest, deepest);
                    break;
                case Scalar scalar:
                    _anchors[scalar.Anchor] = (1, scalar.Value.Length, 0);
                    budget.AddValues(1, scalar.Value.Length);
                    break;
                case AnchorAlias alias:
                    var (nodes, length, height) = _anchors.TryGetValue(alias.Value, out var anchorSize) ? anchorSize
                        : throw new YamlException(alias.Start, alias.End, $"the alias {alias.Value} must come after the end of its anchor");
                    _deepest = Math.Max(_deepest, _open.Count + height);
                    budget.AddValues(nodes, length);
                    break;
            }
            return _deepest > MaxDepth ? throw new YamlException(Current!.Start, Current.End, $"it is nested more than {MaxDepth} levels deep") : true;
        }
    }
}
