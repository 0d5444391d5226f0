using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>The node interface to which a ProviderNetwork connects its pods.</summary>
/// <param name="LogicalName">A VLAN interface on top of it, which is used instead on nodes that have it; null for an untagged interface.</param>
/// <param name="VlanId">The VLAN tag of frames on the interface; null if they are untagged.</param>
/// <param name="IsOptional">Whether a node may lack the interface.</param>
/// <param name="Labels">The requirements on a node's labels; empty for all nodes.</param>
public sealed record ProviderInterface(
    InterfaceName Name, InterfaceName? LogicalName, ushort? VlanId, bool IsOptional, ImmutableArray<LabelRequirement> Labels)
{
    /// <returns>Null if the spec has no type. The network then connects only pods.</returns>
    /// <exception cref="FormatException">A value is wrong; the message names its path.</exception>
    public static ProviderInterface? Read(Ovn4nfvSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        switch (spec.ProviderNetType)
        {
            case null or "":
                return null;
            case "VLAN":
                var vlan = spec.Vlan ?? throw new FormatException("spec.vlan is missing, and spec.providerNetType is VLAN");
                if (!ushort.TryParse(vlan.VlanId, NumberStyles.None, CultureInfo.InvariantCulture, out var id) || id is 0 or > 4094)
                    throw new FormatException($"spec.vlan.vlanId must be a number from 1 to 4094, not '{vlan.VlanId}'");
                var name = Interface("spec.vlan.providerInterfaceName", vlan.ProviderInterfaceName);
                // INTERFACE.VLAN is ovn4nfv's default name.
                var logical = string.IsNullOrEmpty(vlan.LogicalInterfaceName) ? $"{name}.{id}" : vlan.LogicalInterfaceName;
                return Create(name, Interface("spec.vlan.logicalInterfaceName", logical), id,
                    "spec.vlan", "vlanNodeSelector", vlan.VlanNodeSelector, vlan.NodeLabelList);
            case "DIRECT":
                var direct = spec.Direct ?? throw new FormatException("spec.direct is missing, and spec.providerNetType is DIRECT");
                return Create(Interface("spec.direct.providerInterfaceName", direct.ProviderInterfaceName), null, null,
                    "spec.direct", "directNodeSelector", direct.DirectNodeSelector, direct.NodeLabelList);
            default:
                throw new FormatException($"spec.providerNetType must be VLAN or DIRECT, not '{spec.ProviderNetType}'");
        }
    }

    /// <summary>Whether the interface should be attached on a node with these labels.</summary>
    public bool MatchesNode(ImmutableSortedDictionary<string, string>? labels) => Labels.All(l => l.IsMetBy(labels));

    private static ProviderInterface Create(InterfaceName name, InterfaceName? logical, ushort? vlan, string path, string key, string? selector,
        ImmutableArray<string>? labels) => selector?.ToUpperInvariant() switch
        {
            "ALL" => new ProviderInterface(name, logical, vlan, IsOptional: false, []),
            "ANY" => new ProviderInterface(name, logical, vlan, IsOptional: true, []),
            "SPECIFIC" when labels is { IsEmpty: false } given =>
                new ProviderInterface(name, logical, vlan, IsOptional: false, [.. given.Select(l => LabelRequirement.Read($"{path}.nodeLabelList", l))]),
            "SPECIFIC" => throw new FormatException($"{path}.nodeLabelList must name labels like kubernetes.io/hostname=node-a, because {key} is specific"),
            _ => throw new FormatException($"{path}.{key} must be all, any or specific, not '{selector}'"),
        };

    private static InterfaceName Interface(string path, string? text) => InterfaceName.Validate(text ?? "") is { } fault
        ? throw new FormatException($"{path} must be an interface's name: {fault}")
        : new InterfaceName(text!);
}

/// <summary>One equality-based requirement of a label selector (Kubernetes, "Labels and Selectors").</summary>
/// <param name="Value">Null if the label must exist with any value.</param>
/// <param name="IsNegated">Whether the requirement is negated.</param>
public sealed record LabelRequirement(string Key, string? Value, bool IsNegated)
{
    /// <exception cref="FormatException">The text is not a valid requirement; the message names its path.</exception>
    public static LabelRequirement Read(string path, string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var equalsIndex = text.IndexOf('=', StringComparison.Ordinal);
        var isNegated = equalsIndex > 0 && text[equalsIndex - 1] == '!' || equalsIndex < 0 && text.StartsWith('!');
        var key = (equalsIndex < 0 ? text.TrimStart('!') : text[..equalsIndex].TrimEnd('!')).Trim();
        if (key.Length == 0 || key.Any(c => !char.IsAsciiLetterOrDigit(c) && !"-_./".Contains(c, StringComparison.Ordinal)))
            throw new FormatException($"{path} must have labels like kubernetes.io/hostname=node-a, not '{text}'");
        return new LabelRequirement(key, equalsIndex < 0 ? null : text[(equalsIndex + 1)..].TrimStart('=').Trim(), isNegated);
    }

    public bool IsMetBy(ImmutableSortedDictionary<string, string>? labels) =>
        (labels?.TryGetValue(Key, out var actual) == true && (Value is null || actual == Value)) != IsNegated;
}
