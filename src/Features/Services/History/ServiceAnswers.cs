using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Builds the result that lists a node's Services.</summary>
public static class ServiceAnswers
{
    public static ServicesAnswer Services(StateAt at, ImmutableArray<ServiceFaultEntry> faults, ImmutableArray<string> conditions)
    {
        var state = at.State.Services;
        return new ServicesAnswer(at.At, at.Node, state.Scope,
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
    public static async Task<ServicesAnswer> ServicesAsync(this PastAnswers answers, CancellationToken cancellationToken)
    {
        var past = await ServiceHistory.AtAsync(answers.History.Path, FeatureJournal.TimeOf(answers.History, answers.At.At), cancellationToken);
        var asOf = answers.At.AsOf is { StoppedAt: null } whole ? whole with { StoppedAt = past.StoppedAt } : answers.At.AsOf;
        return Services(answers.At with { State = answers.At.State.With(past.State), AsOf = asOf }, [], []);
    }
}
