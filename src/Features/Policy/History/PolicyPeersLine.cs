using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Policy;

/// <summary>
/// One line of <c>/v1/policy-peers</c>. Each requested set (the addresses that a policy selector matches) is sent first in full and then as changes.
/// If the client already has the set, its first line adds nothing.
/// </summary>
/// <param name="IsFullSet">Whether <paramref name="Added"/> is the whole set rather than a change.</param>
/// <param name="Reason">The object change that caused it, as a sentence; null for the initial members.</param>
public sealed record PolicyPeersLine(
    string Set, [property: JsonPropertyName("whole")] bool IsFullSet, ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed,
    [property: JsonPropertyName("because")] string? Reason);
