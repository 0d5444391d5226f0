using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>The admin routes for Services and their events.</summary>
/// <param name="status">Called on the event loop; null if Services are off.</param>
/// <param name="journal">Null if Services are off.</param>
public sealed class ServiceRoutes(NodeReader reader, TimeProvider time, Func<ServiceProxyStatus>? status = null, Func<INodeJournal>? journal = null)
    : IAdminRoutes
{
    public IEnumerable<AdminRoute> Routes =>
    [
        new(ServicesFeature.Path, ServicesAsync, "at"),
        new(AdminPaths.Events, EventsAsync)
        {
            When = request => JournalRoutes.EventQueryOf(request, time.GetUtcNow()).IsForJournalOf(ServiceHistory.Instance.Events),
            ChecksParameters = true,
        },
    ];

    private async Task ServicesAsync(AdminRequest request)
    {
        var result = request["at"] is { } at
            ? await reader.ReadPastAsync(at, past => past.ServicesAsync(request.Aborted), request.Aborted)
            : await ReadCurrentAsync(request.Aborted);
        await request.WriteAsync(result, ServiceResultJson.Default.ServicesResult);
    }

    private async Task<ServicesResult> ReadCurrentAsync(CancellationToken cancellationToken)
    {
        var proxyStatus = await reader.OnLoopAsync(() => Task.FromResult(status?.Invoke()), cancellationToken);
        return ServiceResults.Services((await reader.ReadAsync(cancellationToken)).CurrentState, proxyStatus?.Faults ?? [], proxyStatus?.Conditions ?? []);
    }

    private Task EventsAsync(AdminRequest request)
    {
        var query = JournalRoutes.EventQueryOf(request, time.GetUtcNow());
        var events = journal?.Invoke() ?? throw new AdminException(400, "this agent serves no Services, because it has no Kubernetes API", "kind", query.Kind);
        return new EventStream(events, ServiceEvents.Catalog, query, new EventFilter(query, ServiceEvents.Catalog))
            .WriteAsync(request.Context.Response, request.Aborted);
    }
}

/// <summary>The agent's Service status that is not part of the node's state.</summary>
/// <param name="Faults">The problems that keep parts of Services from being served.</param>
/// <param name="Conditions">Why the state may lag behind the API.</param>
public sealed record ServiceProxyStatus(ImmutableArray<ServiceFaultEntry> Faults, ImmutableArray<string> Conditions);
