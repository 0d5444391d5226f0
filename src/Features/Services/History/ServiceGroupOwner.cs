using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services;

/// <summary>The groups that choose Services' endpoints, for <c>fabric trace</c> and <c>fabric verify</c>.</summary>
internal sealed class ServiceGroupOwner : IGroupOwner
{
    public IEnumerable<OwnedGroup> GroupsOf(NodeState state) =>
        from frontend in state.ProxyScope == ServiceScope.Off ? [] : state.Services.Frontends
        let subject = $"Service {frontend}"
        from owned in FrontendGroups.For(frontend, state.Services.Scope)
        select new OwnedGroup(owned, subject, new FrontendChanged(frontend.Id));

    public bool MayOwn(GroupDescription group, NodeState state) => state.ProxyScope == ServiceScope.Off && ServiceGroups.IsServiceGroup(group);

    public async Task<IReadOnlyDictionary<EventReference, EventEntry>> FindCausesAsync(
        NodeHistory node, IEnumerable<EventReference> causes, CancellationToken cancellationToken)
    {
        HashSet<uint> frontends = [.. causes.OfType<FrontendChanged>().Select(cause => cause.Id)];
        await using var services = frontends.Count == 0 ? null : await ServiceHistory.Instance.OpenSiblingAsync(node.Path, cancellationToken);
        var changes = services is null ? [] : await ServiceHistory.LastChangesAsync(services, services.Extent.LastOrdering, frontends, cancellationToken);
        return changes.ToDictionary(
            EventReference (change) => new FrontendChanged(change.Key),
            change => EventEntries.Of(
                change.Value.Envelope with { Event = ((ServicesChanged)change.Value.Event).Narrow(change.Key) }, ServiceEvents.Catalog, withPayload: false));
    }
}

/// <summary>The last event that changed a Service's port.</summary>
internal sealed record FrontendChanged(uint Id) : EventReference;
