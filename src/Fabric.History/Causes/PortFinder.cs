using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Finds the pod interfaces that match a name at a moment, with the events that led to their state.</summary>
public sealed class PortFinder(NodeHistory history)
{
    /// <param name="name">See <see cref="AttachmentFinder.FindAsync"/> for the formats.</param>
    /// <returns>The interfaces that existed then; if there were none, the last one before; empty if the name matches nothing.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public async Task<ImmutableArray<PortFinding>> FindAsync(string name, PastState past, CancellationToken cancellationToken)
    {
        var causes = new CauseFinder(history);
        var detached = new List<PortFinding>();
        var existing = ImmutableArray.CreateBuilder<PortFinding>();
        foreach (var attachment in await new AttachmentFinder(history).FindAsync(name, cancellationToken))
        {
            var chain = await causes.ExplainEntityAsync(Port.Id(attachment), past.Moment, cancellationToken);
            if (past.State.Ports.TryGetValue(attachment, out var port))
                existing.Add(new PortFinding(attachment, Describe(attachment, port), chain));
            else if (!chain.Links.IsEmpty)
                detached.Add(new PortFinding(attachment, $"{chain.Object?.ToString() ?? "attachment"} ({attachment}): not attached", chain));
        }
        if (existing.Count > 0)
            return existing.ToImmutable();
        return detached.MaxBy(g => g.Chain.Links[0].Ordering) is { } last ? [last] : [];
    }

    private static string Describe(AttachmentId attachment, PortState port)
    {
        var parts = new List<string> { Stage(port) };
        parts.AddRange(port.Addresses.Select(a => a.Address.ToString()));
        if (port.OfPort is { } ofPort)
            parts.Add($"ofport {ofPort}");
        if (port.Request!.UserBridge is { } user)
            parts.Add($"on bridge {user.Bridge} ({user.Vlans})");
        parts.Add($"{port.Request.HostInterface} on the host");
        return $"{(port.Request.Pod is { } pod ? $"Pod {pod}" : "attachment")} ({attachment}): {string.Join(", ", parts)}";
    }

    private static string Stage(PortState port) => port.IsOrphaned ? "orphaned" : port.Stage.ToString().ToLowerInvariant();
}

/// <summary>The state of a pod interface at a moment, and its cause.</summary>
/// <param name="Text">A one-line description of the state.</param>
public sealed record PortFinding(AttachmentId Attachment, string Text, CauseChain Chain);
