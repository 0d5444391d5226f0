using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>
/// One line of <c>/v1/policy-peers</c>: a set that was asked for, first as it is and then each change. A set that the asker has already begins with a line
/// that adds nothing.
/// </summary>
/// <param name="Whole">Whether <paramref name="Added"/> is all of it, and not a change.</param>
/// <param name="Because">The object's change that led to it, as a sentence; null for what was there.</param>
public sealed record PolicyPeersLine(string Set, bool Whole, ImmutableArray<PolicyPeer> Added, ImmutableArray<PolicyPeer> Removed, string? Because);
