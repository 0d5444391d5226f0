using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Resolves a user-supplied name to attachments (pod interfaces), including removed ones.</summary>
public sealed class AttachmentFinder(NodeHistory history)
{
    private const string PodKind = "Pod";

    /// <summary>Finds the attachments that match a name. Those of a pod are ordered by their oldest retained event.</summary>
    /// <param name="name">
    /// NAMESPACE/NAME of a pod, a container's id or its first characters, CONTAINER/IFNAME, or an interface's name on the host.
    /// </param>
    public async Task<ImmutableArray<AttachmentId>> FindAsync(string name, CancellationToken cancellationToken)
    {
        if (name.Split('/') is [var ns, var pod] && await FindByPodAsync(ns, pod, cancellationToken) is { IsEmpty: false } byPod)
            return byPod;
        var byId = Attachments(await history.ListStreamsAsync($"{Port.PersistenceKind}/{name}", cancellationToken));
        return byId.IsEmpty && name.StartsWith(HostInterfaceName.Prefix, StringComparison.Ordinal)
            ? [.. Attachments(await history.ListStreamsAsync($"{Port.PersistenceKind}/", cancellationToken))
                .Where(a => HostInterfaceName.Of(a).Value == name)]
            : byId;
    }

    private async Task<ImmutableArray<AttachmentId>> FindByPodAsync(string ns, string name, CancellationToken cancellationToken)
    {
        var events = await history.FindAsync(new EventSearch(new EventCriterion.AboutObject(PodKind, ns, name)), cancellationToken);
        return Attachments(events.Where(e => e.Event is PortEvent).Select(e => e.Envelope.Stream).Distinct());
    }

    private static ImmutableArray<AttachmentId> Attachments(IEnumerable<PersistenceId> ports) =>
        [.. ports.Select(p => AttachmentId.TryParse(p.Key, null, out var attachment) ? attachment : (AttachmentId?)null).OfType<AttachmentId>()];
}
