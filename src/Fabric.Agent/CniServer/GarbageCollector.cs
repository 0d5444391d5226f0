using Fabric.Agent.Cluster;
using Fabric.Agent.CniSpec;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;

namespace Fabric.Agent.CniServer;

/// <summary>Answers GC: detaches a network's attachments that the runtime no longer knows. Lives on the event loop.</summary>
internal sealed class GarbageCollector(NodeProjection projection, Detacher detacher, PodInterfaces interfaces, IEnumerable<IInterfacePlugin> plugins)
{
    public async Task<CniError?> CollectAsync(CniRequest request, IpamInvoker? ipam, CancellationToken cancellationToken)
    {
        var valid = request.ValidAttachments.ToHashSet();
        var network = request.Configuration.Network;
        // An ADD in progress is not in the runtime's list yet.
        var stale = projection.State.Ports
            .Where(p => p.Value.Request!.Network == network && !valid.Contains(p.Key) && !valid.Contains(PodInterfaces.PrimaryOf(p.Value.Request))
                && p.Value.Stage is not (PortStage.Requested or PortStage.Plumbing) && !interfaces.IsAdding(PodInterfaces.PrimaryOf(p.Value.Request)))
            .Select(p => p.Key)
            .ToArray();
        var detachments = stale.Select(a => (Attachment: a, Result: detacher.DetachAsync(request with { Attachment = a }, "CNI GC"))).ToArray();
        var failures = new List<string>();
        foreach (var (attachment, result) in detachments)
        {
            if (StoreRequest.FailureOf(await result) is { } failure)
                failures.Add($"{attachment}: {failure}");
        }
        foreach (var plugin in plugins)
            await plugin.OnGarbageCollectedAsync(stale);
        if (ipam is not null && await ipam.ForwardWithoutResultAsync(cancellationToken) is { } error)
            failures.Add(error.Message);
        return failures.Count == 0 ? null : CniErrors.GarbageRemains(network, failures, request.Correlation);
    }
}
