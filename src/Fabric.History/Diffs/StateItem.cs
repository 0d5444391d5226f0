using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>One part of a node's state, such as a port or a peer. Two moments are compared item by item.</summary>
/// <param name="Key">Unique among items of its kind.</param>
/// <param name="Name">For people.</param>
/// <param name="Facts">What is known of it, each with a name.</param>
/// <param name="Told">The events that explain it.</param>
/// <param name="Pod">The pod that it belongs to, if any.</param>
public sealed record StateItem(
    string Kind, string Key, string Name, ImmutableArray<(string Name, string Value)> Facts, ToldBy Told, PodRef? Pod = null)
{
    /// <summary>What differs in a later state of the same item; null if nothing does.</summary>
    public string? To(StateItem later)
    {
        var before = Facts.ToDictionary(f => f.Name, f => f.Value);
        var changed = later.Facts.Where(f => before.GetValueOrDefault(f.Name) != f.Value)
            .Select(f => $"{f.Name} {Known(before.GetValueOrDefault(f.Name))} → {Known(f.Value)}").ToArray();
        return changed.Length == 0 ? null : string.Join(", ", changed);
    }

    public override string ToString() => string.Join(", ", Facts.Where(f => f.Value.Length > 0).Select(f => $"{f.Name} {f.Value}"));

    private static string Known(string? value) => string.IsNullOrEmpty(value) ? "none" : value;
}
