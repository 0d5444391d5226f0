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

    private const string Node = "node=";
    private const string Slot = "seat=";
    private const string Format = "format=";

    /// <param name="slot">The number of the agent's membership lease (the role <c>seat=</c>); null for a cluster client.</param>
    /// <param name="format">The highest <see cref="FormatLevel"/> that the agent can read.</param>
    public static ImmutableArray<string> Of(string node, int? slot, bool isControl, int format) =>
    [
        Node + node,
        Format + format.ToString(CultureInfo.InvariantCulture),
        .. slot is { } number ? [Slot + number.ToString(CultureInfo.InvariantCulture)] : Array.Empty<string>(),
        .. isControl ? [Control] : Array.Empty<string>(),
    ];

    /// <returns>The node name, or the address of a member that has none because it is not a Fabric agent.</returns>
    public static string NodeOf(Member member) => Value(member, Node) ?? member.Address.ToString();

    public static int SlotOf(Member member) => NumberOf(member, Slot) ?? -1;

    /// <returns>The member's format level. Early releases do not advertise one, and have the first level.</returns>
    public static int FormatOf(Member member) => NumberOf(member, Format) ?? FormatLevel.First;

    private static int? NumberOf(Member member, string key) =>
        int.TryParse(Value(member, key), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static string? Value(Member member, string key) =>
        member.Roles.FirstOrDefault(r => r.StartsWith(key, StringComparison.Ordinal))?[key.Length..];
}
