using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Builds the result that lists a node's Services.</summary>
public static class ServiceResults
{
    public static ServicesResult Services(TimestampedState at, ImmutableArray<ServiceFaultEntry> faults, ImmutableArray<string> conditions)
    {
        var state = at.State.Services;
        return new ServicesResult(at.At, at.Node, state.Scope,
            state.Scope == ServiceScope.Off ? [] : [.. state.Frontends.OrderBy(f => f.ToString(), StringComparer.Ordinal).ThenBy(f => f.IsV6).Select(Frontend)],
            faults, conditions, at.AsOf);
    }

    private static FrontendEntry Frontend(ServiceFrontend f) => new(
        f.Id, f.Namespace, f.Name, f.PortName, new PortRange(f.Protocol, f.Port),
        [.. f.Addresses.Select(a => new FrontendAddressEntry(a.Address, a.Kind))],
        OrNull(f.NodePort), OrNull(f.AffinitySeconds), f.InternalPolicy, f.ExternalPolicy, f.SourceRanges, OrNull(f.HealthCheckNodePort),
        [.. f.Endpoints.Select(e => new EndpointEntry(e.Address, e.Port, e.IsForCluster, e.IsLocal, e.IsTerminating))])
    {
        HasOnlyRemoteEndpoints = f.HasOnlyRemoteEndpoints,
    };

    private static int? OrNull(int number) => number == 0 ? null : number;

    /// <exception cref="HistoryException">There is no Services journal, or it does not go back that far.</exception>
    public static async Task<ServicesResult> ServicesAsync(this HistoricalResults results, CancellationToken cancellationToken)
    {
        var past = await ServiceHistory.AtAsync(results.History.Path, FeatureJournal.QueryTime(results.History, results.Snapshot.At), cancellationToken);
        var asOf = results.Snapshot.AsOf is { StoppedAt: null } complete ? complete with { StoppedAt = past.StopReason } : results.Snapshot.AsOf;
        return Services(results.Snapshot with { State = results.Snapshot.State.With(past.State), AsOf = asOf }, [], []);
    }
}
