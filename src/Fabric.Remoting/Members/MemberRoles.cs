using System.Collections.Immutable;
using System.Globalization;
using Akka.Cluster;
using Fabric.Messages;

namespace Fabric.Remoting;

/// <summary>Encodes a member's metadata as cluster roles, the only data besides the address that Akka gossips about a member.</summary>
internal static class MemberRoles
{
    /// <summary>The role of members that decide which side survives a partition, and that may run the singletons.</summary>
    public const string Control = "control";

    private const string NodePrefix = "node=";
    private const string SlotPrefix = "seat=";
    private const string FormatPrefix = "format=";

    /// <param name="slot">The number of the agent's membership lease (the role <c>seat=</c>); null for a cluster client.</param>
    /// <param name="format">The highest <see cref="FormatLevel"/> that the agent can read.</param>
    public static ImmutableArray<string> Of(string node, int? slot, bool isControl, int format) =>
    [
        NodePrefix + node,
        FormatPrefix + format.ToString(CultureInfo.InvariantCulture),
        .. slot is { } number ? [SlotPrefix + number.ToString(CultureInfo.InvariantCulture)] : Array.Empty<string>(),
        .. isControl ? [Control] : Array.Empty<string>(),
    ];

    /// <returns>The node name, or the address of a member that has none because it is not a Fabric agent.</returns>
    public static string NodeOf(Member member) => RoleValue(member, NodePrefix) ?? member.Address.ToString();

    public static int SlotOf(Member member) => NumberOf(member, SlotPrefix) ?? -1;

    public static int FormatOf(Member member) => NumberOf(member, FormatPrefix) ?? FormatLevel.First;

    private static int? NumberOf(Member member, string key) =>
        int.TryParse(RoleValue(member, key), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string? RoleValue(Member member, string key) =>
        member.Roles.FirstOrDefault(r => r.StartsWith(key, StringComparison.Ordinal))?[key.Length..];
}
