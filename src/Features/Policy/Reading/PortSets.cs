using System.Collections.Immutable;
using System.Text.RegularExpressions;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Port handling that all policy kinds share.</summary>
internal static partial class PortSets
{
    /// <summary>Sorts the ports and merges overlapping ranges. Adjacent ranges stay as they were written.</summary>
    public static ImmutableArray<PortRange> Union(IEnumerable<PortRange> ports)
    {
        var union = ImmutableArray.CreateBuilder<PortRange>();
        foreach (var port in ports.Order())
        {
            if (union.Count > 0 && union[^1] is var last && last.Protocol == port.Protocol && port.First <= last.Last)
                union[^1] = last with { Last = Math.Max(last.Last, port.Last) };
            else
                union.Add(port);
        }
        return union.ToImmutable();
    }

    /// <summary>A container port's name (IANA_SVC_NAME, RFC 6335, section 5.1).</summary>
    public static string? ReadName(ObjectField field)
    {
        const string expected = "a port's name: up to 15 lower-case letters, digits and '-', with a letter; write a port number without quotes";
        if (field.Text(expected) is not { } name)
            return null;
        if (NamePattern().IsMatch(name))
            return name;
        field.AddError($"must be {expected}");
        return null;
    }

    [GeneratedRegex(@"\A(?=.{1,15}\z)(?=.*[a-z])[a-z0-9]+(?:-[a-z0-9]+)*\z")]
    private static partial Regex NamePattern();
}
